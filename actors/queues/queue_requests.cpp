#include "actors/queues/queue_requests.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/trace_context.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/queues/records.hpp"

#include <algorithm>

namespace quorate::api {

result<void> check_queue_name(const std::string& queue) {
  if (queue.empty() || queue.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "A queue name must have 1 to 255 bytes.");
  return {};
}

result<void> check_job_name(const std::string& queue, const std::string& name) {
  if (name.empty() || name.size() > limits::job_name_bytes_max)
    return make_error(errc::invalid_argument, "A job name must have 1 to 255 bytes.");
  return check_queue_name(queue);
}

result<void> check_new_job(const std::string& queue, const std::string& name,
                           const std::string& value) {
  if (auto valid = check_job_name(queue, name.size() <= limits::name_bytes_max ? name : ""); !valid)
    return valid;
  if (value.size() > limits::job_bytes_max)
    return make_error(errc::value_too_large, "A job's value is limited to 1 MiB.");
  return {};
}

kv::key_range key_range_of(job_state state, const queues::queue_keys& keys) {
  return state == job_state::waiting   ? keys.jobs_and_schedules_range()
         : state == job_state::running ? keys.claims_range()
         : state == job_state::done    ? keys.done_jobs_range()
                                       : keys.failed_jobs_range();
}

std::uint64_t clamp_job_duration_ms(std::chrono::milliseconds duration) {
  return duration.count() <= 0
           ? 0
           : std::min(static_cast<std::uint64_t>(duration.count()), limits::job_duration_ms_max);
}

kv::retry_policy retry_policy_of(const work_options& options) {
  const auto retention_ms = clamp_job_duration_ms(options.failed_retention);
  return {options.attempts_max, options.crashes_max, clamp_job_duration_ms(options.first_pause),
          clamp_job_duration_ms(options.longest_pause),
          retention_ms + (retention_ms == queues::unchosen_failed_retention_ms ? 1 : 0)};
}

job to_public(kv::assigned_job assigned, std::string_view traceparent,
              const queues::queue_keys& keys) {
  job out;
  out.value = assigned.value.view();
  out.traceparent = parse_traceparent(traceparent);
  out.tracestate = base::tracestate_in(traceparent);
  out.attempt = assigned.failed_attempts + 1;
  out.token = fencing_token{assigned.claim.claim_token.value};
  out.still_claimed = was_created_at(keys.claim_key(assigned.claim.name),
                                     assigned.claim.claim_token);
  out.name = std::move(assigned.claim.name);
  out.timeout = std::chrono::milliseconds{
    std::min(assigned.timeout_ms, limits::job_duration_ms_max)};
  return out;
}

std::uint32_t long_poll_wait_ms(std::chrono::milliseconds deadline) {
  return static_cast<std::uint32_t>(
    std::min<std::uint64_t>(limits::poll_wait_ms_max, clamp_job_duration_ms(deadline) / 2));
}

result<void> read_pages(const client& store, kv::range_query query,
                        const client_side::page_visitor& visit) {
  const auto read = [&store](const kv::range_request& page) {
    return request_and_wait<kv::range_reply>(store, kv::store_request{page});
  };
  return client_side::for_each_page(read, std::move(query), visit);
}

result<std::vector<std::optional<key_value>>> read_keys(client& store,
                                                        const std::vector<std::string>& keys) {
  constexpr std::size_t steps_max = 128;
  std::vector<std::optional<key_value>> out;
  for (std::size_t first = 0; first < keys.size(); first += steps_max) {
    txn read;
    for (auto i = first; i < std::min(first + steps_max, keys.size()); ++i)
      read.then.emplace_back(range_request{only(keys[i])});
    auto found = store.run(read);
    if (!found)
      return found.error();
    for (auto& step : found->steps) {
      auto& entries = std::get<range_result>(step).entries;
      out.push_back(entries.empty() ? std::nullopt : std::optional{std::move(entries.front())});
    }
  }
  return out;
}

result<kv::txn_result> extract_txn_result(client_side::client_reply reply) {
  auto written = sharding::to_change_result(extract_store_reply(std::move(reply)));
  return written ? result<kv::txn_result>{std::move(written->results)} : written.error();
}

result<kv::txn_read_reply> read_and_wait(const client& store, kv::txn reads) {
  return request_and_wait<kv::txn_read_reply>(
    store, kv::store_request{kv::txn_read_request{std::move(reads)}});
}

result<kv::txn_result> write_and_wait(const client& store, kv::txn transaction) {
  return call_and_wait<kv::txn_result>([&](const auto& done) {
    client::state::handle_of(store).submit(
      kv::change{std::move(transaction)},
      [done](client_side::client_reply reply) { done(extract_txn_result(std::move(reply))); });
  });
}

} // namespace quorate::api
