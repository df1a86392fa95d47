// Adapts any operation that takes a callback to `co_await`. Needs C++20; `quorate.hpp` doesn't
// include it.
//
//   auto start = [&](auto done) { store.put("greeting", "hello", quorate::any, std::move(done)); };
//   auto put = co_await quorate::awaitable<quorate::revision>(on_my_loop, start);
#pragma once

#include <quorate/client.hpp>
#include <quorate/result.hpp>

#include <coroutine>
#include <optional>
#include <utility>

namespace quorate {

/// Returns an awaitable for the operation that `start` begins. `post(handle)` must schedule the
/// coroutine on a thread of the service instead of resuming it inline, because in a process with a
/// node `post` runs on the consensus thread. Don't destroy a suspended coroutine; use
/// `client::with_limits` to cancel an operation.
template <class T, class Post, class Start>
[[nodiscard]] auto awaitable(Post post, Start start) {
  struct awaiter {
    Post post;
    Start start;
    std::optional<result<T>> outcome;

    bool await_ready() const noexcept {
      return false;
    }
    /// The coroutine may resume on another thread, and destroy the awaiter, before this returns.
    void await_suspend(std::coroutine_handle<> suspended) {
      auto begin = std::move(start);
      begin(client::callback<T>{[this, suspended, resume = post](result<T> x) mutable {
        outcome.emplace(std::move(x));
        resume(suspended);
      }});
    }
    result<T> await_resume() {
      return std::move(*outcome);
    }
  };
  return awaiter{std::move(post), std::move(start), {}};
}

} // namespace quorate
