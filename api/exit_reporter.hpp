// Reports notices of a node to its service, and an end that nobody asked for.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/notice.hpp"
#include "api/callbacks/call_queue.hpp"

#include <caf/error.hpp>

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>

namespace quorate::api {

/// Makes a function that passes notices to the service's callback, or troubles to standard error if
/// there is none. It may be called from any thread, and returns at once.
std::function<void(notice)> notice_reporter_for(const node_options& options,
                                                std::shared_ptr<callback_queue> calls);

/// Reports that a node has ended, unless its stop was requested.
///
/// Thread safety: all methods may be called from any thread.
class exit_reporter {
public:
  explicit exit_reporter(std::function<void(notice)> report);

  /// The stop was requested, so it isn't reported.
  void expect_exit();
  /// The node has ended.
  void exited(const caf::error& reason);
  /// Why the node has ended by itself; `none`: it hasn't.
  error get() const;
  /// The same for a node that doesn't answer any more. It refuses pending requests before it closes
  /// its disk, and has ended only after that, so this waits for the end.
  error wait() const;

private:
  const std::function<void(notice)> report_;
  mutable std::mutex mutex_;
  mutable std::condition_variable has_exited_;
  bool expected_ = false;
  bool exited_ = false;
  error exit_error_;
};

} // namespace quorate::api
