// The requests that every host handles for an operator: reading a history, and checking and
// importing entities. They are never exposed as JSON. Each request is a tag and a record, so that
// it may be as large as a shard call.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/durable/history.hpp"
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

  std::string key{};
  std::uint64_t limit = 0;
};

/// A state or a row in JSON.
struct imported_value {
  std::uint64_t line = 0;
  std::string table{}; ///< Empty for a state.
  std::string row_key{};
  std::string type{};                     ///< Empty: the hosts' current type.
  std::optional<std::uint64_t> version{}; ///< Unset: the current version.
  std::string json{};
};

/// Values of one entity that fit into a transaction.
using import_part = std::vector<imported_value>;

struct checked_parts {
  std::vector<std::uint64_t> digests{}; ///< One for each part; see `entity_digest`.
  std::vector<std::uint64_t> bad_lines{};
  std::vector<std::string> causes{}; ///< One for each bad line.
};

/// Converts values without loading an entity, so any owner handles the parts of any entities.
struct check_import_request {
  using reply = checked_parts;
  static constexpr std::string_view name = "_quorate/check-import";

  std::vector<import_part> parts{};
};

struct import_reply {
  std::uint64_t found = 0; ///< The entity's digest before the request.
  std::uint64_t added = 0; ///< The digest of the request's values.
  bool is_accepted = false;
};

/// Writes a part if the entity has the digest `expected`. The first part replaces the entity's
/// state and rows, and the other parts add rows. So a request is idempotent, and an import that is
/// repeated continues with the first part that is missing.
struct import_request {
  using reply = import_reply;
  static constexpr std::string_view name = "_quorate/import";

  import_part values{};
  std::uint64_t expected = 0;
  std::optional<std::uint64_t> total{}; ///< The digest of all parts, if there are several.
  bool is_first = true;
  bool is_dry_run = false;

  /// `found` and `added` are those of the reply.
  bool is_accepted(std::uint64_t found, std::uint64_t added) const noexcept {
    return found == expected && found != total.value_or(added);
  }
};

template <class Inspector>
inspected<Inspector, history_request> inspect(Inspector& f, history_request& x) {
  return f.object(x).fields(f.field("key", x.key), f.field("limit", x.limit));
}

template <class Inspector>
inspected<Inspector, imported_value> inspect(Inspector& f, imported_value& x) {
  return f.object(x).fields(f.field("line", x.line), f.field("table", x.table),
                            f.field("row_key", x.row_key), f.field("type", x.type),
                            f.field("version", x.version), f.field("json", x.json));
}

template <class Inspector>
inspected<Inspector, checked_parts> inspect(Inspector& f, checked_parts& x) {
  return f.object(x).fields(f.field("digests", x.digests), f.field("bad_lines", x.bad_lines),
                            f.field("causes", x.causes));
}

template <class Inspector>
inspected<Inspector, check_import_request> inspect(Inspector& f, check_import_request& x) {
  return f.object(x).fields(f.field("parts", x.parts));
}

template <class Inspector>
inspected<Inspector, import_reply> inspect(Inspector& f, import_reply& x) {
  return f.object(x).fields(f.field("found", x.found), f.field("added", x.added),
                            f.field("is_accepted", x.is_accepted));
}

template <class Inspector>
inspected<Inspector, import_request> inspect(Inspector& f, import_request& x) {
  return f.object(x).fields(f.field("values", x.values), f.field("expected", x.expected),
                            f.field("total", x.total), f.field("is_first", x.is_first),
                            f.field("is_dry_run", x.is_dry_run));
}

/// Returns what `fields::tag_of` would for version 1 of the request's name.
template <class Request>
std::string request_tag() {
  return static_cast<char>(Request::name.size()) + std::string{Request::name} + '\1';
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
  return read_record<Request>(message.substr(0, tag.size()) == tag ? message.substr(tag.size())
                                                                   : std::string_view{});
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
