// The requests that every host handles for an operator: reading a history or items, and checking
// and importing entities. They are never exposed as JSON. Each request is a tag and a record, so
// that it may be as large as a shard call.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/durable/history.hpp"
#include "runtime/durable/database/folder_page.hpp"
#include "runtime/durable/records.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// Is sent to another key of the entity's shard, so that a hung handler doesn't hold it up.
struct history_request {
  using reply = entity_history;
  static constexpr std::string_view name = "_quorate/history";
  static constexpr char version = 1;

  std::string key{};
  std::uint64_t limit = 0;
};

/// Lists items of a set in SQL through the database of any host.
struct items_request {
  using reply = folder_page;
  static constexpr std::string_view name = "_quorate/items";
  static constexpr char version = 1;

  folder_query query{};
};

/// A state, a row or the message of a reminder in JSON.
struct imported_value {
  std::uint64_t line = 0;
  std::string table{}; ///< Empty unless the value is a row.
  std::string row_key{};
  std::string type{};                     ///< Empty: the hosts' current type.
  std::optional<std::uint64_t> version{}; ///< Unset: the current version.
  std::string json{};
};

/// A reminder, or the expiry, which has no message.
struct imported_timer {
  std::string name{};
  std::uint64_t due_ms = 0;
  std::uint64_t period_ms = 0; ///< Zero unless the reminder is periodic.
  std::string cron{};
  imported_value message{};
};

/// Values of one entity that fit into a transaction.
struct import_part {
  std::vector<imported_value> values{};
  std::vector<imported_timer> timers{}; ///< Those of the whole entity.
  bool is_last = true;                  ///< Only the last part writes the `timers`.
};

struct bad_import_line {
  std::uint64_t line = 0;
  std::string cause{};
};

struct checked_part {
  std::uint64_t digest = 0;    ///< See `stamp_of`.
  std::uint64_t row_bytes = 0; ///< As `limits::durable_rows_bytes_max` counts them.
  std::vector<bad_import_line> bad_lines{};
};

using checked_parts = std::vector<checked_part>;

/// Converts values without loading an entity, so any owner handles the parts of any entities.
struct check_import_request {
  using reply = checked_parts;
  static constexpr std::string_view name = "_quorate/check-import";
  static constexpr char version = 2;

  std::vector<import_part> parts{};
};

enum class import_verdict : std::uint8_t {
  accepted = 1,
  equal,          ///< The entity already is what all parts together describe.
  other_stamp,    ///< The entity doesn't have the expected stamp.
  foreign_timers, ///< The line has no timers, and those of the entity belong to another state.
  expired,        ///< The line's expiry would erase the entity at once.
};

struct import_reply {
  import_verdict verdict = import_verdict::accepted;
  std::uint64_t found = 0; ///< The entity's stamp before the request.
  std::uint64_t added = 0; ///< The digest of what the part writes.
  /// The due time of each timer, for the last part. The first part cancels the entity's timers, so
  /// only that part sees which occurrences have fired.
  std::vector<std::uint64_t> due_ms{};
};

/// Writes a part if the entity has the stamp `expected`. The first part replaces the entity's state
/// and rows, and the other parts add rows. So a request is idempotent, and an import that is
/// repeated continues with the first part that is missing. See `plan_import`.
struct import_request {
  using reply = import_reply;
  static constexpr std::string_view name = "_quorate/import";
  static constexpr char version = 2;

  import_part part{};
  std::uint64_t expected = 0;
  std::optional<std::uint64_t> total{}; ///< The digest of all parts, if there are several.
  bool is_first = true;
  bool is_dry_run = false;
  bool keeps_timers = false; ///< The line says nothing about timers.
  bool is_own_stamp = true;  ///< The line is from an export of the state that it replaces.
};

template <class Inspector>
inspected<Inspector, history_request> inspect(Inspector& f, history_request& x) {
  return f.object(x).fields(f.field("key", x.key), f.field("limit", x.limit));
}

template <class Inspector>
inspected<Inspector, items_request> inspect(Inspector& f, items_request& x) {
  return f.object(x).fields(f.field("query", x.query));
}

template <class Inspector>
inspected<Inspector, imported_value> inspect(Inspector& f, imported_value& x) {
  return f.object(x).fields(f.field("line", x.line), f.field("table", x.table),
                            f.field("row_key", x.row_key), f.field("type", x.type),
                            f.field("version", x.version), f.field("json", x.json));
}

template <class Inspector>
inspected<Inspector, imported_timer> inspect(Inspector& f, imported_timer& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("due_ms", x.due_ms),
                            f.field("period_ms", x.period_ms), f.field("cron", x.cron),
                            f.field("message", x.message));
}

