// Gives each handler call a span, and passes the committed calls to
// `durable_options::on_committed_call`.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "quorate/trace.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "runtime/durable/handler.hpp"

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::api {

/// Returns the names of a call, and the trace context that it has received.
std::shared_ptr<committed_call> describe_call(const std::string& set,
                                              const durable::invocation& input);

class call_tracer : public std::enable_shared_from_this<call_tracer> {
public:
  using listener = std::function<void(const committed_call&)>;

  explicit call_tracer(listener on_committed) : on_committed_(std::move(on_committed)) {
    // nop
  }

  /// Runs `handler` in a new span, which replaces the `traceparent` of `input`.
  static durable::handler_result trace(const std::string& set, durable::invocation& input,
                                       const std::function<durable::handler_result()>& handler);
  /// Queues the listener's calls. Returns false, and drops `calls`, if too many calls are waiting.
  bool publish(std::vector<std::shared_ptr<committed_call>> calls, callback_queue& callbacks);

private:
  const listener on_committed_;
  std::atomic<std::size_t> waiting_count_{0};
};

} // namespace quorate::api
