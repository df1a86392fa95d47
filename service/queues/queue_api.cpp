#include "service/queues/queue_api.hpp"

#include "service/json.hpp"
#include "service/render.hpp"
#include "web/base64.hpp"

#include <quorate/error_kind.hpp>
#include <quorate/queue.hpp>

#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::int64_t day_ms = 86'400'000;
constexpr std::int64_t duration_ms_max = 36'600 * day_ms;
/// The maximum time that a claim request waits for a job. Proxies may close requests that stay idle
/// for longer.
constexpr std::int64_t claim_wait_ms_max = 60'000;

/// Reads the fields of a JSON request, and remembers the first error. `finish` also rejects unknown
/// fields, meaning fields that were never read.
class field_reader {
public:
  explicit field_reader(const std::string& body) {
    // Abort parsing on nested or oversized JSON, to bound the work. Valid requests are small flat
    // objects.
    constexpr int events_max = 100;
    int events = 0;
    const auto check = [&events](int depth, nlohmann::json::parse_event_t, nlohmann::json&) {
      if (depth > 1 || ++events > events_max)
        throw std::length_error{"The body must be a JSON object of strings, numbers and booleans."};
      return true;
    };
    try {
      object_ = nlohmann::json::parse(body, check, false);
    } catch (const std::length_error& refused) {
      fail(refused.what());
    }
    if (!object_.is_object())
      fail("The body must be a JSON object in UTF-8.");
  }

  std::string read_string(const std::string& name,
                          const std::optional<std::string>& fallback = {}) {
    const auto* found = consume_field(name);
    if (found != nullptr ? !found->is_string() : !fallback)
      fail("The field '" + name + "' must be a string.");
    return found != nullptr && found->is_string() ? found->get<std::string>()
                                                  : fallback.value_or("");
  }

  /// Reads a string field, and decodes it if the field `NAME_encoding` is `base64`.
  std::string read_bytes(const std::string& name, const std::optional<std::string>& fallback = {}) {
    auto typed = read_string(name, fallback);
    const auto encoding = read_string(name + "_encoding", "utf-8");
    if (encoding == "utf-8")
      return typed;
    auto decoded = web::from_base64(typed);
    if (encoding != "base64" || web::to_base64(decoded) != typed)
      fail("The field '" + name + "' must be utf-8, or base64 with padding.");
    return decoded;
  }

  std::int64_t read_integer(const std::string& name, std::int64_t fallback, std::int64_t lowest,
                            std::int64_t highest) {
    const auto* found = consume_field(name);
    if (found == nullptr)
      return fallback;
    if (found->is_number_integer() && found->get<double>() >= static_cast<double>(lowest)
        && found->get<double>() <= static_cast<double>(highest))
      return found->get<std::int64_t>();
    fail("The field '" + name + "' must be an integer from " + std::to_string(lowest) + " to "
         + std::to_string(highest) + '.');
    return fallback;
  }

  std::chrono::milliseconds read_duration(const std::string& name,
                                          std::chrono::milliseconds fallback = {},
                                          std::int64_t highest_ms = duration_ms_max) {
    return std::chrono::milliseconds{read_integer(name, fallback.count(), 0, highest_ms)};
  }

  bool read_bool(const std::string& name) {
    const auto* found = consume_field(name);
    if (found != nullptr && !found->is_boolean())
      fail("The field '" + name + "' must be true or false.");
    return found != nullptr && *found == true;
  }

  void fail(std::string message) {
    if (first_error_.empty())
      first_error_ = std::move(message);
  }

  result<void> finish() {
    if (object_.is_object())
      for (const auto& field : object_.items())
        if (consumed_fields_.count(field.key()) == 0)
          fail("The request has no field '" + field.key().substr(0, 100) + "'.");
    return first_error_.empty() ? result<void>{} : make_error(errc::invalid_argument, first_error_);
  }

private:
  const nlohmann::json* consume_field(const std::string& name) {
    consumed_fields_.insert(name);
    const auto found = object_.find(name);
    return found != object_.end() && !found->is_null() ? &*found : nullptr;
  }

  nlohmann::json object_;
  std::set<std::string> consumed_fields_;
  std::string first_error_;
};

void set_utf8_or_base64_field(json& object, const std::string& name, const std::string& bytes) {
  const json text(bytes);
  // Detect invalid UTF-8 by serializing twice: replacing and ignoring bad bytes give the same text
  // only if there are none.
  const bool is_utf8 = written(text) == text.dump(-1, ' ', false, json::error_handler_t::ignore);
  object[name] = is_utf8 ? text : json(web::to_base64(bytes));
  object[name + "_encoding"] = is_utf8 ? "utf-8" : "base64";
}

/// Identifies a worker's claim on a job. The worker sends all of this back with each request, so
/// any node can handle the request.
struct queue_claim {
  std::string queue;
  claim_handle handle;
};

std::string encode_claim(const queue_claim& claim) {
  const auto& handle = claim.handle;
  return std::to_string(handle.lease.value) + '.' + std::to_string(handle.token.value) + '.'
         + std::to_string(handle.deadline_ms) + '.' + web::to_base64(claim.queue) + '.'
         + web::to_base64(handle.name) + '.' + web::to_base64(handle.worker);
}

