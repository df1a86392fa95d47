// One entry in the wait queue of a lock or election. The queue is a key range, and the oldest key
// holds the lock. Has no I/O: it maps the store's replies to the next step.
//
// A key is `NAME/` plus its lease id in hexadecimal, as with etcd's clients. Keys expire with their
// leases, so a dead client doesn't block the queue. Each entry watches only its predecessor, so a
// release wakes one waiter.
//
// Thread safety: not thread-safe. Complexity: O(1); the store sorts the queue for each query.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/txn.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace quorate::client_side {

/// Returns the key prefix of the wait queue of the lock or election `name`.
std::string lock_queue_prefix(std::string_view name);
/// Returns whether a key under `prefix` is a direct entry: `a/b/1f` belongs to `a/b`, but not to
/// `a`.
bool is_lock_queue_key(std::string_view key, std::string_view prefix);

class lock_queue_entry {
public:
  lock_queue_entry(std::string_view name, lease_id lease);

  const std::string& key() const noexcept {
    return key_;
  }
  /// Returns the key's creation revision, which determines its position in the queue, or zero if it
  /// isn't known yet.
  revision create_revision() const noexcept {
    return create_revision_;
  }

  /// Returns an idempotent transaction that creates this entry's key.
  kv::txn make_enqueue_txn(shared_bytes value) const;
  /// Returns the query that finds the preceding entry in the queue.
  kv::range_query predecessor_query() const;

  /// Outcome: this entry is the oldest in the queue, so it holds the lock.
  struct lock_grant {
    revision watch_from_revision{}; ///< The revision from which to watch this entry's key.
  };
  /// Outcome: another entry is ahead in the queue, so the caller must wait for its deletion.
  struct predecessor {
    std::string key;                ///< Query again when this key is deleted.
    revision watch_from_revision{}; ///< The revision from which to watch `key`.
  };
  /// Outcome: the position isn't known yet, so the caller must send `predecessor_query`.
  struct query_again {};
  /// The entry's key was deleted, or its lease expired.
  struct entry_lost {};
  using next_step = std::variant<lock_grant, predecessor, query_again, entry_lost>;

  next_step on_reply(const kv::txn_result& reply, revision store_revision);
  next_step on_reply(const kv::range_result& reply, revision store_revision);

private:
  std::string prefix_;
  std::string key_;
  revision create_revision_{};
  revision last_seen_revision_{}; ///< The store's revision when this entry's key was last seen.
  /// Paging cursor: only older entries remain to be examined. Zero on the first page.
  revision page_cursor_{};
};

} // namespace quorate::client_side
