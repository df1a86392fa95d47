// Helpers for the methods of `queue`: validation, conversions and blocking requests.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/queue.hpp"
#include "actors/client/replies.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/queues/keys.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

result<void> check_queue_name(const std::string& queue);
/// Validates the names and the value of a new job or schedule.
result<void> check_new_job(const std::string& queue, const std::string& name,
                           const std::string& value);
/// Validates the name of an existing job. The length limit is higher than for new jobs, because
/// schedules generate longer names.
result<void> check_job_name(const std::string& queue, const std::string& name);

/// Validates a new job, and returns the conditional block that adds it. `position` orders the
/// jobs of one transaction.
result<kv::txn_block> make_enqueue_block(const std::string& queue, const std::string& name,
                                         const std::string& value, const job_options& options,
                                         std::size_t position);

/// Returns the keys of the jobs in a state. The range of the waiting jobs includes the schedules.
kv::key_range key_range_of(job_state state, const queues::queue_keys& keys);

/// Converts a duration to milliseconds, clamped to the range from zero to a century.
std::uint64_t clamp_job_duration_ms(std::chrono::milliseconds duration);
kv::retry_policy retry_policy_of(const work_options& options);
/// Converts an assigned job to the public type. Leaves `is_wanted` unset.
job to_public(kv::assigned_job assigned, std::string_view traceparent,
              const queues::queue_keys& keys);
/// Returns how long the leader may delay its reply to a long poll: half of the client's request
/// timeout `deadline`, up to a fixed limit.
std::uint32_t long_poll_wait_ms(std::chrono::milliseconds deadline);

/// Sends one request and waits for its reply.
template <class Reply>
result<Reply> request_and_wait(const client& store, client_side::client_request request) {
  return call_and_wait<Reply>([&](const auto& done) {
    client::state::handle_of(store).submit(
      std::move(request),
      [done](client_side::client_reply answer) { done(extract_reply<Reply>(std::move(answer))); });
  });
}

/// Runs `client_side::for_each_page` with linearizable reads.
result<void> read_pages(const client& store, kv::range_query query,
                        const client_side::page_visitor& visit);

/// Reads keys, each 128 of them at one revision. An absent key yields `nullopt`.
result<std::vector<std::optional<key_value>>> read_keys(client& store,
                                                        const std::vector<std::string>& keys);

/// Returns the results of a transaction's blocks, or its error.
result<kv::txn_result> extract_txn_result(client_side::client_reply reply);

/// Runs a transaction, and returns the results of its blocks.
result<kv::txn_result> write_and_wait(const client& store, kv::txn transaction);
/// Runs a transaction that only reads, at one revision.
result<kv::txn_read_reply> read_and_wait(const client& store, kv::txn reads);

} // namespace quorate::api
