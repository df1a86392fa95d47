#include "service/queues/queue_api.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/json_text.hpp"
#include "service/json.hpp"
#include "service/json_api/field_reader.hpp"
#include "service/queues/queue_openapi.hpp"

#include <quorate/queue.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <sstream>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::milliseconds job_duration_max = std::chrono::hours{100 * 366 * 24};
/// The maximum time that a request waits for a job. Proxies may close requests that stay idle for
/// longer.
constexpr std::chrono::milliseconds long_poll_wait_max = std::chrono::minutes{1};
/// The time limit for all writes of a batch together.
constexpr std::chrono::seconds job_batch_timeout{60};
constexpr std::int64_t job_batch_size_max = 1'000;
constexpr std::size_t new_job_name_bytes_max = 255;
constexpr std::size_t job_payload_bytes_max = std::size_t{1} << 20;

struct queue_request {
  queue_api& api;
  const json_call_ptr& call;
  client store; ///< With the caller's permissions.
  field_reader fields;
};

/// The JSON text of a response with status 200, or the error. A handler that responds later returns
/// an empty text.
using queue_response = result<std::string>;

// -- claims ---------------------------------------------------------------------------------------

/// Identifies a worker's claim on a job. The worker sends all of this back with each request, so
/// any node can handle the request.
struct queue_claim {
  std::string queue;
  claim_handle handle;
};

std::string encode_claim(const queue_claim& claim) {
  const auto& handle = claim.handle;
  return std::to_string(handle.lease.value) + '.' + std::to_string(handle.token.value) + '.'
         + std::to_string(handle.deadline_ms) + '.' + base::to_base64(claim.queue) + '.'
         + base::to_base64(handle.name) + '.' + base::to_base64(handle.worker);
}

queue_claim read_claim(field_reader& fields) {
  const auto text = fields.read_text("claim");
  std::istringstream in{text};
  queue_claim out;
  char dot = 0;
  in >> out.handle.lease.value >> dot >> out.handle.token.value >> dot >> out.handle.deadline_ms
    >> dot;
  for (auto* part : {&out.queue, &out.handle.name, &out.handle.worker}) {
    std::getline(in, *part, '.');
    *part = base::from_base64(*part);
  }
  if (encode_claim(out) != text)
    fields.fail("claim", "must be the string that /v1/claim has returned");
  return out;
}

error lost_claim_error() {
  return make_error(errc::precondition_failed,
                    "The claim no longer exists: the job was cancelled, has timed out or is "
                    "already recorded, or the claim has expired.");
}

// -- fields of requests ---------------------------------------------------------------------------

std::chrono::milliseconds read_job_duration(field_reader& fields, const std::string& name,
                                            std::chrono::milliseconds fallback = {}) {
  return fields.read_duration(name, fallback, {}, job_duration_max);
}

std::uint32_t read_retry_limit(field_reader& fields, const std::string& name,
                               std::uint32_t fallback) {
  return static_cast<std::uint32_t>(
    fields.read_integer(name, fallback, 1, std::numeric_limits<std::int32_t>::max()));
}

work_options read_retry_policy(field_reader& fields) {
  work_options out;
  out.attempts_max = read_retry_limit(fields, "attempts", out.attempts_max);
  out.first_pause = read_job_duration(fields, "first_backoff_ms", out.first_pause);
  out.longest_pause = read_job_duration(fields, "longest_backoff_ms", out.longest_pause);
  out.failed_retention = read_job_duration(fields, "keep_failed_ms", out.failed_retention);
  return out;
}

std::string read_job_payload(field_reader& fields, const std::string& name) {
  auto out = fields.read_payload(name, "");
  if (out.size() > job_payload_bytes_max)
    fields.fail(name, "has " + std::to_string(out.size()) + " bytes, and the limit is 1 MiB",
                errc::value_too_large);
  return out;
}

new_job read_new_job(field_reader& fields) {
  using priorities = std::numeric_limits<std::int32_t>;
  new_job out;
  out.name = fields.read_name("name");
  if (out.name.empty() || out.name.size() > new_job_name_bytes_max)
    fields.fail("name", "must have 1 to 255 bytes");
  out.value = read_job_payload(fields, "value");
  out.options.priority = static_cast<std::int32_t>(
    fields.read_integer("priority", 0, priorities::min(), priorities::max()));
  out.options.delay = read_job_duration(fields, "delay_ms");
  out.options.timeout = read_job_duration(fields, "timeout_ms");
  const auto at = fields.read_duration("at_ms", {}, {}, 2 * job_duration_max);
  // As seconds, these are the years 2001 to 2286. As milliseconds, they are all in 1970.
  if (at.count() >= 1'000'000'000 && at.count() < 10'000'000'000)
    fields.fail("at_ms", "seems to be in seconds; multiply it by 1000");
  if (at.count() != 0)
    out.options.run_at = std::chrono::system_clock::time_point{at};
  return out;
}

