#include "api/exit_reporter.hpp"

#include "actors/process_exit.hpp"
#include "api/process/single_line.hpp"

#include <caf/all.hpp>

#include <chrono>
#include <iostream>
#include <string>
#include <utility>

namespace quorate::api {

std::function<void(notice)> notice_reporter_for(const node_options& options,
                                                std::shared_ptr<callback_queue> calls) {
  return [name = options.name, user = options.on_notice, calls = std::move(calls)](notice event) {
    if (!user && !is_trouble(event))
      return;
    event.node = name;
    calls->add([user, pending = std::move(event)] {
      if (user)
        call_user(callback_kind::may_block, [&] { user(pending); });
      else if (!actors::process_exit::is_exiting())
        std::cerr << single_line(to_string(pending)) + '\n';
    });
  };
}

namespace {

/// If a failing disk delays the exit for longer, callers don't learn the cause.
constexpr std::chrono::seconds exit_wait_max{5};

} // namespace

exit_reporter::exit_reporter(std::function<void(notice)> report) : report_(std::move(report)) {
  // nop
}

void exit_reporter::expect_exit() {
  const std::lock_guard guard{mutex_};
  expected_ = true;
}

void exit_reporter::exited(const caf::error& reason) {
  notice out;
  {
    const std::lock_guard guard{mutex_};
    exited_ = true;
    has_exited_.notify_all();
    if (expected_)
      return;
    exit_error_ = make_error(errc::node_halted,
                             "The node stopped unexpectedly: " + caf::to_string(reason)
                               + ". Restart its process.");
    out.why = exit_error_;
  }
  report_(std::move(out));
}

error exit_reporter::get() const {
  const std::lock_guard guard{mutex_};
  return exit_error_;
}

error exit_reporter::wait() const {
  std::unique_lock lock{mutex_};
  has_exited_.wait_for(lock, exit_wait_max, [this] { return exited_ || expected_; });
  return exit_error_;
}

} // namespace quorate::api
