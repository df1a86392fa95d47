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

/// The prefix of all keys of the queue.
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
  /// The revision that created the key, which orders the queue. Zero: not known yet.
  revision create_revision() const noexcept {
    return create_revision_;
  }

  /// Creates the key. Idempotent.
  kv::txn make_enqueue_txn(shared_bytes value) const;
  /// Finds the entry before this one.
  kv::range_query predecessor_query() const;

  /// The key is the oldest one: its owner holds the lock.
  struct lock_grant {
    revision watch_from_revision{}; ///< The revision from which to watch this entry's key.
  };
  /// Another entry is before this one.
  struct predecessor {
    std::string key;                ///< Query again when this key is deleted.
    revision watch_from_revision{}; ///< The revision from which to watch `key`.
  };
  /// Send `predecessor_query` now.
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