result<std::string> read_attempt_outcome(field_reader& fields, const std::string& path) {
  if (path == "/v1/refuse")
    return refuse(fields.read_payload("reason"));
  if (path == "/v1/complete")
    return read_job_payload(fields, "result");
  const auto code = fields.read_bool("permanent") ? errc::job_rejected : errc::invalid_argument;
  return make_error(code, fields.read_payload("error"));
}

/// Calls `read` for each element of the field `jobs`, or else for the request itself. Returns
/// whether the request is a batch.
bool read_one_or_batch(field_reader& fields, const std::function<void(field_reader&)>& read) {
  const bool is_batch = fields.has("jobs");
  if (is_batch)
    fields.read_objects("jobs", job_batch_size_max, read);
  else
    read(fields);
  return is_batch;
}

queue queue_for_batch(const client& store, const std::string& name) {
  call_limits limits;
  limits.until = std::chrono::steady_clock::now() + job_batch_timeout;
  return {store.with_limits(std::move(limits)), name};
}

// -- responses ------------------------------------------------------------------------------------

/// Serializes a job. With `parse_json`, a value or a result that is JSON text appears as that text
/// instead of as a string. The text isn't converted, so its numbers stay exact.
std::string job_json_text(json job, bool parse_json) {
  const std::string name = job.contains("result") ? "result" : "value";
  if (!parse_json || job.value(name + "_encoding", "") != "utf-8"
      || !base::check_json_text(job[name].get_ref<const std::string&>()))
    return written(job);
  const auto member = ",\"" + name + "\":" + job[name].get_ref<const std::string&>();
  job.erase(name);
  job[name + "_encoding"] = "json";
  auto out = written(job);
  return out.insert(out.size() - 1, member);
}

std::string batch_json_text(const std::vector<std::string>& elements) {
  std::string out = R"({"jobs":[)";
  for (const auto& element : elements)
    out.append(&element == &elements.front() ? "" : ",").append(element);
  return out + "]}";
}

std::string single_job_json_text(const std::string& job) {
  return R"({"job":)" + job + '}';
}

json claimed_job_object(const std::string& queue_name, const claimed_job& claimed) {
  json out;
  set_bytes_field(out, "name", claimed.content.name);
  set_bytes_field(out, "value", claimed.content.value);
  out["attempt"] = claimed.content.attempt;
  out["token"] = claimed.content.token.value;
  out["timeout_ms"] = claimed.content.timeout.count();
  if (!claimed.content.traceparent.empty())
    out["traceparent"] = claimed.content.traceparent;
  if (!claimed.content.tracestate.empty())
    out["tracestate"] = claimed.content.tracestate;
  out["claim"] = encode_claim({queue_name, claimed.handle});
  return out;
}

// -- long polls -----------------------------------------------------------------------------------

result<std::shared_ptr<long_poll>> start_long_poll(const queue_request& request) {
  auto poll = request.api.polls->start();
  if (poll == nullptr)
    return make_error(errc::overloaded, "Too many requests wait for jobs at this node.");
  request.call->exchange()->on_disconnect([weak = std::weak_ptr{poll}] {
    if (const auto open = weak.lock())
      open->cancel();
  });
  return poll;
}

struct job_status_wait {
  queue target;
  std::string name;
  std::chrono::steady_clock::time_point until;
  bool parse_json = false;
  std::shared_ptr<long_poll> poll{};
  std::chrono::milliseconds last_pause{};
};

/// Responds if the job has ended or the wait is over. Otherwise checks again later. Blocks.
void check_job_status(queue_api& api, const json_call_ptr& call, job_status_wait wait) {
  constexpr base::backoff backoff{10, 1'000};
  const auto found = wait.target.find(wait.name);
  if (!found || !*found)
    return call->respond_with(found ? queue_response{single_job_json_text("null")} : found.error());
  const auto state = (*found)->state;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
    wait.until - std::chrono::steady_clock::now());
  if (state == job_state::done || state == job_state::failed || left.count() <= 0
      || wait.poll->is_cancelled()) {
    auto job = job_object(**found);
    job["state"] = job_state_name(state);
    return call->respond_with(single_job_json_text(job_json_text(std::move(job), wait.parse_json)));
  }
  wait.last_pause = backoff.next_delay(wait.last_pause);
  api.timer.run_after(std::min(left, wait.last_pause), [&api, call, wait] {
    api.router.run_blocking(call, [&api, call, wait] { check_job_status(api, call, wait); });
  });
}

