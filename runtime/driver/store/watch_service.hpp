// Admits, authorizes and cancels a node's watches. `kv::watches` matches the events to them.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/store/auth_service.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/kv/archive/chunk_search.hpp"
#include "runtime/kv/watches.hpp"

#include <cstdint>
#include <vector>

namespace quorate::driver {

class watch_service {
public:
  watch_service(store_context node, const auth_service& auth)
    : node_(node),
      auth_(auth),
      watches_(node.settings().keys_per_loop_iteration) {}

  // -- requests -----------------------------------------------------------------------------------

  /// Handles a watcher's request. A new watch requires a log.
  void handle(kv::watcher_id watcher, kv::watch_request&& request);

  /// Authorizes and starts a watch after its read-index round.
  void start(const kv::pending_watch& pending);

  void refuse(kv::watcher_id watcher, kv::watch_id id, const error& reason) {
    watches_.refuse(watcher, id, reason);
  }
  void refuse(const kv::pending_watch& pending, const error& reason) {
    watches_.refuse(pending, reason);
  }
  void remove_watcher(kv::watcher_id watcher) {
    watches_.remove_watcher(watcher);
  }
  void cancel_all(const error& reason) {
    watches_.cancel_all(reason);
  }
  void cancel_unauthorized();

  // -- events -------------------------------------------------------------------------------------

  /// Sends progress notifications, and cancels all watches if the node has had no leader for too
  /// long, so that a partition doesn't look like "no changes".
  void tick(std::uint64_t leaderless_ms);

  /// Scans the next new events, and appends the resulting updates to `out`.
  void collect_updates(std::vector<kv::watcher_update>& out);

  /// Completes the current scan. Call it before a snapshot replaces the store.
  void finish_scan();

  bool has_work() const noexcept {
    return watches_.has_work();
  }
  std::size_t size() const noexcept {
    return watches_.size();
  }

  // -- history ------------------------------------------------------------------------------------

  /// Records that a client is likely to need history soon.
  void record_history_demand() noexcept {
    has_history_demand_ = true;
  }

  /// Returns whether a client watches on this node, or has needed history since the last call.
  bool take_history_demand() noexcept;

  /// Requests the archive chunks that lagging watches need.
  void request_chunks(kv::chunk_search& search);
  void on_chunks(const kv::chunk_search::results& results);

private:
  void admit(kv::watcher_id watcher, kv::watch_begin&& request);
  result<void> authorize(const kv::watch_begin& request) const;

  store_context node_;
  const auth_service& auth_;
  kv::watches watches_;
  std::uint64_t last_progress_ms_ = 0;
  bool has_history_demand_ = false;
};

} // namespace quorate::driver
