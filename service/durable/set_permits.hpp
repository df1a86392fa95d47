// Authorizes HTTP requests to sets of durable entities, with the rule of shard calls: a user may
// call a set while it may read the set's keys. A watch on the user's behalf checks that permission
// and detects its revocation, so only a user's first request waits for a thread.
#pragma once

#include "platform/task_thread.hpp"
#include "web/http_authorizer.hpp"

#include <quorate/client.hpp>
#include <quorate/watch.hpp>

#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread, except the destructor. None blocks.
class set_permits {
public:
  /// `store` must be a client obtained from a node.
  explicit set_permits(const client& store);

  /// Calls `done` with the decision, on this thread or another. With an empty `set`, any user is
  /// admitted. The destructor drops the callbacks that wait.
  void authorize(const web::exchange_ptr& exchange, const std::string& set,
                 std::function<void(const result<void>&)> done);

private:
  struct permit {
    watch revocation_watch;
    std::shared_ptr<std::atomic<bool>> is_revoked;
  };

  bool has_permit(const std::string& key);
  /// Blocks.
  result<void> obtain_permit(const web::request& request, const std::string& set,
                             const std::string& key);

  const client store_;
  web::http_authorizer authorizer_;
  std::atomic<std::size_t> waiting_requests_{0};
  std::mutex mutex_;                      ///< Guards `permits_`.
  std::map<std::string, permit> permits_; ///< By set and credentials.
  std::array<platform::task_thread, 4> threads_;
};

} // namespace quorate::service