// -- requests of producers ------------------------------------------------------------------------

queue_response handle_enqueue(queue_request& request) {
  auto target = queue_for_batch(request.store, request.fields.read_name("queue"));
  std::vector<new_job> jobs;
  const bool is_batch = read_one_or_batch(request.fields, [&](field_reader& fields) {
    auto& options = jobs.emplace_back(read_new_job(fields)).options;
    options.traceparent = request.call->traceparent();
    options.tracestate = request.call->tracestate();
  });
  if (const auto valid = request.fields.finish(); !valid)
    return valid.error();
  const auto added = target.add_batch(jobs);
  if (!added)
    return added.error();
  std::vector<std::string> elements;
  for (const bool is_added : *added)
    elements.push_back(written({{"added", is_added}}));
  return is_batch ? batch_json_text(elements) : elements.front();
}

queue_response handle_job_status(queue_request& request) {
  auto& fields = request.fields;
  job_status_wait wait{queue{request.store, fields.read_name("queue")}, fields.read_name("name"),
                       std::chrono::steady_clock::now()
                         + fields.read_duration("wait_ms", {}, {}, long_poll_wait_max),
                       fields.read_bool("parse_json")};
  const auto valid = fields.finish();
  const auto poll = valid ? start_long_poll(request) : valid.error();
  if (!poll)
    return poll.error();
  wait.poll = *poll;
  check_job_status(request.api, request.call, std::move(wait));
  return std::string{};
}

queue_response handle_cancel(queue_request& request) {
  queue target{request.store, request.fields.read_name("queue")};
  const auto name = request.fields.read_name("name");
  if (const auto valid = request.fields.finish(); !valid)
    return valid.error();
  const auto cancelled = target.cancel(name);
  return cancelled ? queue_response{written({{"cancelled", *cancelled}})} : cancelled.error();
}

// -- requests of workers --------------------------------------------------------------------------

queue_response handle_claim(queue_request& request) {
  auto& fields = request.fields;
  const auto name = fields.read_name("queue");
  claim_options options;
  options.worker = fields.read_text("worker", "http");
  options.ttl = fields.read_duration("ttl_ms", options.ttl, std::chrono::seconds{1},
                                     std::chrono::hours{24});
  options.wait = fields.read_duration("wait_ms", {}, {}, long_poll_wait_max);
  options.crashes_max = read_retry_limit(fields, "crashes", options.crashes_max);
  options.timeout_policy = read_retry_policy(fields);
  const bool is_batch = fields.has("max_jobs");
  const auto count_max = fields.read_integer("max_jobs", 1, 1, job_batch_size_max);
  const bool parse_json = fields.read_bool("parse_json");
  const auto valid = fields.finish();
  const auto poll = valid ? start_long_poll(request) : valid.error();
  if (!poll)
    return poll.error();
  auto respond = [call = request.call, open = *poll, name, is_batch,
                  parse_json](const result<std::vector<claimed_job>>& claimed) {
    if (!claimed)
      return call->respond_with(claimed.error());
    std::vector<std::string> jobs;
    for (const auto& each : *claimed)
      jobs.push_back(job_json_text(claimed_job_object(name, each), parse_json));
    call->respond_with(is_batch ? batch_json_text(jobs)
                                : single_job_json_text(jobs.empty() ? "null" : jobs.front()));
  };
  // Writing the jobs as JSON would delay the node's thread, which delivers them.
  auto post = [exchange = request.call->exchange(),
               respond](result<std::vector<claimed_job>> claimed) {
    exchange->post([respond, jobs = std::move(claimed)] { respond(jobs); });
  };
  (*poll)->on_cancel(queue{request.store, name}.claim_batch(static_cast<std::size_t>(count_max),
                                                            options, std::move(post)));
  return std::string{};
}

queue_response handle_heartbeat(queue_request& request) {
  const auto claim = read_claim(request.fields);
  const auto options = read_retry_policy(request.fields);
  if (const auto valid = request.fields.finish(); !valid)
    return valid.error();
  const auto state = queue{request.store, claim.queue}.renew(claim.handle, options);
  if (!state || *state == claim_state::lost)
    return state ? lost_claim_error() : state.error();
  return written(*state == claim_state::cancelled ? json{{"cancelled", true}} : json::object());
}

