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
/// Limits a claim's long poll, because proxies close requests that stay idle for longer.
constexpr std::int64_t claim_wait_ms_max = 60'000;

/// Reads the fields of a request, and keeps the first error. Fields that are never read are errors,
/// too.
class field_reader {
public:
  explicit field_reader(const std::string& body) {
    // Requests are small flat objects. The parser stops at other input, which bounds its work.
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

  std::string text(const std::string& name, const std::optional<std::string>& fallback = {}) {
    const auto* found = take(name);
    if (found != nullptr ? !found->is_string() : !fallback)
      fail("The field '" + name + "' must be a string.");
    return found != nullptr && found->is_string() ? found->get<std::string>()
                                                  : fallback.value_or("");
  }

  /// Reads a string field, and decodes it if the field `NAME_encoding` is `base64`.
  std::string bytes(const std::string& name, const std::optional<std::string>& fallback = {}) {
    auto typed = text(name, fallback);
    const auto encoding = text(name + "_encoding", "utf-8");
    if (encoding == "utf-8")
      return typed;
    auto decoded = web::from_base64(typed);
    if (encoding != "base64" || web::to_base64(decoded) != typed)
      fail("The field '" + name + "' must be utf-8, or base64 with padding.");
    return decoded;
  }

  std::int64_t number(const std::string& name, std::int64_t fallback, std::int64_t lowest,
                      std::int64_t highest) {
    const auto* found = take(name);
    if (found == nullptr)
      return fallback;
    if (found->is_number_integer() && found->get<double>() >= static_cast<double>(lowest)
        && found->get<double>() <= static_cast<double>(highest))
      return found->get<std::int64_t>();
    fail("The field '" + name + "' must be an integer from " + std::to_string(lowest) + " to "
         + std::to_string(highest) + '.');
    return fallback;
  }

  std::chrono::milliseconds duration(const std::string& name,
                                     std::chrono::milliseconds fallback = {},
                                     std::int64_t highest_ms = duration_ms_max) {
    return std::chrono::milliseconds{number(name, fallback.count(), 0, highest_ms)};
  }

  bool flag(const std::string& name) {
    const auto* found = take(name);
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
        if (read_fields_.count(field.key()) == 0)
          fail("The request has no field '" + field.key().substr(0, 100) + "'.");
    return first_error_.empty() ? result<void>{} : make_error(errc::invalid_argument, first_error_);
  }

private:
  const nlohmann::json* take(const std::string& name) {
    read_fields_.insert(name);
    const auto found = object_.find(name);
    return found != object_.end() && !found->is_null() ? &*found : nullptr;
  }

  nlohmann::json object_;
  std::set<std::string> read_fields_;
  std::string first_error_;
};

void put_encoded(json& object, const std::string& name, const std::string& bytes) {
  const json text(bytes);
  // The two error handlers differ exactly for invalid UTF-8.
  const bool is_utf8 = written(text) == text.dump(-1, ' ', false, json::error_handler_t::ignore);
  object[name] = is_utf8 ? text : json(web::to_base64(bytes));
  object[name + "_encoding"] = is_utf8 ? "utf-8" : "base64";
}

/// The complete state of a claim, so that a worker may send later requests to any node.
struct queue_claim {
  std::string queue;
  claim_handle handle;
};

std::string to_opaque_text(const queue_claim& claim) {
  const auto& handle = claim.handle;
  return std::to_string(handle.lease.value) + '.' + std::to_string(handle.token.value) + '.'
         + std::to_string(handle.deadline_ms) + '.' + web::to_base64(claim.queue) + '.'
         + web::to_base64(handle.name) + '.' + web::to_base64(handle.worker);
}

queue_claim read_claim(field_reader& fields) {
  const auto text = fields.text("claim");
  std::istringstream in{text};
  queue_claim out;
  char dot = 0;
  in >> out.handle.lease.value >> dot >> out.handle.token.value >> dot >> out.handle.deadline_ms
    >> dot;
  for (auto* part : {&out.queue, &out.handle.name, &out.handle.worker}) {
    std::getline(in, *part, '.');
    *part = web::from_base64(*part);
  }
  if (to_opaque_text(out) != text)
    fields.fail("The field 'claim' must be the string that /v1/claim has returned.");
  return out;
}

work_options read_retry_policy(field_reader& fields) {
  work_options out;
  out.attempts_max = static_cast<std::uint32_t>(
    fields.number("attempts", out.attempts_max, 1, std::numeric_limits<std::int32_t>::max()));
  out.first_pause = fields.duration("first_backoff_ms", out.first_pause);
  out.longest_pause = fields.duration("longest_backoff_ms", out.longest_pause);
  out.failed_retention = fields.duration("keep_failed_ms", out.failed_retention);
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

web::response claim_reply(const result<bool>& still_exists) {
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

web::response enqueue_request(const client& store, field_reader& fields) {
  using limits = std::numeric_limits<std::int32_t>;
  queue target{store, fields.bytes("queue")};
  const auto name = fields.bytes("name");
  const auto value = fields.bytes("value", "");
  job_options options;
  options.priority = static_cast<std::int32_t>(
    fields.number("priority", 0, limits::min(), limits::max()));
  options.delay = fields.duration("delay_ms");
  options.timeout = fields.duration("timeout_ms");
  if (const auto at = fields.duration("at_ms", {}, 2 * duration_ms_max); at.count() != 0)
    options.run_at = std::chrono::system_clock::time_point{at};
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  const auto added = target.add(name, value, options);
  return added ? json_response({{"added", *added}}) : error_reply(added.error());
}

web::response claim_request(const client& store, field_reader& fields,
                            const std::function<bool()>& is_awaited) {
  const auto name = fields.bytes("queue");
  claim_options options;
  options.worker = fields.text("worker", "http");
  options.ttl = std::chrono::milliseconds{
    fields.number("ttl_ms", options.ttl.count(), 1'000, day_ms)};
  options.wait = fields.duration("wait_ms", {}, claim_wait_ms_max);
  options.crashes_max = static_cast<std::uint32_t>(
    fields.number("crashes", options.crashes_max, 1, std::numeric_limits<std::int32_t>::max()));
  options.keep_waiting = is_awaited;
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  const auto claimed = queue{store, name}.claim(options);
  if (!claimed)
    return error_reply(claimed.error());
  if (!*claimed)
    return json_response({{"job", nullptr}});
  const auto& content = (*claimed)->content;
  json out;
  put_encoded(out, "name", content.name);
  put_encoded(out, "value", content.value);
  out["attempt"] = content.attempt;
  out["token"] = content.token.value;
  out["timeout_ms"] = content.timeout.count();
  out["claim"] = to_opaque_text({name, (*claimed)->handle});
  return json_response({{"job", std::move(out)}});
}

web::response update_claim_request(const client& store, const std::string& path,
                                   field_reader& fields) {
  const auto claim = read_claim(fields);
  const auto options = read_retry_policy(fields);
  result<std::string> outcome = std::string{};
  if (path == "/v1/complete") {
    outcome = fields.bytes("result", "");
  } else if (path == "/v1/fail") {
    const auto code = fields.flag("permanent") ? errc::job_rejected : errc::invalid_argument;
    outcome = make_error(code, fields.bytes("error"));
  }
  if (outcome && outcome->size() > std::size_t{1} << 20)
    return error_reply(make_error(errc::value_too_large, "A job's result is limited to 1 MiB."));
  if (const auto valid = fields.finish(); !valid)
    return error_reply(valid.error());
  queue target{store, claim.queue};
  return claim_reply(path == "/v1/heartbeat"
                       ? target.heartbeat(claim.handle, options)
                       : target.complete(claim.handle, std::move(outcome), options));
}

} // namespace

web::response handle_queue_request(const client& store, const std::string& path,
                                   const std::string& body,
                                   const std::function<bool()>& is_awaited) {
  field_reader fields{body};
  if (path == "/v1/enqueue")
    return enqueue_request(store, fields);
  if (path == "/v1/claim")
    return claim_request(store, fields, is_awaited);
  if (path == "/v1/heartbeat" || path == "/v1/complete" || path == "/v1/fail")
    return update_claim_request(store, path, fields);
  return {404,
          "application/json",
          error_json(404, "The paths are /v1/enqueue, /v1/claim, /v1/heartbeat, /v1/complete and "
                          "/v1/fail."),
          {}};
}

} // namespace quorate::service
