// Reports a node's notices and its unexpected exit to the embedding service.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/notice.hpp"
#include "actors/process/callbacks/callback_queue.hpp"

#include <caf/error.hpp>

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>

namespace quorate::api {

/// Passes each change of a node's free disk space to the service log.
///
/// Thread safety: all methods may be called from any thread.
class disk_space_log {
public:
  /// Also reports the changes that no log has seen: the lowest level, and then the current one.
  void set_log(std::function<void(disk_room)> log);
  void on_change(disk_room room);

private:
  std::mutex mutex_;
  std::function<void(disk_room)> log_;
  disk_room current_ = disk_room::enough;
  disk_room lowest_unlogged_ = disk_room::enough;
};

/// Returns a function that passes notices to the service's callback. Without a callback, it prints
/// problems to standard error. The function is thread-safe and doesn't block.
std::function<void(notice)> make_notice_reporter(const node_options& options,
                                                 std::shared_ptr<callback_queue> calls);

/// Reports a node's exit, unless the stop was requested.
///
/// Thread safety: all methods may be called from any thread.
class exit_reporter {
public:
  explicit exit_reporter(std::function<void(notice)> report);

  /// Records that a stop was requested, so that the exit isn't reported.
  void expect_exit();
  /// Records the node's exit, and reports it if it was unexpected.
  void on_node_exit(const caf::error& reason);
  /// Returns the cause of an unexpected exit, or `errc::none` if there was none.
  error exit_error() const;
  /// Like `exit_error`, but first waits for the exit. A failing node refuses pending requests
  /// before it closes its storage and exits, so a caller can see the refusal before the cause is
  /// known.
  error wait_for_exit_error() const;

private:
  const std::function<void(notice)> report_notice_;
  mutable std::mutex mutex_;
  mutable std::condition_variable exit_condition_;
  bool is_exit_expected_ = false;
  bool exited_ = false;
  error exit_error_;
};

} // namespace quorate::api