/// Records the outcomes, and returns for each the body or the error of a single request.
std::vector<result<json>> record_outcomes(queue target, std::vector<claim_outcome> outcomes,
                                          work_options options) {
  std::vector<std::optional<std::string>> completed_names;
  completed_names.reserve(outcomes.size());
  for (const auto& each : outcomes)
    completed_names.push_back(each.outcome ? std::optional{each.claim.name} : std::nullopt);
  bool has_dropped_results = false;
  options.on_problem = [&](const error& problem) {
    has_dropped_results = has_dropped_results || problem.code == errc::memory_full;
  };
  const auto recorded = target.complete_batch(std::move(outcomes), options);
  std::vector<result<json>> out;
  for (std::size_t i = 0; i < recorded.size(); ++i) {
    if (!recorded[i] || !*recorded[i]) {
      out.emplace_back(recorded[i] ? lost_claim_error() : recorded[i].error());
      continue;
    }
    auto body = json::object();
    // The problem doesn't identify its job, so ask which results the store still has.
    if (has_dropped_results && completed_names[i])
      if (const auto job = target.find(*completed_names[i]);
          !job || !*job || (*job)->is_result_dropped)
        body["is_result_dropped"] = true;
    out.emplace_back(std::move(body));
  }
  return out;
}

queue_response handle_outcomes(queue_request& request) {
  std::string queue_name;
  std::vector<claim_outcome> outcomes;
  std::set<std::string> seen_claims;
  const bool is_batch = read_one_or_batch(request.fields, [&](field_reader& fields) {
    auto claim = read_claim(fields);
    if (!outcomes.empty() && claim.queue != queue_name)
      fields.fail("claim", "belongs to another queue than the first claim");
    if (!seen_claims.insert(encode_claim(claim)).second)
      fields.fail("claim", "repeats an earlier claim of the batch");
    queue_name = std::move(claim.queue);
    outcomes.push_back(
      {std::move(claim.handle), read_attempt_outcome(fields, request.call->request().path)});
  });
  auto options = read_retry_policy(request.fields);
  if (const auto valid = request.fields.finish(); !valid)
    return valid.error();
  const auto recorded = record_outcomes(queue_for_batch(request.store, queue_name),
                                        std::move(outcomes), std::move(options));
  if (!is_batch)
    return recorded.front() ? queue_response{written(*recorded.front())} : recorded.front().error();
  const auto is_refused = [](const auto& x) { return !x && http_status_of(x.error()) != 409; };
  if (!recorded.empty() && std::all_of(recorded.begin(), recorded.end(), is_refused))
    return recorded.front().error();
  std::vector<std::string> elements;
  for (const auto& each : recorded) {
    json element{{"status", each ? 200 : http_status_of(each.error())}};
    element.update(each ? *each : json{{"error", error_object(each.error())}});
    elements.push_back(written(element));
  }
  return batch_json_text(elements);
}

constexpr std::pair<std::string_view, queue_response (*)(queue_request&)> queue_routes[] = {
  {"/v1/enqueue", handle_enqueue},     {"/v1/job", handle_job_status},
  {"/v1/cancel", handle_cancel},       {"/v1/claim", handle_claim},
  {"/v1/heartbeat", handle_heartbeat}, {"/v1/complete", handle_outcomes},
  {"/v1/fail", handle_outcomes},       {"/v1/refuse", handle_outcomes}};

} // namespace

void add_queue_routes(queue_api& api) {
  std::string paths;
  for (const auto& [path, handler] : queue_routes) {
    paths.append(paths.empty() ? "" : ", ").append(path);
    auto route = json_route::at(std::string{path});
    route.runs = handler == handle_claim ? json_route::execution::parsing
                                         : json_route::execution::blocking;
    route.handle = [&api, handle = handler](const json_call_ptr& call) {
      queue_request request{api, call, api.store.on_behalf_of(call->user),
                            field_reader{call->request().body}};
      if (auto response = handle(request); !response || !response->empty())
        call->respond_with(std::move(response));
    };
    api.router.add(std::move(route));
  }
  api.router.add(json_route::openapi(queue_openapi_document()));
  json_route unknown;
  unknown.accepts = json_route::method::any;
  unknown.handle = [paths](const json_call_ptr& call) {
    call->respond(protocol_error_response(404, "The paths are " + paths + '.'));
  };
  api.router.add(std::move(unknown));
}

} // namespace quorate::service