queue_claim read_claim(field_reader& fields) {
  const auto text = fields.read_string("claim");
  std::istringstream in{text};
  queue_claim out;
  char dot = 0;
  in >> out.handle.lease.value >> dot >> out.handle.token.value >> dot >> out.handle.deadline_ms
    >> dot;
  for (auto* part : {&out.queue, &out.handle.name, &out.handle.worker}) {
    std::getline(in, *part, '.');
    *part = web::from_base64(*part);
  }
  if (encode_claim(out) != text)
    fields.fail("The field 'claim' must be the string that /v1/claim has returned.");
  return out;
}

work_options read_retry_policy(field_reader& fields) {
  work_options out;
  out.attempts_max = static_cast<std::uint32_t>(
    fields.read_integer("attempts", out.attempts_max, 1, std::numeric_limits<std::int32_t>::max()));
  out.first_pause = fields.read_duration("first_backoff_ms", out.first_pause);
  out.longest_pause = fields.read_duration("longest_backoff_ms", out.longest_pause);
  out.failed_retention = fields.read_duration("keep_failed_ms", out.failed_retention);
  return out;
}

web::response json_response(const json& body, int status = 200) {
  return {status, "application/json", written(body), {}};
}

web::response error_reply(const error& failure) {
  const auto kind = kind_of(failure.code);
  const int status = failure.code == errc::value_too_large ? 413
                     : kind == error_kind::misuse          ? 400
                     : kind == error_kind::unauthorised    ? 403
                                                           : 503;
  return {status, "application/json", error_json(failure), {}};
}

web::response claim_update_response(const result<bool>& still_exists) {
  if (!still_exists)
    return error_reply(still_exists.error());
  if (*still_exists)
    return json_response(json::object());
  return {409,
          "application/json",
          error_json(409, "The claim no longer exists: the job was cancelled, has timed out or is "
                          "already recorded, or the claim has expired."),
          {}};
}

// -- the requests ---------------------------------------------------------------------------------

web::response handle_enqueue(const client& store, field_reader& fields) {
  using limits = std::numeric_limits<std::int32_t>;
  queue target{store, fields.read_bytes("queue")};
  const auto name = fields.read_bytes("name");
  const auto value = fields.read_bytes("value", "");
  job_options options;
  options.priority = static_cast<std::int32_t>(
    fields.read_integer("priority", 0, limits::min(), limits::max()));
  options.delay = fields.read_duration("delay_ms");
  options.timeout = fields.read_duration("timeout_ms");
  if (const auto at = fields.read_duration("at_ms", {}, 2 * duration_ms_max); at.count() != 0)
    options.run_at = std::chrono::system_clock::time_point{at};
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  const auto added = target.add(name, value, options);
  return added ? json_response({{"added", *added}}) : error_reply(added.error());
}

web::response handle_claim(const client& store, field_reader& fields,
                           const std::function<bool()>& is_client_waiting) {
  const auto name = fields.read_bytes("queue");
  claim_options options;
  options.worker = fields.read_string("worker", "http");
  options.ttl = std::chrono::milliseconds{
    fields.read_integer("ttl_ms", options.ttl.count(), 1'000, day_ms)};
  options.wait = fields.read_duration("wait_ms", {}, claim_wait_ms_max);
  options.crashes_max = static_cast<std::uint32_t>(fields.read_integer(
    "crashes", options.crashes_max, 1, std::numeric_limits<std::int32_t>::max()));
  options.keep_waiting = is_client_waiting;
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  const auto claimed = queue{store, name}.claim(options);
  if (!claimed)
    return error_reply(claimed.error());
  if (!*claimed)
    return json_response({{"job", nullptr}});
  const auto& content = (*claimed)->content;
  json out;
  set_utf8_or_base64_field(out, "name", content.name);
  set_utf8_or_base64_field(out, "value", content.value);
  out["attempt"] = content.attempt;
  out["token"] = content.token.value;
  out["timeout_ms"] = content.timeout.count();
  out["claim"] = encode_claim({name, (*claimed)->handle});
  return json_response({{"job", std::move(out)}});
}

web::response handle_claim_update(const client& store, const std::string& path,
                                  field_reader& fields) {
  const auto claim = read_claim(fields);
  const auto options = read_retry_policy(fields);
  result<std::string> outcome = std::string{};
  if (path == "/v1/complete") {
    outcome = fields.read_bytes("result", "");
  } else if (path == "/v1/fail") {
    const auto code = fields.read_bool("permanent") ? errc::job_rejected : errc::invalid_argument;
    outcome = make_error(code, fields.read_bytes("error"));
  }
  if (outcome && outcome->size() > std::size_t{1} << 20)
    return error_reply(make_error(errc::value_too_large, "A job's result is limited to 1 MiB."));
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  queue target{store, claim.queue};
  return claim_update_response(path == "/v1/heartbeat"
                                 ? target.heartbeat(claim.handle, options)
                                 : target.complete(claim.handle, outcome, options));
}

} // namespace

web::response handle_queue_request(const client& store, const std::string& path,
                                   const std::string& body,
                                   const std::function<bool()>& is_client_waiting) {
  field_reader fields{body};
  if (path == "/v1/enqueue")
    return handle_enqueue(store, fields);
  if (path == "/v1/claim")
    return handle_claim(store, fields, is_client_waiting);
  if (path == "/v1/heartbeat" || path == "/v1/complete" || path == "/v1/fail")
    return handle_claim_update(store, path, fields);
  return {404,
          "application/json",
          error_json(404, "The paths are /v1/enqueue, /v1/claim, /v1/heartbeat, /v1/complete and "
                          "/v1/fail."),
          {}};
}

} // namespace quorate::service
