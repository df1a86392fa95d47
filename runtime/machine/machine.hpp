// The replicated machine: what committed entries do. Store, sessions, rights and nodes config,
// changed by the log and by nothing else, so that every replica that has applied the same entries
// has the same state and the same hash.
//
// Thread safety: none. Complexity: `apply` is that of the command; `image` and `load` are O(state).
#pragma once

#include "quorate/result.hpp"
#include "messages/image.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "messages/store.hpp"
#include "runtime/auth/judge.hpp"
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
  std::vector<membership::move> moves;
  transition done;
};

/// The entry of a procedure did nothing, and its call has to run again.
struct procedure_outdated {};

/// The entry erases more keys than one step takes: `machine::resume` goes on with it.
struct apply_in_progress {};

/// What one entry did. A leader's first entry does nothing.
using outcome = std::variant<std::monostate, kv::session_opened, kv::write_result,
                             kv::change_result, kv::procedure_reply, procedure_outdated,
                             config_changed, apply_in_progress>;

/// The feature level from which on the store has history, and does what messages/store.hpp has.
inline constexpr std::uint16_t store_feature_level = 3;

/// From which on history may be kept on disks, and one erasure take any number of keys.
inline constexpr std::uint16_t archive_feature_level = 4;

/// By how much revisions are raised where writes may be missing that somebody has seen: more than
/// could have been written since.
inline constexpr std::uint64_t revisions_skipped = 1'000'000'000;

/// What users have put into an image, which outlives it.
struct snapshot_view {
  kv::image_index store;
  auth::registry auth_registry;
};

result<snapshot_view> view_snapshot(std::string_view image);

class machine {
public:
  /// The state before the first entry.
  machine() = default;
  /// The same with what comes from elsewhere. `begin_cluster` follows.
  machine(kv::store keys, auth::registry users)
    : store_(std::move(keys)),
      auth_registry_(std::move(users)) {
    // nop
  }

  /// Returns the state that an image describes, as of `at`.
  static result<machine> load(std::string_view image, raft::log_position position);

  /// Returns the whole image of the state at `applied`. O(state): for tests; `begin_image` makes
  /// the same bytes in steps.
  std::string image() const;

  /// Frees some memory of history that nobody can read any more. Returns false if nothing is left
  /// to free.
  bool free_compacted(std::size_t steps) {
    return store_.free_compacted(steps);
  }

  void pin_events(bool hold) noexcept {
    store_.pin_events(hold);
  }

  void pin_for_archive(std::optional<kv::event_number> from) noexcept {
    store_.pin_for_archive(from);
  }

  /// About how large an image of the present state would be. O(1).
  std::size_t estimated_snapshot_bytes() const noexcept {
    return store_.estimated_snapshot_bytes();
  }
  /// Begins an image of the present state. O(sessions + rows).
  void begin_snapshot();
  bool is_snapshotting() const noexcept {
    return snapshot_.has_value();
  }
  /// How many bytes of the image are made, and how many it can have.
  struct snapshot_progress {
    std::size_t bytes = 0;
    std::size_t bytes_max = 0;
  };
  std::optional<snapshot_progress> current_snapshot_progress() const noexcept;
  /// Writes about `bytes_max` more of it; entries may have been applied since. All of it: the image
  /// and where it was taken. O(bytes).
  std::optional<std::pair<log_index, std::string>> continue_snapshot(std::size_t bytes_max);

  /// Puts another nodes config in place, as the entry at `at` would that nobody has agreed to: for
  /// what is made of a lost majority (runtime/recover), and for nothing else. Store, sessions and
  /// log time go on; history begins anew, `revisions_skipped` higher. `at` is the next index.
  void replace_nodes(membership::nodes_config nodes, raft::log_position position);

  /// Makes this the state with which another cluster begins, at an index that this one hasn't
  /// reached: for what is restored from a backup (runtime/backup), and for nothing else. Store and
  /// log time go on; sessions end, as their clients may have gone on elsewhere. Unless `skips` is
  /// 0, revisions go on so much higher, and history begins anew.
  void begin_cluster(membership::nodes_config nodes, raft::log_position position,
                     std::uint64_t revision_jump);

  /// How many entries are prefetched at once: what they touch fits into the nearest caches.
  static constexpr std::size_t prefetch_entries_max = 16;
  /// Prefetches the memory that the next `expected_max` entries from `first` on will touch. Changes
  /// nothing but the time that they take: a node spends a good part of a write on waiting for
  /// memory.
  void prefetch(const std::vector<raft::entry>& entries, std::size_t first) const;

  /// Applies the next entry. It is committed, so one that can't be applied is a broken invariant.
  /// `erased_at_once` changes nothing in the end.
  outcome apply(const raft::entry& next, std::size_t erase_batch_size = SIZE_MAX);
  /// An entry is `under_way`. Until it is done, `applied` and `state_hash` are those before it; no
  /// other one is applied, no image begun, and no key read.
  bool is_applying() const noexcept {
    return applying_.has_value();
  }
  /// Its next step.
  outcome resume(std::size_t erase_batch_size);

  raft::log_position applied() const noexcept {
    return applied_;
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
  /// By the present state. `who` outlives it.
  auth::authorizer authorizer_for(const principal& caller) const;
  const membership::nodes_config& nodes() const noexcept {
    return nodes_;
  }
  /// The newest stamp of any entry.
  std::uint64_t log_time_ms() const noexcept {
    return log_time_ms_;
  }

  /// What an image of this moment has in it. O(members + log events).
  kv::image_metadata snapshot_metadata() const;

  /// Equal on all replicas that have applied the same entries. O(1).
  std::uint64_t state_hash() const;

private:
  struct partial_snapshot {
    log_index index;
    std::string bytes;
    std::string tail; ///< What stands behind the store. Small, so it is written at once.
  };

  struct partial_entry {
    raft::log_position position;
    kv::session_id session{};
    std::uint64_t sequence = 0;
    std::uint64_t hash_before = 0;
  };

  std::uint64_t state_hash_at(std::uint64_t log_time_ms) const;
  void write_header(base::encoder& f) const;
  void write_tail(base::encoder& f) const;
  outcome apply_command(const raft::entry& next, std::size_t erase_batch_size);
  outcome apply_erasure(partial_entry entry, kv::session_change change,
                        const kv::write_authorization& authorization, std::size_t erase_batch_size);
  outcome apply_change(const raft::entry& next, kv::session_change change,
                       const kv::write_authorization& authorization, std::uint64_t time_before_ms,
                       std::size_t erase_batch_size);
  std::vector<std::string> claimable_processes(const principal& caller,
                                               const kv::change& change) const;
  kv::change_result apply_auth_change(const auth::change& change, log_index index);
  outcome apply_membership(const raft::entry& next);

  raft::log_position applied_;
  std::uint64_t log_time_ms_ = 0;
  kv::store store_;
  kv::sessions sessions_;
  auth::registry auth_registry_;
  auth::process_owners process_owners_;
  membership::nodes_config nodes_;
  std::optional<partial_snapshot> snapshot_;
  std::optional<partial_entry> applying_;
};

} // namespace quorate::machine
