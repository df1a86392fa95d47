#include "runtime/durable/records.hpp"

#include "runtime/base/decimal.hpp"

namespace quorate::durable {

namespace {

/// The notes of a delivery are its cause and, after this mark, its header, phase or delay.
constexpr std::string_view annotation_mark{"\0@", 2};
constexpr char phase_mark = '=';

/// The content of the envelope in a `delivery::header` is a list of these strings, which release
/// 0.5.0 ignores. Readers accept any length. Release 0.6.0 has used a fourth attribute.
enum envelope_attribute : std::size_t {
  question_id_attribute,
  dead_lettered_attribute,
  traceparent_attribute,
  attribute_count
};

/// The first byte of an `entity_record` with rows, and of an `extended_request`.
constexpr char extended_format = 'E';
/// The first byte of a `deferred_reply`, of a deferral, and of a request that awaits its reply.
constexpr char deferral_format = 'P';

bool is_extended(std::string_view record) {
  return !record.empty() && record.front() == extended_format;
}

/// The stored form of a question whose timeout has no reminder.
struct deferred_question {
  question_record record;
  std::uint64_t delay_ms = 0;
};

template <class Inspector>
inspected<Inspector, deferred_question> inspect(Inspector& f, deferred_question& x) {
  return f.object(x).fields(f.field("record", x.record), f.field("delay_ms", x.delay_ms));
}

/// The stored form of a question that belongs to a `deferred_reply`. All forms start alike.
struct linked_question {
  question_record record;
};

template <class Inspector>
inspected<Inspector, linked_question> inspect(Inspector& f, linked_question& x) {
  auto& delay_ms = x.record.deferred_delay_ms;
  bool has_delay = delay_ms.has_value();
  auto stored_ms = delay_ms.value_or(0);
  const bool done = f.object(x).fields(f.field("record", x.record), f.field("has_delay", has_delay),
                                       f.field("delay_ms", stored_ms),
                                       f.field("reply_id", x.record.reply_id));
  if constexpr (std::is_same_v<Inspector, base::decoder>)
    delay_ms = has_delay ? std::optional{stored_ms} : std::nullopt;
  return done;
}

} // namespace

std::string pack_notes(const delivery& x) {
  auto out = x.cause;
  std::replace(out.begin(), out.end(), annotation_mark.front(), ' ');
  const auto annotation = x.phase_ms   ? phase_mark + std::to_string(*x.phase_ms)
                          : x.delay_ms ? std::to_string(*x.delay_ms)
                                       : x.header;
  return annotation.empty() ? out : out.append(annotation_mark).append(annotation);
}

void unpack_notes(std::string_view notes, delivery& x) {
  x.cause = notes.substr(0, notes.find(annotation_mark));
  const auto annotation = notes.substr(
    std::min(notes.size(), x.cause.size() + annotation_mark.size()));
  x.delay_ms = base::parse_decimal(annotation);
  if (!annotation.empty() && annotation.front() == phase_mark)
    x.phase_ms = base::parse_decimal(annotation.substr(1));
  if (!x.delay_ms && !x.phase_ms)
    x.header = annotation;
}

kv::envelope delivery::open() const {
  auto out = kv::read_envelope(header).value_or(kv::envelope{});
  const auto encoded = std::exchange(out.content, message);
  if (auto wrapped = kv::read_envelope(message.view()))
    out = std::move(*wrapped);
  if (encoded.empty())
    return out;
  if (auto attributes = base::decode<std::vector<std::string>>(encoded.view())) {
    attributes->resize(attribute_count);
    out.question_id = std::move(attributes->at(question_id_attribute));
    out.was_dead_lettered = !attributes->at(dead_lettered_attribute).empty();
    if (out.traceparent.empty())
      out.traceparent = base::read_trace_context(attributes->at(traceparent_attribute));
  }
  return out;
}

delivery seal(kv::envelope message) {
  std::vector<std::string> values;
  if ((!message.question_id.empty() && !message.is_strict) || message.was_dead_lettered
      || !message.traceparent.empty())
    values = {message.question_id, message.was_dead_lettered ? "1" : ""};
  if (!message.traceparent.empty())
    values.push_back(message.traceparent);
  const shared_bytes attributes = values.empty() ? std::string{} : base::encode(values);
  delivery out;
  if (message.kind == kv::envelope_kind::message) {
    out.message = std::exchange(message.content, attributes);
    out.header = kv::write_envelope(std::move(message));
    return out;
  }
  out.message = kv::write_envelope(std::move(message));
  if (!attributes.empty())
    out.header = kv::write_envelope({kv::envelope_kind::message, {}, {}, {}, attributes});
  return out;
}

kv::envelope reply_envelope(const kv::envelope& question, const std::string& set,
                            const std::string& key, const result<shared_bytes>& outcome,
                            const std::string& layout, std::uint64_t wall_ms) {
  return {kv::envelope_kind::entity_reply,
          set,
          key,
          outcome ? layout : "",
          outcome ? *outcome : outcome.error().message,
          question.subject,
          static_cast<std::uint16_t>(outcome ? errc::none : outcome.error().code),
          wall_ms,
          question.question_id,
          question.is_strict,
          false,
          question.traceparent};
}

std::string write_question(const question_record& x) {
  if (!x.reply_id.empty())
    return write_record(linked_question{x});
  return x.deferred_delay_ms ? write_record(deferred_question{x, *x.deferred_delay_ms})
                             : write_record(x);
}

result<question_record> read_question(std::string_view bytes) {
  if (auto plain = read_record<question_record>(bytes))
    return plain;
  if (auto linked = read_record<linked_question>(bytes))
    return std::move(linked->record);
  auto deferred = read_record<deferred_question>(bytes);
  if (!deferred)
    return deferred.error();
  deferred->record.deferred_delay_ms = deferred->delay_ms;
  return std::move(deferred->record);
}

std::string write_deferred_reply(const deferred_reply& x) {
  return deferral_format + base::encode(x);
}

std::optional<deferred_reply> read_deferred_reply(std::string_view bytes) {
  if (!bytes.starts_with(deferral_format))
    return std::nullopt;
  auto out = base::decode<deferred_reply>(bytes.substr(1));
  return out ? std::optional{std::move(*out)} : std::nullopt;
}

std::string write_deferral(std::string_view idempotency_key) {
  return deferral_format + std::string{idempotency_key};
}

std::optional<std::string_view> read_deferral(std::string_view response) noexcept {
  return response.starts_with(deferral_format) ? std::optional{response.substr(1)} : std::nullopt;
}

std::string write_entity_record(const reminder_list& reminders, const row_status& rows) {
  if (rows.has_rows)
    return extended_format + base::encode(entity_record{reminders, rows});
  return reminders.empty() ? std::string{} : write_record(reminders);
}

result<entity_record> read_entity_record(std::string_view bytes) {
  if (is_extended(bytes)) {
    auto out = base::decode<entity_record>(bytes.substr(1));
    if (out)
      out->rows.has_rows = true;
    return out;
  }
  auto reminders = bytes.empty() ? reminder_list{} : read_record<reminder_list>(bytes);
  return reminders ? result<entity_record>{entity_record{std::move(*reminders)}}
                   : reminders.error();
}

std::string write_request(const extended_request& x) {
  if (x.awaits_reply)
    return deferral_format + base::encode(x);
  return x.waiter || x.only_reads ? extended_format + base::encode(x) : write_record(x.request);
}

result<extended_request> read_request(std::string_view bytes) {
  if (is_extended(bytes) || bytes.starts_with(deferral_format)) {
    auto out = base::decode<extended_request>(bytes.substr(1));
    if (out)
      out->awaits_reply = !is_extended(bytes);
    return out;
  }
  auto plain = read_record<request_record>(bytes);
  return plain ? result<extended_request>{extended_request{std::move(*plain)}} : plain.error();
}

errc error_in_reply(std::string_view record) {
  if (read_deferral(record))
    return errc::none;
  reply_record start;
  base::decoder f{record.substr(std::min<std::size_t>(1, record.size()))};
  f.value(start.request_hash);
  f.value(start.code);
  return static_cast<errc>(start.code);
}

} // namespace quorate::durable