template <class Inspector>
inspected<Inspector, import_part> inspect(Inspector& f, import_part& x) {
  return f.object(x).fields(f.field("values", x.values), f.field("timers", x.timers),
                            f.field("is_last", x.is_last));
}

template <class Inspector>
inspected<Inspector, bad_import_line> inspect(Inspector& f, bad_import_line& x) {
  return f.object(x).fields(f.field("line", x.line), f.field("cause", x.cause));
}

template <class Inspector>
inspected<Inspector, checked_part> inspect(Inspector& f, checked_part& x) {
  return f.object(x).fields(f.field("digest", x.digest), f.field("row_bytes", x.row_bytes),
                            f.field("bad_lines", x.bad_lines));
}

template <class Inspector>
inspected<Inspector, check_import_request> inspect(Inspector& f, check_import_request& x) {
  return f.object(x).fields(f.field("parts", x.parts));
}

template <class Inspector>
inspected<Inspector, import_reply> inspect(Inspector& f, import_reply& x) {
  return f.object(x).fields(f.field("verdict", x.verdict), f.field("found", x.found),
                            f.field("added", x.added), f.field("due_ms", x.due_ms));
}

template <class Inspector>
inspected<Inspector, import_request> inspect(Inspector& f, import_request& x) {
  return f.object(x).fields(
    f.field("part", x.part), f.field("expected", x.expected), f.field("total", x.total),
    f.field("is_first", x.is_first), f.field("is_dry_run", x.is_dry_run),
    f.field("keeps_timers", x.keeps_timers), f.field("is_own_stamp", x.is_own_stamp));
}

/// Returns what `fields::tag_of` would for the request's name and version.
template <class Request>
std::string request_tag() {
  return static_cast<char>(Request::name.size()) + std::string{Request::name} + Request::version;
}

/// Returns whether a request's message has this name, in any version.
template <class Request>
bool is_request_of(std::string_view message) noexcept {
  constexpr auto name = Request::name;
  return message.size() > name.size() + 1 && message.front() == static_cast<char>(name.size())
         && message.substr(1, name.size()) == name;
}

template <class Request>
std::string write_operator_request(const Request& request) {
  return request_tag<Request>() + write_record(request);
}

/// Accepts any input. Errors: `malformed`.
template <class Request>
result<Request> read_operator_request(std::string_view message) {
  const auto tag = request_tag<Request>();
  if (message.substr(0, tag.size()) != tag)
    return make_error(errc::malformed,
                      "The request is from another release. Use the release of the set's hosts.");
  return read_record<Request>(message.substr(tag.size()));
}

} // namespace quorate::durable

namespace quorate {

template <class Inspector>
inspected<Inspector, call_output> inspect(Inspector& f, call_output& x) {
  return f.object(x).fields(f.field("kind", x.kind), f.field("name", x.name), f.field("key", x.key),
                            f.field("message", x.message));
}

template <class Inspector>
inspected<Inspector, recorded_call> inspect(Inspector& f, recorded_call& x) {
  return f.object(x).fields(
    f.field("time_ms", x.time_ms), f.field("trigger", x.trigger), f.field("message", x.message),
    f.field("caller", x.caller), f.field("sender_set", x.sender_set), f.field("sender", x.sender),
    f.field("is_from_job", x.is_from_job), f.field("received", x.received),
    f.field("failure", x.failure), f.field("is_dead_letter", x.is_dead_letter),
    f.field("erases", x.erases), f.field("outputs", x.outputs),
    f.field("omitted_outputs", x.omitted_outputs), f.field("trace_id", x.trace_id),
    f.field("message_json", x.message_json), f.field("reply_json", x.reply_json));
}

template <class Inspector>
inspected<Inspector, entity_history> inspect(Inspector& f, entity_history& x) {
  return f.object(x).fields(f.field("owner", x.owner), f.field("start", x.start),
                            f.field("since_ms", x.since_ms), f.field("calls", x.calls));
}

} // namespace quorate

namespace quorate::base {

template <>
struct enum_bounds<durable::import_verdict>
  : contiguous_enum_range<durable::import_verdict, durable::import_verdict::accepted,
                          durable::import_verdict::expired> {};

template <>
struct enum_bounds<call_trigger>
  : contiguous_enum_range<call_trigger, call_trigger::request, call_trigger::reminder> {};

template <>
struct enum_bounds<call_output_kind>
  : contiguous_enum_range<call_output_kind, call_output_kind::message,
                          call_output_kind::cancelled_reminder> {};

template <>
struct enum_bounds<history_start>
  : contiguous_enum_range<history_start, history_start::disabled, history_start::limited> {};

} // namespace quorate::base
