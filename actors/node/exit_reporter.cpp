#include "actors/node/exit_reporter.hpp"

#include "quorate/internal/node_health.hpp"
#include "actors/process/process_exit.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/process/single_line.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <string>
#include <utility>

namespace quorate::api {

void disk_space_log::set_log(std::function<void(disk_room)> log) {
  const std::lock_guard guard{mutex_};
  log_ = std::move(log);
  const auto lowest = std::exchange(lowest_unlogged_, disk_room::enough);
  if (lowest > current_)
    log_(lowest);
  if (lowest != disk_room::enough || current_ != disk_room::enough)
    log_(current_);
}

void disk_space_log::on_change(disk_room room) {
  const std::lock_guard guard{mutex_};
  current_ = room;
  if (log_)
    log_(room);
  else
    lowest_unlogged_ = std::max(lowest_unlogged_, room);
}

std::function<void(notice)> make_notice_reporter(const node_options& options,
                                                 std::shared_ptr<callback_queue> calls) {
  return [name = options.name, user = options.on_notice, calls = std::move(calls)](notice event) {
    event.node = name;
    if (active_simulation != nullptr)
      active_simulation->on_notice(event);
    if (!user && !is_trouble(event))
      return;
    calls->add_job([user, pending = std::move(event)] {
      if (user)
        invoke_user_callback(callback_kind::may_block, [&] { user(pending); });
      else if (!actors::process_exit::is_exiting())
        std::cerr << escape_to_single_line(to_string(pending)) + '\n';
    });
  };
}

namespace {

/// If a failing disk delays the exit for longer, callers don't learn the cause.
constexpr std::chrono::seconds node_exit_timeout{5};

} // namespace

exit_reporter::exit_reporter(std::function<void(notice)> report)
  : report_notice_(std::move(report)) {
  // nop
}

void exit_reporter::expect_exit() {
  const std::lock_guard guard{mutex_};
  is_exit_expected_ = true;
}

void exit_reporter::on_node_exit(const caf::error& reason) {
  notice out;
  {
    const std::lock_guard guard{mutex_};
    exited_ = true;
    exit_condition_.notify_all();
    if (is_exit_expected_ || actors::process_exit::is_exiting())
      return;
    exit_error_ = make_error(errc::node_halted,
                             "The node stopped unexpectedly: " + caf::to_string(reason)
                               + ". Restart its process.");
    out.why = exit_error_;
  }
  report_notice_(std::move(out));
}

error exit_reporter::exit_error() const {
  const std::lock_guard guard{mutex_};
  return exit_error_;
}

error exit_reporter::wait_for_exit_error() const {
  std::unique_lock lock{mutex_};
  exit_condition_.wait_for(lock, node_exit_timeout,
                           [this] { return exited_ || is_exit_expected_; });
  return exit_error_;
}

} // namespace quorate::api
