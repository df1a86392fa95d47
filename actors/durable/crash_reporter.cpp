#include "actors/durable/crash_reporter.hpp"

#include "actors/process/process_exit.hpp"
#include "platform/threads.hpp"

#include <poll.h>

#include <utility>

namespace quorate::api {

crash_reporter::crash_reporter() {
  sem_init(&wakeup_, 0, 0);
  thread_ = std::make_unique<std::thread>(platform::start_thread("q.crashes", [this] { run(); }));
}

crash_reporter::~crash_reporter() {
  if (actors::process_exit::is_forked_child()) {
    [[maybe_unused]] const auto* absent_in_child = thread_.release();
    return;
  }
  sem_post(&wakeup_);
  thread_->join();
  sem_destroy(&wakeup_);
}

void crash_reporter::run() {
  for (;;) {
    if (sem_wait(&wakeup_) != 0)
      continue;
    const auto* crashed = crashed_.load();
    if (crashed == nullptr)
      return;
    crashed->report_();
    crashed_ = nullptr;
    --unreported_count_;
  }
}

crash_reporter::scope::scope(crash_reporter& reporter, std::function<void()> report)
  : reporter_(reporter),
    report_(std::move(report)),
    hook_(on_crash, this) {
  // nop
}

crash_reporter::scope::~scope() {
  while (reporter_.crashed_ == this)
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
}

/// Runs in a signal handler. Threads that crash together also wait for each other's reports.
void crash_reporter::scope::on_crash(void* context) noexcept {
  constexpr int step_ms = 2;
  const auto* self = static_cast<const scope*>(context);
  auto& reporter = self->reporter_;
  ++reporter.unreported_count_;
  bool is_submitted = false;
  for (int waited_ms = 0; reporter.unreported_count_ > 0 && waited_ms < timeout.count();
       waited_ms += step_ms) {
    if (const scope* none = nullptr;
        !is_submitted && reporter.crashed_.compare_exchange_strong(none, self)) {
      is_submitted = true;
      sem_post(&reporter.wakeup_);
    }
    poll(nullptr, 0, step_ms);
  }
  if (!is_submitted)
    --reporter.unreported_count_;
}

} // namespace quorate::api
