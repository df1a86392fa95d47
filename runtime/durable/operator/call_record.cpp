#include "runtime/durable/operator/call_record.hpp"

#include "runtime/base/big_endian.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/activation.hpp"
#include "runtime/queues/keys.hpp"
#include "runtime/queues/transitions.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t recorded_outputs_max = 16;
constexpr std::size_t recorded_payload_bytes_max = 1'024;
constexpr std::size_t recorded_error_bytes_max = 512;

/// Appends numbers of two bytes, and texts with such a size.
class record_writer {
public:
  explicit record_writer(std::string& out) noexcept : out_(out) {
    // nop
  }

  template <class Number>
  void add_number(Number value) {
    base::append_big_endian(out_, static_cast<std::uint64_t>(value), 2);
  }
  void add_text(std::string_view text) {
    text = text.substr(0, UINT16_MAX);
    add_number(text.size());
    out_ += text;
  }
  void add_error(errc code, std::string_view message) {
    add_number(code);
    add_text(code != errc::none ? base::truncate_utf8(message, recorded_error_bytes_max) : "");
  }
  /// Returns the type with which the text can be converted.
  const layout* add_payload(const call_payload& payload) {
    const bool fits = payload.tagged.size() <= recorded_payload_bytes_max;
    if (fits)
      add_text(payload.tagged.view());
    else
      add_text('(' + std::to_string(payload.tagged.size()) + " bytes)");
    return fits && !payload.tagged.empty() ? payload.type : nullptr;
  }
  void add_output(call_output_kind kind, std::string_view name, std::string_view key,
                  std::string_view message) {
    if (++output_count_ > recorded_outputs_max)
      return;
    add_number(kind);
    for (const auto text : {name, key, message})
      add_text(text);
  }
  /// Ends the record with the number of omitted outputs.
  void finish() {
    add_number(std::min<std::size_t>(output_count_ - std::min(output_count_, recorded_outputs_max),
                                     UINT16_MAX));
  }

private:
  std::string& out_;
  std::size_t output_count_ = 0;
};

class record_reader {
public:
  explicit record_reader(std::string_view bytes) noexcept : rest_(bytes) {
    // nop
  }

  bool has_output() const noexcept {
    return rest_.size() > 2;
  }
  template <class Number>
  Number take_number() noexcept {
    return static_cast<Number>(base::read_big_endian(take(2)));
  }
  std::string_view take_text() noexcept {
    return take(take_number<std::size_t>());
  }
  error take_error() {
    const auto code = take_number<errc>();
    return {code, std::string{take_text()}};
  }
  std::string take_payload(const layout* type) {
    const auto text = take_text();
    return type != nullptr ? to_api_json(*type, text).value_or("(no JSON)") : std::string{text};
  }

private:
  std::string_view take(std::size_t size) noexcept {
    const auto out = rest_.substr(0, size);
    rest_.remove_prefix(out.size());
    return out;
  }

  std::string_view rest_;
};

call_trigger trigger_of(const task& handled, const kv::envelope& received) {
  if (handled.origin == task::source::request)
    return call_trigger::request;
  if (received.is_reply())
    return call_trigger::reply;
  return handled.origin == task::source::reminder ? call_trigger::reminder : call_trigger::message;
}

void add_outputs(const handler_result& outcome, record_writer& out) {
  using kind = call_output_kind;
  for (const auto& each : outcome.messages)
    out.add_output(each.question_tag.empty() ? kind::message : kind::question, each.set, each.key,
                   split_tag(each.message.view()).type);
  for (const auto& block : outcome.jobs) {
    const auto job = queues::parse_key(std::get<kv::put_step>(block.then.front()).key)
                       .value_or(queues::parsed_key{});
    const bool is_asked = std::any_of(outcome.questions.begin(), outcome.questions.end(),
                                      [&job](const auto& x) { return x.id == job.name; });
    out.add_output(is_asked ? kind::asked_job : kind::job, job.queue, job.name, {});
  }
  for (const auto& each : outcome.reminders)
    if (!each.is_timeout())
      out.add_output(each.message.empty() ? kind::cancelled_reminder : kind::reminder, {},
                     each.reminder, {});
}

} // namespace

std::shared_ptr<call_record> record_call(const activation& entity, const handler_result& outcome,
                                         const error* failure, std::uint64_t wall_ms) {
  const auto& handled = entity.mailbox.front();
  const bool is_request = handled.origin == task::source::request;
  const auto received = is_request ? kv::envelope{} : handled.content.open();
  const auto trigger = trigger_of(handled, received);
  const auto tag = is_request            ? handled.content.message.view()
                   : received.is_reply() ? std::string_view{received.subject}
                                         : received.content.view();
  auto out = std::make_shared<call_record>(call_record{wall_ms, entity.token});
  constexpr std::size_t usual_bytes = 64;
  out->bytes.reserve(usual_bytes + entity.location.second.size()
                     + std::min(outcome.traceparent.size(), traceparent_size));
  record_writer writer{out->bytes};
  writer.add_text(entity.location.second);
  writer.add_text(std::string_view{outcome.traceparent}.substr(0, traceparent_size));
  writer.add_number(trigger);
  writer.add_text(received.kind == kv::envelope_kind::expiry ? "_expiry" : split_tag(tag).type);
  writer.add_text(handled.caller ? std::string_view{*handled.caller} : std::string_view{});
  writer.add_text(received.sender_set);
  writer.add_text(trigger == call_trigger::reminder ? handled.content.reminder : received.sender);
  writer.add_number(received.kind == kv::envelope_kind::job_reply);
  writer.add_error(static_cast<errc>(received.code), received.content.view());
  writer.add_error(failure != nullptr ? failure->code : errc::none,
                   failure != nullptr ? std::string_view{failure->message} : std::string_view{});
  writer.add_number(failure == nullptr && outcome.erases);
  out->message_type = writer.add_payload(outcome.received);
  out->reply_type = writer.add_payload(failure == nullptr ? outcome.replied : call_payload{});
  if (failure == nullptr)
    add_outputs(outcome, writer);
  writer.finish();
  return out;
}

std::string_view key_of(const call_record& record) noexcept {
  return record_reader{record.bytes}.take_text();
}

std::string_view traceparent_of(const call_record& record) noexcept {
  record_reader in{record.bytes};
  in.take_text();
  return in.take_text();
}

recorded_call to_recorded_call(const call_record& record) {
  record_reader in{record.bytes};
  in.take_text();
  const auto traceparent = in.take_text();
  recorded_call out{record.time_ms, in.take_number<call_trigger>()};
  for (auto* text : {&out.message, &out.caller, &out.sender_set, &out.sender})
    *text = in.take_text();
  out.is_from_job = in.take_number<bool>();
  out.received = in.take_error();
  out.failure = in.take_error();
  out.is_dead_letter = record.is_dead_letter;
  out.erases = in.take_number<bool>();
  out.trace_id = trace_id_of(traceparent);
  out.message_json = in.take_payload(record.message_type);
  out.reply_json = in.take_payload(record.reply_type);
  while (in.has_output()) {
    auto& output = out.outputs.emplace_back(call_output{in.take_number<call_output_kind>()});
    for (auto* text : {&output.name, &output.key, &output.message})
      *text = in.take_text();
  }
  out.omitted_outputs = in.take_number<std::uint64_t>();
  return out;
}

} // namespace quorate::durable
