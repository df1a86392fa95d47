#include "actors/process/callbacks/user_threads.hpp"

#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/process_exit.hpp"

#include <future>
#include <utility>

namespace quorate::api {

namespace {

platform::pool_settings growing_pool(const char* name, std::size_t eager_threads,
                                     std::size_t kept_threads,
                                     std::chrono::milliseconds idle_timeout) {
  // The scope spans the whole loop, so that it also applies while a task's captures are destroyed.
  const auto thread_main = [](const std::function<void()>& loop) {
    const callback_scope scope{callback_kind::may_block};
    loop();
  };
  return {.name = name,
          .threads_max = platform::pool_settings::unlimited,
          .eager_threads = eager_threads,
          .kept_threads = kept_threads,
          .idle_timeout = idle_timeout,
          .thread_main = thread_main};
}

platform::task_pool make_persistent_pool(const char* name) {
  return platform::task_pool{growing_pool(name, 4, 4, std::chrono::minutes{1})};
}

} // namespace

// -- transient_threads ----------------------------------------------------------------------------

/// Exists while the pool has tasks.
class transient_threads::busy_period {
public:
  explicit busy_period(std::shared_ptr<transient_threads> owner)
    : owner_(std::move(owner)),
      at_exit_([ended = ended_.get_future().share()] {
        if (!within_callback())
          ended.wait_for(actors::process_exit::shutdown_timeout);
      }) {
    // nop
  }
  busy_period(const busy_period&) = delete;
  busy_period& operator=(const busy_period&) = delete;
  ~busy_period() {
    ended_.set_value();
  }

private:
  const std::shared_ptr<transient_threads> owner_;
  std::promise<void> ended_;
  const actors::process_exit at_exit_;
};

/// The idle timeout avoids starting a thread for every retry against a stopped node.
transient_threads::transient_threads(const char* name, std::size_t eager_threads)
  : pool_(growing_pool(name, eager_threads, 0, std::chrono::milliseconds{200})) {
  // nop
}

void transient_threads::run(std::function<void()> call) {
  std::unique_lock lock{mutex_};
  auto period = busy_period_.lock();
  if (period == nullptr)
    busy_period_ = period = std::make_shared<busy_period>(shared_from_this());
  lock.unlock();
  std::function<void()> task = [period = std::move(period), call = std::move(call)]() mutable {
    std::exchange(call, nullptr)();
  };
  if (pool_.try_run({}, task))
    return;
  const callback_scope scope{callback_kind::must_not_block};
  task();
}

// -- user_threads ---------------------------------------------------------------------------------

user_threads::user_threads(bool runs_inline)
  : runs_inline_(runs_inline),
    pools_{make_persistent_pool("q.callbacks"), make_persistent_pool("q.handlers"),
           make_persistent_pool("q.engine")},
    post_shutdown_pool_(std::make_shared<transient_threads>("q.callbacks")) {
  // nop
}

void user_threads::run(work_kind kind, std::function<void()> call) {
  if (runs_inline_ || actors::process_exit::is_exiting())
    call();
  else if (!pools_.at(std::to_underlying(kind)).try_run({}, call))
    post_shutdown_pool_->run(std::move(call));
}

void user_threads::shut_down() {
  for (auto& each : pools_)
    each.finish();
}

void user_threads::wait_until_idle(std::chrono::milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (auto& each : pools_)
    each.wait_until_idle(deadline);
}

} // namespace quorate::api
