// Runs completion callbacks, but never inside the public method that takes them.
#pragma once

#include "quorate/result.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/callbacks/wait_group.hpp"

#include <functional>
#include <memory>
#include <utility>

namespace quorate::api {

/// Marks this thread as being inside a public method whose request may complete before the method
/// returns. The user may hold a mutex that the callbacks lock, so `run_completion` posts them.
class request_scope {
public:
  /// `posted`, unless null, counts the posted callbacks until they have returned.
  explicit request_scope(client_handle& handle, std::shared_ptr<wait_group> posted = {}) noexcept
    : handle_(handle),
      posted_(std::move(posted)),
      previous_(std::exchange(current, this)) {
    // nop
  }
  request_scope(const request_scope&) = delete;
  request_scope& operator=(const request_scope&) = delete;
  ~request_scope() {
    current = previous_;
  }

  /// Runs `call` on the thread that delivers the client's replies.
  void post(std::function<void()> call) const {
    if (posted_ != nullptr)
      posted_->add();
    handle_.post_callback([call = std::move(call), posted = posted_] {
      call();
      if (posted != nullptr)
        posted->done();
    });
  }

  /// This thread's innermost scope, or null.
  static inline thread_local const request_scope* current = nullptr;

private:
  client_handle& handle_;
  const std::shared_ptr<wait_group> posted_;
  const request_scope* const previous_;
};

/// Calls `done` with `outcome`, unless it is empty: on another thread inside a `request_scope`, and
/// immediately otherwise. `done` must not block.
template <class T>
void run_completion(std::function<void(result<T>)> done, result<T> outcome) {
  if (!done)
    return;
  auto call = [done = std::move(done), outcome = std::move(outcome)]() mutable {
    invoke_user_callback(callback_kind::must_not_block, [&] {
      // Move the callback out, so that its captures are destroyed inside the callback scope.
      const auto once = std::exchange(done, nullptr);
      once(std::move(outcome));
    });
  };
  if (request_scope::current != nullptr)
    request_scope::current->post(std::move(call));
  else
    call();
}

} // namespace quorate::api
