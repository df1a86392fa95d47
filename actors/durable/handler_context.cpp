#include "actors/durable/handler_context.hpp"

#include "actors/client/auth/secrets.hpp"
#include "actors/durable/call_tracer.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/queues/zones.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/handler_monitor.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/queues/schedule_rule.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>

namespace quorate {

const std::string& durable_context::key() const noexcept {
  return call_.input.key;
}

const std::string& durable_context::idempotency_key() const noexcept {
  return call_.input.idempotency_key;
}

const std::string& durable_context::sender() const noexcept {
  return call_.input.envelope.sender;
}

const std::string& durable_context::sender_set() const noexcept {
  return call_.input.envelope.sender_set;
}

const std::string& durable_context::traceparent() const noexcept {
  return call_.input.traceparent;
}

const std::string& durable_context::tracestate() const noexcept {
  return call_.input.tracestate;
}

const std::string& durable_context::caller() const noexcept {
  return call_.input.caller;
}

std::chrono::system_clock::time_point durable_context::now() const noexcept {
  return std::chrono::system_clock::time_point{std::chrono::milliseconds{call_.input.wall_ms}};
}

std::uint64_t durable_context::next_cursor(std::uint64_t last) const noexcept {
  return std::max(last + 1, call_.handlers.unique_microseconds(call_.input.wall_ms));
}

std::uint64_t durable_context::call::random() noexcept {
  return input.has_seeded_random ? rng.next() : api::generate_secret_number();
}

std::uint64_t durable_context::random() const noexcept {
  return call_.random();
}

std::uint64_t durable_context::random(std::uint64_t bound) const {
  if (bound == 0) {
    call_.accept(result<void>{make_error(errc::invalid_argument, "The bound of random is zero.")});
    return 0;
  }
  const auto biased_count = (0 - bound) % bound;
  for (;;)
    if (const auto number = random(); number >= biased_count)
      return number % bound;
}

void durable_context::log(std::string_view text) const {
  constexpr std::size_t lines_max = 100;
  constexpr std::size_t line_bytes_max = 4'096;
  auto& report = call_.output.report;
  if (report == nullptr)
    report = api::describe_call(call_.handlers.set(), call_.input);
  if (report->log.size() <= lines_max)
    report->log.emplace_back(report->log.size() < lines_max
                               ? base::truncate_utf8(text, line_bytes_max)
                               : "(further lines of this call are omitted)");
}

bool durable_context::is_request() const noexcept {
  return static_cast<bool>(call_.input.call);
}

void durable_context::fail_call(const error& mistake) const {
  call_.accept(result<void>{mistake});
}

error durable_context::wait() const {
  call_.output.wait_delay_ms.reset();
  call_.output.line.clear();
  return {errc::not_ready, {}};
}

error durable_context::wait_for(std::chrono::milliseconds delay) const {
  if (delay.count() < 0) { // The handler would run in a loop.
    const result<void> passed = make_error(errc::invalid_argument,
                                           "The time of wait_until has passed.");
    call_.accept(passed);
    return passed.error();
  }
  call_.output.wait_delay_ms = std::max<std::uint64_t>(api::clamp_job_duration_ms(delay), 1);
  call_.output.line.clear();
  return {errc::not_ready, {}};
}

error durable_context::in_line(error waiting) const {
  call_.output.line = durable::message_name_of(call_.input);
  return waiting;
}

void durable_context::add_cron_reminder(std::string name, std::string_view rule,
                                        const detail::type_description& type,
                                        result<std::string> message) {
  const auto parsed = queues::schedule_rule::parse(rule, api::find_time_zone);
  auto stored = call_.to_stored(type, parsed ? std::move(message) : parsed.error());
  const auto now_ms = call_.input.wall_ms;
  if (const auto due_ms = stored ? parsed->next_occurrence_after(now_ms) : std::nullopt)
    call_.set_reminder(
      std::move(name), *due_ms - now_ms,
      kv::write_envelope(
        {kv::envelope_kind::cron_reminder, {}, {}, {}, std::move(*stored), parsed->text()}));
}

void durable_context::add_reminder(std::string name, std::chrono::milliseconds delay,
                                   bool is_periodic, const detail::type_description& type,
                                   result<std::string> message) {
  const auto delay_ms = api::clamp_job_duration_ms(delay);
  if (is_periodic && delay_ms == 0)
    message = make_error(errc::invalid_argument, "A reminder's period must be at least 1 ms.");
  auto stored = call_.to_stored(type, std::move(message));
  if (stored && is_periodic)
    stored = kv::write_envelope(
      {kv::envelope_kind::periodic_reminder, {}, {}, {}, std::move(*stored), {}, 0, delay_ms});
  if (stored)
    call_.set_reminder(std::move(name), delay_ms, std::move(*stored));
}

void durable_context::erase_after(std::chrono::milliseconds delay) {
  call_.set_reminder(std::string{durable::expiry_reminder}, api::clamp_job_duration_ms(delay),
                     kv::write_envelope({kv::envelope_kind::expiry}));
}

void durable_context::cancel_erase() {
  cancel_reminder(std::string{durable::expiry_reminder});
}

void durable_context::cancel_reminder(std::string name) {
  call_.output.reminders.push_back(durable::reminder_cancellation(std::move(name)));
}

std::map<std::string, std::chrono::system_clock::time_point> durable_context::reminders() const {
  std::map<std::string, std::chrono::system_clock::time_point> out;
  const auto set = [&](const std::string& name, std::uint64_t due_ms) {
    out[name] = std::chrono::system_clock::time_point{
      std::chrono::milliseconds{due_ms != 0 ? due_ms : call_.input.wall_ms}};
  };
  for (const auto& each : *call_.input.reminders)
    if (!call_.output.erases && !each.is_expiry() && !each.is_timeout())
      set(each.reminder, each.due_ms);
  for (const auto& change : call_.output.reminders)
    if (change.message.empty())
      out.erase(change.reminder);
    else if (!change.is_expiry())
      set(change.reminder, change.due_ms);
  return out;
}

void durable_context::cancel_all_reminders() noexcept {
  call_.output.reminders.clear();
  call_.output.erases = true;
  call_.rows.reset();
  for (auto& question : call_.output.questions)
    question.precedes_erasure = true;
}

void durable_context::add_message(std::optional<std::string> set, std::string receiver,
                                  bool expects_reply, const detail::type_description& type,
                                  result<std::string> message) {
  auto target = std::move(set).value_or(call_.handlers.set());
  auto& output = call_.output;
  if (expects_reply && !call_.may_ask(type))
    return;
  const auto question_tag = expects_reply ? type.tag : "";
  if (target != call_.handlers.set()) {
    if (!call_.accept(durable::check_complete(type)) || !call_.accept(message))
      return;
    auto sent = call_.handlers.schemas().describe(target, type, std::move(*message));
    output.messages.push_back({std::move(target), std::move(receiver), std::move(sent.bytes),
                               std::move(sent.layout), question_tag});
  } else if (auto stored = call_.to_stored(type, std::move(message))) {
    output.messages.push_back(
      {std::move(target), std::move(receiver), std::move(*stored), {}, question_tag});
  }
}

void durable_context::enqueue(const std::string& queue_name, const std::string& job_name,
                              const std::string& value, const job_options& options) {
  auto traced = options;
  if (traced.traceparent.text().empty()) {
    traced.traceparent = traceparent();
    traced.tracestate = tracestate();
  }
  if (!traced.run_at && traced.delay.count() > 0) // The process's own clock may be wrong.
    traced.run_at = now();
  if (auto block = api::make_enqueue_block(queue_name, job_name, value, traced,
                                           call_.output.jobs.size());
      call_.accept(block))
    call_.output.jobs.push_back(std::move(*block));
}

std::string durable_context::add_job(std::string_view queue_name, bool expects_reply,
                                     const detail::type_description& type,
                                     const result<std::string>& message,
                                     const job_options& options) {
  auto& output = call_.output;
  const std::string queue{queue_name};
  const auto value = detail::to_job_text(type, message);
  if (output.failure.code != errc::none || !call_.accept(durable::check_complete(type))
      || !call_.accept(value) || !call_.accept(api::check_queue_name(queue)))
    return {};
  const auto signature = call_.handlers.register_job(queue, type, expects_reply);
  // Not the handler's fault.
  if (!call_.accept_as(durable::failure_kind::unknown_type, signature))
    return {};
  const auto [host, call_number] = call_.input.unique_id;
  auto name = durable::split_tag(type.tag).type + '/' + *signature + '.' + base::fixed_hex(host, 16)
              + '-' + std::to_string(call_number) + '-' + std::to_string(output.jobs.size());
  enqueue(queue, name, *value, options);
  if (output.failure.code == errc::none) { // The name is unique.
    output.jobs.back().conditions.clear();
    output.jobs.back().otherwise.clear();
  }
  if (expects_reply && output.failure.code == errc::none)
    call_.may_ask(type);
  return name;
}

void durable_context::passivate() noexcept {
  call_.output.passivates = true;
}

} // namespace quorate
