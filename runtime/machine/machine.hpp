// The replicated state machine: store, sessions, auth state and nodes config. Only committed
// entries change it, so replicas that applied the same entries have the same state and hash.
//
// Thread safety: not thread-safe. Complexity: `apply` depends on the command; `encode_snapshot` and
// `load` are O(state).
#pragma once

#include "quorate/result.hpp"
#include "messages/image.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "messages/store.hpp"
#include "runtime/auth/authorizer.hpp"
#include "runtime/auth/registry.hpp"
#include "runtime/base/encoder.hpp"
#include "runtime/kv/image_index.hpp"
#include "runtime/kv/sessions.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine {

/// A membership entry took effect.
struct config_changed {
  std::shared_ptr<const membership::delta> change;
  std::vector<membership::move> node_moves;
  transition applied_transition;
};

/// A procedure's log entry had no effect because it was computed from outdated state. The procedure
/// must run again.
struct procedure_outdated {};

/// The entry is a transaction that has spent its budget; call `machine::continue_apply`.
struct apply_in_progress {};

/// The result of applying one entry. A leader's initial no-op yields `std::monostate`.
using apply_outcome = std::variant<std::monostate, kv::session_opened, kv::write_result,
                                   kv::change_result, kv::procedure_reply, procedure_outdated,
                                   config_changed, apply_in_progress>;

/// How far the revision jumps after a recovery or restore that may have lost writes. The jump
/// exceeds the number of lost writes, so no revision that a client has seen is reused.
inline constexpr std::uint64_t recovery_revision_jump = 1'000'000'000;

/// How the memory limit counts a node's data (memory.hpp).
enum class memory_model : std::uint8_t {
  doubled,   ///< Keys and values count twice, because a replica holds whole snapshots in memory.
  allocated, ///< Keys and values count once, with the allocator's overhead.
};

/// A view of the user data in a snapshot image, which must outlive the view.
struct snapshot_view {
  kv::image_index store;
  auth::registry auth_registry;
};

result<snapshot_view> view_snapshot(std::string_view image, bool with_history = true);

class machine {
public:
  /// The state before the first entry.
  machine() = default;
  /// Creates a state machine from imported data. Call `reset_for_new_cluster` next.
  machine(kv::store keys, auth::registry users)
    : store_(std::move(keys)),
      auth_registry_(std::move(users)) {
    // nop
  }

  /// Loads the state from a snapshot image taken at `position`.
  static result<machine> load(std::string_view image, raft::log_position position);

  /// Returns a complete snapshot image of the applied state. O(state). `begin_snapshot` produces
  /// the same bytes incrementally.
  std::string encode_snapshot() const;

  /// Frees up to `steps` compacted events. Returns true if more can be freed.
  bool free_compacted_events(std::size_t steps) {
    return store_.free_compacted_events(steps);
  }
  /// See `kv::store::defragment`.
  void defragment(base::work_budget budget, bool moves_keys) {
    store_.defragment(budget, moves_keys);
  }

  void pin_future_events(bool hold) noexcept {
    store_.pin_future_events(hold);
  }

  void pin_events_for_archive(std::optional<kv::event_number> from) noexcept {
    store_.pin_events_for_archive(from);
  }

  void pin_more_events_for_reads(kv::event_number from) noexcept {
    store_.pin_more_events_for_reads(from);
  }
  void unpin_events_for_reads() noexcept {
    store_.unpin_events_for_reads();
  }

  /// Frees the sessions and returns the store, before a snapshot replaces them. The auth state and
  /// the nodes config stay, so that the node knows who is authorized while it loads the snapshot.
  kv::store discard_data();

  /// The memory model is local to the node, and doesn't affect how entries are applied.
  memory_model counted_memory() const noexcept {
    return memory_model_;
  }
  void set_counted_memory(memory_model model) noexcept {
    memory_model_ = model;
  }

  /// Estimates the size of a snapshot of the current state. O(1).
  std::size_t estimated_snapshot_bytes() const noexcept {
    return store_.estimated_snapshot_bytes();
  }
  /// Starts an incremental snapshot of the current state. O(sessions + nodes).
  void begin_snapshot();
  bool is_snapshotting() const noexcept {
    return snapshot_in_progress_.has_value();
  }
  /// Returns an upper bound of the snapshot's size. Call it directly after `begin_snapshot`.
  std::size_t snapshot_bytes_max() const noexcept;
  /// Appends about `bytes_max` more bytes to `out`; entries may be applied between calls. Returns
  /// true once the snapshot is complete. O(bytes).
  bool continue_snapshot(std::string& out, std::size_t bytes_max);
  void abort_snapshot() noexcept;

  /// Replaces the nodes config without consensus, as if by an entry at `position`, which must be
  /// the next index. Only for recovery from quorum loss (runtime/recover). Keeps the store, the
  /// sessions and the log time. The history restarts `recovery_revision_jump` revisions higher.
  void force_nodes_config(membership::nodes_config nodes, raft::log_position position);

