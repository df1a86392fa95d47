// Non-blocking writes from an event loop: first with a Boost.Asio handler, then in a C++20
// coroutine.
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <quorate/asio.hpp>
#include <quorate/coroutine.hpp>
#include <quorate/local_cluster.hpp>

#include <exception>
#include <iostream>

namespace {

/// A minimal coroutine type. A service uses the task type of its own framework.
struct detached_task {
  struct promise_type {
    detached_task get_return_object() noexcept {
      return {};
    }
    std::suspend_never initial_suspend() noexcept {
      return {};
    }
    std::suspend_never final_suspend() noexcept {
      return {};
    }
    void return_void() noexcept {}
    void unhandled_exception() noexcept {
      std::terminate();
    }
  };
};

void print(const char* style, const quorate::result<quorate::revision>& written) {
  std::cout << style << ": "
            << (written ? "revision " + std::to_string(written->value) : to_string(written.error()))
            << '\n';
}

detached_task write_in_coroutine(boost::asio::io_context& loop, quorate::client store) {
  const auto keeps_loop_running = boost::asio::make_work_guard(loop);
  const auto post = [&loop](std::coroutine_handle<> next) { boost::asio::post(loop, next); };
  const auto put = [&](const auto& done) { store.put("greeting", "hello", quorate::any, done); };
  print("coroutine", co_await quorate::awaitable<quorate::revision>(post, put));
}

} // namespace

int main() {
  boost::asio::io_context loop;
  auto cluster = quorate::local_cluster::start();
  if (!cluster)
    return std::cerr << to_string(cluster.error()) << '\n', 1;
  auto store = cluster->client();
  const auto put = [&](const auto& done) { store.put("greeting", "hello", quorate::any, done); };
  quorate::async_operation<quorate::revision>(loop.get_executor(), put, [&](const auto& written) {
    print("Asio", written);
    write_in_coroutine(loop, store);
  });
  loop.run();
}
