#include "runtime/durable/handler_monitor.hpp"

#include "runtime/schema/stored_type.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Senders choose the names, so further messages share an empty name.
constexpr std::size_t monitored_messages_max = 256;
/// The requests that a stall has delayed start within a shorter time.
constexpr std::uint64_t overload_duration_ms_min = 1'000;
/// An overload is reported at this interval, and ends if no request starts late for this long.
constexpr std::uint64_t overload_report_interval_ms = 10'000;

/// Returns zero for a request or question whose handler has made it wait.
std::uint64_t queue_delay_of(const task& handled, instant now) {
  const bool is_request = handled.origin == task::source::request;
  const auto since_ms = is_request ? handled.arrived_ms
                                   : std::max(handled.sent_ms, handled.content.due_ms);
  const auto now_ms = is_request ? now.steady_ms : now.wall_ms;
  const bool is_known = since_ms != 0 && !handled.wait.has_waited()
                        && !handled.is_parked_question();
  return is_known ? now_ms - std::min(now_ms, since_ms) : 0;
}

} // namespace

std::string message_name_of(const invocation& input) {
  return split_tag(input.envelope.is_reply() ? input.envelope.subject : input.message.view()).type;
}

void handler_monitor::on_started(const invocation& input, const task& handled, instant now) {
  auto name = message_name_of(input);
  if (times_.size() >= monitored_messages_max && times_.count(name) == 0)
    name.clear();
  const auto message = times_.try_emplace(std::move(name)).first;
  const auto delay_ms = queue_delay_of(handled, now);
  ++message->second.calls;
  message->second.queue_delay_ms += delay_ms;
  const auto& handler = running_[input.activation] = {input.key, message, now.steady_ms};
  hang_check_ms_ = std::min(hang_check_ms_, now.steady_ms + timeout_ms_);
  if (delay_ms > (handled.start_by_ms - handled.arrived_ms) / 2)
    on_late_start(handler, delay_ms);
}

void handler_monitor::on_late_start(const running_handler& handler, std::uint64_t delay_ms) {
  const auto now_ms = handler.started_ms;
  if (now_ms >= overload_end_ms_) {
    overloaded_.reset();
    next_overload_report_ms_ = now_ms + overload_duration_ms_min;
  }
  overload_end_ms_ = now_ms + overload_report_interval_ms;
  if (now_ms < next_overload_report_ms_)
    return;
  next_overload_report_ms_ = overload_end_ms_;
  const auto& name = handler.message->first;
  overloaded_ = {health_check::overloaded_entities, {}, handler.key, name};
  effects_.problems.push_back(
    {handler.key,
     make_error(errc::overloaded, "Requests arrive faster than they are handled: '" + name
                                    + "' has waited for " + std::to_string(delay_ms)
                                    + " ms. Running handlers: " + std::to_string(running_.size())
                                    + '.')});
}

void handler_monitor::on_returned(activation_id id, std::uint64_t now_ms) {
  const auto handler = running_.extract(id);
  if (!handler)
    return;
  auto& times = handler.mapped().message->second;
  const auto handler_ms = now_ms - handler.mapped().started_ms;
  times.handler_ms += handler_ms;
  times.last_handler_ms = {handler_ms, times.last_handler_ms[0]};
}

bool handler_monitor::would_finish_late(const task& request, std::uint64_t now_ms) const {
  if (request.start_by_ms == never
      || now_ms < request.arrived_ms + (request.deadline_ms - request.arrived_ms) / 2)
    return false;
  const auto message = times_.find(split_tag(request.content.message.view()).type);
  if (message == times_.end())
    return false;
  const auto [newer_ms, older_ms] = message->second.last_handler_ms;
  return now_ms + std::min(newer_ms, older_ms) >= request.deadline_ms;
}

std::vector<activation_id> handler_monitor::take_hung_handlers(std::uint64_t now_ms) {
  std::vector<activation_id> out;
  if (now_ms < hang_check_ms_)
    return out;
  hang_check_ms_ = never;
  for (auto& [id, handler] : running_) {
    if (const auto deadline_ms = handler.started_ms + timeout_ms_; now_ms < deadline_ms) {
      hang_check_ms_ = std::min(hang_check_ms_, deadline_ms);
    } else if (!std::exchange(handler.is_hung, true)) {
      out.push_back(id);
      effects_.problems.push_back(
        {handler.key,
         make_error(errc::deadline_exceeded,
                    "The handler of '" + handler.message->first + "' hasn't returned in time.")});
    }
  }
  return out;
}

std::vector<troubled_entity> handler_monitor::troubled_entities(std::uint64_t now_ms) const {
  std::vector<troubled_entity> out;
  if (overloaded_ && now_ms < overload_end_ms_)
    out.push_back(*overloaded_);
  const auto hung = std::find_if(running_.begin(), running_.end(),
                                 [](const auto& x) { return x.second.is_hung; });
  if (hung != running_.end())
    out.push_back({health_check::hung_handlers, {}, hung->second.key, hung->second.message->first});
  return out;
}

} // namespace quorate::durable