  /// Turns this state into the initial state of a new cluster, at an index above `applied()`. Only
  /// for restoring backups (runtime/backup). Keeps store and log time, but drops the sessions,
  /// whose clients may have continued elsewhere. A nonzero `revision_jump` advances the revision
  /// and restarts the history.
  void reset_for_new_cluster(membership::nodes_config nodes, raft::log_position position,
                             std::uint64_t revision_jump);
  /// Discards the deleted and replaced values, which are in the history and the sessions. Only for
  /// writing a backup of a stopped node whose store has history.
  void discard_history();
  /// Writes a key without consensus. Only between `reset_for_new_cluster` and the first snapshot.
  void put_initial_key(kv::put write) {
    store_.apply(std::move(write));
  }

  /// Entries per prefetch: few enough for their data to fit into the fastest CPU caches.
  static constexpr std::size_t prefetch_entries_max = 16;
  /// Prefetches the keys of up to `prefetch_entries_max` entries, starting at `first`. Cache misses
  /// are a large part of a write's cost.
  void prefetch(const std::vector<raft::entry>& entries, std::size_t first) const;

  /// Applies the next committed entry, and aborts if that is impossible.
  apply_outcome apply(const raft::entry& next);
  /// Charges `budget` for the entry, and pauses a transaction that spends the budget. The budget
  /// doesn't affect the final state.
  apply_outcome apply(const raft::entry& next, base::work_budget& budget);
  /// Returns true while an entry is partly applied. Meanwhile `applied` and `state_hash` report the
  /// previous state, and the caller must not apply entries, start a snapshot or read keys.
  bool has_partly_applied_entry() const noexcept {
    return partly_applied_entry_.has_value();
  }
  /// Continues the partly applied entry.
  apply_outcome continue_apply(base::work_budget& budget);

  raft::log_position applied() const noexcept {
    return applied_position_;
  }
  const kv::store& store() const noexcept {
    return store_;
  }
  const kv::sessions& sessions() const noexcept {
    return sessions_;
  }
  const auth::registry& auth_registry() const noexcept {
    return auth_registry_;
  }
  /// Returns an authorizer based on the current state. `caller` must outlive it.
  auth::authorizer authorizer_for(const principal& caller) const;
  const membership::nodes_config& nodes() const noexcept {
    return nodes_;
  }
  /// Returns the highest timestamp of any applied entry.
  std::uint64_t log_time_ms() const noexcept {
    return log_time_ms_;
  }

  /// Returns the metadata for a snapshot of the current state. O(members + log events).
  kv::snapshot_image_metadata snapshot_metadata() const;

  /// Equal on all replicas that have applied the same entries. O(1).
  std::uint64_t state_hash() const;
  /// Like `state_hash`, but also equal across releases. It omits the sessions, whose cached replies
  /// contain error sentences that releases have reworded. No entry may be partly applied. O(1).
  std::uint64_t data_hash() const;
  /// Returns the `state_hash` that this state would have with those keys.
  std::uint64_t state_hash_with(const kv::store::key_digest& keys) const {
    return combine_hashes(store_.state_hash_with(keys), log_time_ms_, sessions_.state_hash());
  }

private:
  friend class snapshot_loader;

  struct partial_snapshot {
    std::string header;
    std::string sections_after_store; ///< The sections after the store; small enough to encode up
                                      ///< front.
  };

  struct partly_applied_entry {
    raft::log_position position;
    kv::session_id session{};
    std::uint64_t sequence = 0;
    std::uint64_t state_hash_before_entry = 0;
    /// The presence keys of processes that the entry may claim for `user`.
    std::vector<std::string> claimable_keys;
    std::string user;
  };

  std::uint64_t state_hash_at(std::uint64_t log_time_ms, std::uint64_t sessions_hash) const {
    return combine_hashes(store_.state_hash(), log_time_ms, sessions_hash);
  }
  std::uint64_t combine_hashes(std::uint64_t store_hash, std::uint64_t log_time_ms,
                               std::uint64_t sessions_hash) const;
  void write_snapshot_header(base::encoder& f) const;
  void write_sections_after_store(base::encoder& f) const;
  apply_outcome apply_command(const raft::entry& next, base::work_budget& budget);
  apply_outcome apply_change(partly_applied_entry entry, kv::session_change change,
                             const kv::write_authorization& authorization,
                             std::uint64_t time_before_ms, base::work_budget& budget);
  void record_process_owners(const partly_applied_entry& entry);
  std::vector<std::string> claimable_process_keys(const principal& caller,
                                                  const kv::change& change) const;
  kv::change_result apply_auth_change(const auth::change& change, log_index index);
  apply_outcome apply_membership(const raft::entry& next);

  raft::log_position applied_position_;
  std::uint64_t log_time_ms_ = 0;
  kv::store store_;
  kv::sessions sessions_;
  auth::registry auth_registry_;
  auth::process_owners process_owners_;
  membership::nodes_config nodes_;
  std::optional<partial_snapshot> snapshot_in_progress_;
  std::optional<partly_applied_entry> partly_applied_entry_;
  memory_model memory_model_ = memory_model::doubled;
};

} // namespace quorate::machine
