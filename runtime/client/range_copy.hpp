// A copy of some keys that stays current, pure: it reads them once and watches them from then on.
// If the history between is gone, it reads them again.
//
// Thread safety: none; one owner. Complexity: O(log keys) a change.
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
  /// A key that was put, or erased: then `now` is none.
  struct change {
    std::string key;
    std::optional<kv::record> current;
  };

  explicit range_cache(kv::key_range keys) : keys_(std::move(keys)) {
    // nop
  }

  /// The keys have to be read, which `next_read` asks for.
  bool needs_read() const noexcept {
    return state_ == state::empty;
  }
  kv::store_request next_read();
  /// What that found; or the error, after which they have to be read again.
  std::vector<change> on_read(result<kv::store_reply> found);

  /// The number of the watch that it needs at present; 0: none. Its owner keeps that one alone:
  /// another number, another watch.
  std::uint64_t watch_generation() const noexcept {
    return state_ == state::watching ? watch_generation_ : 0;
  }
  kv::watch_begin watch_request() const;
  /// The watch reported something. A batch has to be acknowledged.
  std::vector<change> on_watch_event(watch_notification update);

  /// The store's revision that it shows; zero: nothing was read yet. The parts of one write appear
  /// together.
  revision current_revision() const noexcept {
    return revision_;
  }
  const std::map<std::string, kv::record>& records() const noexcept {
    return records_;
  }
  /// Why changes don't reach the copy at present; `none`: the copy is current.
  const error& failure() const noexcept {
    return failure_;
  }
  /// Whether reading the keys again can't help.
  bool has_failed_permanently() const noexcept;

private:
  enum class state { empty, reading, watching };

  std::vector<change> replace(std::vector<kv::record> fresh);
  std::vector<change> apply(kv::watch_batch batch);

  kv::key_range keys_;
  std::uint64_t watch_generation_ = 0; ///< Of its watches.
  state state_ = state::empty;
  revision revision_{};
  error failure_;
  std::map<std::string, kv::record> records_;
  std::vector<kv::record> pages_;               ///< Of a range that takes several answers.
  revision read_at_{};                          ///< The revision of those.
  std::vector<kv::watch_event> partial_events_; ///< Of a write that isn't complete yet.
};

/// Splits a batch into one batch per revision, for an owner that wants to see each write.
std::vector<watch_notification> split_by_revision(watch_notification update);

} // namespace quorate::client_side
