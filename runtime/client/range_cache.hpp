// A cache of a key range, without I/O. Reads the range once and then watches it. Reads it again if
// the watch fails, for example after a compaction.
//
// Thread safety: not thread-safe. Complexity: O(log keys) per change.
#pragma once

#include "quorate/result.hpp"
#include "messages/store.hpp"
#include "messages/txn.hpp"
#include "messages/watch.hpp"
#include "runtime/client/watch_client.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::client_side {

class range_cache {
public:
  /// A changed key. `current` is empty if the key was deleted.
  struct change {
    std::string key;
    std::optional<kv::record> current;
  };

  explicit range_cache(kv::key_range keys) : keys_(std::move(keys)) {
    // nop
  }

  /// Returns whether the cache's user should send the request from `next_read_request`.
  bool needs_read() const noexcept {
    return state_ == state::needs_read;
  }
  kv::store_request next_read_request();
  /// Applies the reply to `next_read_request`, and returns the changed keys. An error restarts the
  /// read.
  std::vector<change> on_read_reply(result<kv::store_reply> found);

  /// Returns the generation of the watch that should be open, or 0 for none. The owner must replace
  /// the watch whenever the generation changes.
  std::uint64_t watch_generation() const noexcept {
    return state_ == state::watching ? watch_generation_ : 0;
  }
  kv::watch_begin watch_request() const;
  /// Applies a watch notification, and returns the changes. The owner must acknowledge batches.
  std::vector<change> on_watch_event(watch_notification update);

  /// Returns the store revision that the cache reflects, or zero before the first read. The changes
  /// of one write appear atomically.
  revision current_revision() const noexcept {
    return revision_;
  }
  const std::map<std::string, kv::record>& records() const noexcept {
    return records_;
  }
  /// Returns why the cache is stale, or `errc::none` if it is current.
  const error& failure() const noexcept {
    return failure_;
  }
  /// Returns whether the cache has failed with an error that reading again can't fix.
  bool has_failed_permanently() const noexcept;

private:
  enum class state { needs_read, reading, watching };

  std::vector<change> replace_records(std::vector<kv::record> fresh);
  std::vector<change> apply(kv::watch_batch batch);

  kv::key_range keys_;
  std::uint64_t watch_generation_ = 0;
  state state_ = state::needs_read;
  revision revision_{};
  error failure_;
  std::map<std::string, kv::record> records_;
  std::vector<kv::record> partial_read_records_; ///< The records of an unfinished paged read.
  revision read_revision_{}; ///< The store revision at which `partial_read_records_` were read.
  std::vector<kv::watch_event> partial_events_; ///< The events of a partially received write.
};

/// Splits a batch into one batch per revision, for an owner that wants to see each write.
std::vector<watch_notification> split_by_revision(watch_notification update);

} // namespace quorate::client_side
