// The alarm NOSPACE, as far as it is raised by hand: one key of the cluster's own, with the numbers
// of the members that it was raised for. There is no such key while none is raised.
#pragma once

#include "etcd/rpc/outcome.hpp"

#include <quorate/client.hpp>
#include <quorate/status.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <set>

namespace quorate::etcd {

/// What an endpoint knows of that key. It follows the node's own data, which costs puts nothing.
/// That data may be old, so it only ever gives rise to a doubt, and the cluster is asked then.
///
/// Thread safety: all methods may be called from any thread.
class alarms : public std::enable_shared_from_this<alarms> {
public:
  using members = std::set<std::uint64_t>;

  /// False: what adds to the data has to `ask_for_room` first.
  bool are_clear() const noexcept {
    return invalidations_.load() == validated_.load();
  }
  /// Refuses if one is raised, or if the cluster doesn't say.
  void check_space(client store, done_callback on_done);

  void read(client store, read_level level, client::callback<members> done);
  members last_read() const;

  /// Waits for the cluster. False: it was so already.
  result<bool> set(client store, std::uint64_t member, bool is_raised);

  /// To be called with each look at the node, by one thread at a time.
  void refresh(const client& store, const node_status& node, bool has_leader);

private:
  using clock = std::chrono::steady_clock;

  void update_cache(const members& raised, read_level level);

  std::atomic<std::uint64_t> invalidations_{1}; ///< The first one: nothing is known at the start.
  std::atomic<std::uint64_t> validated_{0};
  mutable std::mutex mutex_; ///< Of what follows, and of changes of `settled_`.
  members last_read_;
  bool is_refreshing_ = false; ///< A read is under way for that.
  revision refreshed_revision_{};
  clock::time_point refreshed_at_;
};

} // namespace quorate::etcd
