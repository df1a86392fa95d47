#include "actors/durable/call_tracer.hpp"

#include "quorate/internal/trace.hpp"
#include "runtime/durable/handler_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::api {

namespace {

constexpr std::size_t waiting_spans_max = 10'000;

call_trigger trigger_of(const durable::invocation& input) {
  if (input.call)
    return call_trigger::request;
  if (input.envelope.is_reply())
    return call_trigger::reply;
  return input.is_reminder ? call_trigger::reminder : call_trigger::message;
}

/// The system clock may step back.
std::chrono::nanoseconds time_since_start(const committed_call& call) {
  return std::max<std::chrono::nanoseconds>(std::chrono::nanoseconds::zero(),
                                            std::chrono::system_clock::now() - call.start);
}

} // namespace

std::shared_ptr<committed_call> describe_call(const std::string& set,
                                              const durable::invocation& input) {
  auto report = std::make_shared<committed_call>();
  report->set = set;
  report->key = input.key;
  report->message = durable::message_name_of(input);
  report->trigger = trigger_of(input);
  report->traceparent = input.traceparent;
  report->tracestate = input.tracestate;
  report->caller = input.caller;
  return report;
}

durable::handler_result call_tracer::trace(
  const std::string& set, durable::invocation& input,
  const std::function<durable::handler_result()>& handler) {
  auto report = describe_call(set, input);
  report->traceparent = make_traceparent(input.traceparent);
  report->parent = std::exchange(input.traceparent, report->traceparent);
  report->start = std::chrono::system_clock::now();
  auto out = handler();
  report->handler_duration = time_since_start(*report);
  if (out.report != nullptr)
    report->log = std::move(out.report->log);
  out.report = std::move(report);
  return out;
}

bool call_tracer::publish(std::vector<std::shared_ptr<committed_call>> calls,
                          callback_queue& callbacks) {
  if (waiting_count_ >= waiting_spans_max)
    return false;
  waiting_count_ += calls.size();
  for (const auto& each : calls)
    each->duration = time_since_start(*each);
  callbacks.add_callback([self = shared_from_this(), committed = std::move(calls)] {
    self->waiting_count_ -= committed.size();
    for (const auto& each : committed)
      self->on_committed_(*each);
  });
  return true;
}

} // namespace quorate::api
