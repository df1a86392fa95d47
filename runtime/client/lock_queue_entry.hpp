// An entry of the queue behind a lock or an election. The queue is a range of keys, and the oldest
// key holds the lock. Pure: replies of the store in, the next request or wait out.
//
// Keys are `NAME/` and the id of their lease in hexadecimal digits, as etcd's clients write them.
// They end with their leases, so a dead client doesn't block the queue. Each entry waits for its
// predecessor only, so that one release wakes one waiter.
//
// Thread safety: none; one owner. Complexity: O(1); the store sorts the queue for each question.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/txn.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace quorate::client_side {

/// The prefix of all keys of the queue.
std::string queue_prefix(std::string_view name);
/// Whether a key with that prefix is an entry of the queue: `a/b/1f` is one of `a/b`, but not of
/// `a`.
bool is_queue_entry(std::string_view key, std::string_view prefix);

class lock_queue_entry {
public:
  lock_queue_entry(std::string_view name, lease_id lease);

  const std::string& key() const noexcept {
    return key_;
  }
  /// The revision that created the key, which orders the queue. Zero: not known yet.
  revision created() const noexcept {
    return created_;
  }

  /// Creates the key. Idempotent.
  kv::txn enqueue(shared_bytes value) const;
  /// Finds the entry before this one.
  kv::range_query predecessor_query() const;

  /// The key is the oldest one: its owner holds the lock.
  struct lock_grant {
    revision from{}; ///< Watch the own key from there on.
  };
  /// Another entry is before this one.
  struct predecessor {
    std::string key; ///< Send `predecessor_query` again when it is erased.
    revision from{}; ///< Watch it from there on.
  };
  /// Send `predecessor_query` now.
  struct query_again {};
  /// The key doesn't exist: its lease has ended, or somebody has erased it.
  struct lost {};
  using next_step = std::variant<lock_grant, predecessor, query_again, lost>;

  next_step on_reply(const kv::txn_result& reply, revision store_revision);
  next_step on_reply(const kv::range_result& reply, revision store_revision);

private:
  std::string prefix_;
  std::string key_;
  revision created_{};
  revision last_seen_at_{}; ///< Of the store, when the own key was last found.
  revision page_cursor_{};  ///< Entries created from there on have been examined; zero: none.
};

} // namespace quorate::client_side
