// What a node has only while it has a log: the core, the machine, and the callers that wait for
// either.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/driver/auth_replay.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/image_copy.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/pending_requests.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/core.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace quorate::driver {

/// An operator's handover that is under way, and who waits for its end.
struct pending_transfer {
  request_token token{};
  node_id target{};
};

/// When the core's last ticks were, by this node's clock: a lease is counted in ticks and ends at a
/// time.
class tick_times {
public:
  /// `tick` is the newest one, and one more than the last.
  void add(std::uint64_t tick, std::uint64_t at_ms) noexcept {
    newest_ = tick;
    at_ms_[tick % at_ms_.size()] = at_ms;
  }
  /// None if it was too long ago to be remembered.
  std::optional<std::uint64_t> ms_of(std::uint64_t tick) const noexcept {
    if (tick > newest_ || newest_ - tick >= at_ms_.size())
      return std::nullopt;
    return at_ms_[tick % at_ms_.size()];
  }

private:
  /// A basis that is older than so many ticks is no lease in any sensible configuration.
  static constexpr std::size_t capacity = 256;

  std::uint64_t newest_ = 0;
  std::array<std::uint64_t, capacity> at_ms_{};
};

/// Where the last part of a log begins, by its bytes. It counts those of applied entries, and
/// remembers a few indexes on the way.
///
/// Complexity: O(1) amortized. Memory: 16 bytes for each `step_bytes` of log
/// since the last `older_than`.
class log_tail {
public:
  /// `older_than` is right within `step_bytes`.
  explicit log_tail(std::uint64_t step_bytes) : step_bytes_(step_bytes) {
    // nop
  }

  /// The entry at `applied`, the next one, has so many.
  void add(log_index applied, std::size_t bytes) {
    bytes_ += bytes;
    if (samples_.empty() || bytes_ - samples_.back().bytes >= step_bytes_)
      samples_.push_back({applied, bytes_});
  }

  /// Up to here, entries are older than the last `kept_bytes`. Zero: none is. `kept_bytes` may be
  /// more than at the last call; what was older then stays so.
  log_index older_than(std::uint64_t kept_bytes) {
    for (; !samples_.empty() && bytes_ - samples_.front().bytes >= kept_bytes; samples_.pop_front())
      last_old_index_ = samples_.front().index;
    return last_old_index_;
  }

private:
  struct sample {
    log_index index{};
    std::uint64_t bytes = 0; ///< Of all entries up to there.
  };

  std::uint64_t step_bytes_;
  std::uint64_t bytes_ = 0; ///< Of all entries.
  std::deque<sample> samples_;
  log_index last_old_index_{};
};

/// Thread safety: none; owned by the driver, whose options outlive it.
struct replica {
  replica(const options& config, raft::boot_state from, machine::machine initial, base::random rng,
          std::uint64_t now_ms);

  void tick(std::uint64_t now_ms);
  /// Until when this leader may answer from its own state. Zero: it has no lease, or hasn't applied
  /// all that it has committed.
  std::uint64_t read_lease_expiry_ms() const;

  // -- snapshots ----------------------------------------------------------------------------------

  /// Begins one if the log has grown enough since the last, or somebody needs one.
  void begin_snapshot_if_due(std::uint64_t now_ms);
  /// How many bytes of it are to be written now. Zero: none is being taken, or it is in time.
  std::size_t snapshot_step(std::uint64_t now_ms) const noexcept;
  /// Writes that step, so that no caller waits for the whole. Returns how many bytes a snapshot has
  /// that is complete with it, or zero.
  std::size_t continue_snapshot(std::uint64_t now_ms);
  /// Takes the place of the machine. Refused: an image that can't be read.
  result<void> install(const raft::snapshot& image);

  auth_replay replayed_auth; ///< Before `core`, which takes the entries.
  raft::core core;
  machine::machine state;
  std::deque<raft::entry> unapplied;        ///< Committed behind one that is applied in steps.
  std::map<node_id, std::string> addresses; ///< Where messages of other cores came from.

  // -- callers ------------------------------------------------------------------------------------

  pending_writes writes;
  pending_reads reads;
  std::optional<pending_transfer> transfer;
  snapshot_download download;
  std::uint64_t enforced_auth_revision = 0; ///< The revision of the rights by which watches were
                                            ///< judged.
  log_index last_auth_change{};             ///< The last one that this node has proposed.
  /// The commit index at the start, until the node has applied that much.
  std::optional<log_index> replay_end;

  // -- how much there is of the log ---------------------------------------------------------------

  const options& settings;
  tick_times ticks;
  log_tail tail;                         ///< Of what was applied.
  log_index snapshot_index;              ///< Of the newest snapshot that was taken or installed.
  bool snapshot_wanted = false;          ///< By the core, for a late follower.
  std::uint64_t snapshot_bytes = 0;      ///< Its size.
  std::uint64_t log_bytes = 0;           ///< Of the entries that were applied since.
  std::uint64_t snapshot_started_ms = 0; ///< When that was, if it is still being taken.
};

} // namespace quorate::driver
