#include "runtime/kv/validation.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/procedure_names.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <string>
#include <variant>

namespace quorate::kv {

namespace {

// -- common checks --------------------------------------------------------------------------------

result<void> too_large_error(errc code, std::string_view subject, std::size_t size,
                             std::size_t max) {
  std::string message = "The ";
  message += subject;
  message += " has " + std::to_string(size) + " bytes; at most " + std::to_string(max)
             + " are allowed.";
  return make_error(code, message);
}

result<void> check_precondition(const precondition& pre) {
  switch (pre.kind) {
  case condition::none:
  case condition::absent:
  case condition::matches:
    return {};
  }
  return make_error(errc::invalid_argument, "Unknown kind of precondition.");
}

result<void> check_consistency_level(consistency level) {
  if (level != consistency::linearizable && level != consistency::local)
    return make_error(errc::invalid_argument, "Unknown consistency level.");
  return {};
}

result<void> check_sequence_numbers(std::uint64_t sequence, std::uint64_t ack_below) {
  if (sequence == 0)
    return make_error(errc::invalid_argument, "The writes of a session are numbered from 1.");
  if (ack_below > sequence)
    return make_error(errc::invalid_argument,
                      "A write can't acknowledge an answer that it still waits for itself.");
  return {};
}

// -- the alternatives of `write` and `request` ----------------------------------------------------

result<void> check_fields(const put& x) {
  if (auto value = check_value(x.value.view()); !value)
    return value;
  auto key = check_key(x.key);
  return key ? check_precondition(x.pre) : key;
}

result<void> check_fields(const erase& x) {
  auto key = check_key(x.key);
  return key ? check_precondition(x.pre) : key;
}

result<void> check_fields(const open_session_request&) {
  return {};
}

result<void> check_fields(const write_request& x, command* decoded = nullptr) {
  auto content = read_write_request(x);
  if (!content)
    return content.error();
  auto fits = check_sequence_numbers(content->sequence, content->ack_below);
  if (fits)
    fits = check_write(content->content);
  if (decoded != nullptr)
    decoded->content = std::move(*content);
  return fits;
}

result<void> check_fields(const read_request& x) {
  auto level = check_consistency_level(x.level);
  return level ? check_key(x.key) : level;
}

// -- the alternatives of `change` and `store_request` ---------------------------------------------

result<void> check_fields(const txn& x) {
  return check_txn(x);
}

result<void> check_fields(const compaction& x) {
  if (!x.up_to_revision)
    return make_error(errc::invalid_argument, "A compaction needs a revision.");
  return {};
}

result<void> check_fields(const history_limit&) {
  return {};
}

result<void> check_fields(const lease_grant& x) {
  if (!x.lease)
    return make_error(errc::invalid_argument, "A lease needs an id.");
  if (x.ttl_ms > limits::lease_ttl_ms_max)
    return make_error(errc::invalid_argument, "A lease's TTL is limited to "
                                                + std::to_string(limits::lease_ttl_ms_max / 1'000)
                                                + " seconds.");
  return {};
}

result<void> check_fields(const lease_revocation&) {
  return {};
}

/// Validates the query by wrapping it in a read-only transaction.
result<void> check_query(const range_query& query) {
  txn all;
  all.blocks.push_back({{}, {query}, {}});
  return check_txn(all);
}

result<void> check_fields(const range_request& x) {
  auto level = check_consistency_level(x.level);
  return level ? check_query(x.query) : level;
}

result<void> check_fields(const txn_read_request& input) {
  if (auto level = check_consistency_level(input.level); !level)
    return level;
  if (has_writes(input.transaction))
    return make_error(errc::invalid_argument, "A transaction that writes is a change.");
  return check_txn(input.transaction);
}

result<void> check_fields(const change_request& x, command* decoded = nullptr) {
  if (auto fits = check_request_size(x.command.size()); !fits)
    return fits;
  auto content = read_change_request(x);
  if (!content)
    return content.error();
  auto fits = check_sequence_numbers(content->sequence, content->ack_below);
  if (fits)
    fits = check_change(content->content);
  if (decoded != nullptr)
    decoded->content = std::move(*content);
  return fits;
}

result<void> check_fields(const keep_alive_request& x) {
  if (x.leases.size() > limits::leases_per_keep_alive_max)
    return make_error(errc::invalid_argument, "The keep-alive request names too many leases.");
  return {};
}

result<void> check_fields(const lease_request&) {
  return {};
}

result<void> check_fields(const store_status_request& x) {
  return check_consistency_level(x.level);
}

result<void> check_fields(const image_request& x) {
  if (!x.id)
    return make_error(errc::invalid_argument, "An image has an id.");
  return {};
}

result<void> check_fields(const procedure_request& x) {
  auto numbers = check_sequence_numbers(x.sequence, x.ack_below);
  return numbers ? check_procedure_invocation(x.content) : numbers;
}

result<void> check_fields(const auth::session_change& x) {
  auto numbers = check_sequence_numbers(x.sequence, x.ack_below);
  return numbers ? check_auth_change(x.content) : numbers;
}

result<void> check_fields(const poll_request& input) {
  const auto invalid = [](const char* rule) { return make_error(errc::invalid_argument, rule); };
  if (input.queue.empty()
      || std::max(input.queue.size(), input.worker.size()) > limits::name_bytes_max)
    return invalid("Queue and worker names must have 1 to 255 bytes.");
  if (!input.lease || input.free_slots > limits::job_concurrency_max
      || input.results.size() > limits::jobs_per_batch_max)
    return invalid("A poll needs a lease, at most 10,000 free slots and at most 1,000 results.");
  const auto& policy = input.policy;
  if (policy.attempts_max == 0 || policy.crashes_max == 0
      || std::max({policy.first_backoff_ms, policy.longest_backoff_ms, policy.failed_retention_ms})
           > limits::job_duration_ms_max)
    return invalid("A retry policy needs limits of at least 1, and times of at most 100 years.");
  for (const auto& each : input.results) {
    if (each.claim.name.empty() || each.claim.name.size() > limits::job_name_bytes_max)
      return invalid("A result names no valid job.");
    if (each.output_or_error.size() > limits::job_bytes_max)
      return too_large_error(errc::value_too_large, "result", each.output_or_error.size(),
                             limits::job_bytes_max);
  }
  return {};
}

result<void> check_fields(const queue_list_request&) {
  return {};
}

result<void> check_fields(const auth::question& x) {
  if (x.name.size() > limits::key_bytes_max)
    return too_large_error(errc::key_too_large, "name", x.name.size(), limits::key_bytes_max);
  return check_consistency_level(x.level);
}

} // namespace

result<void> check_key(std::string_view key) {
  if (key.empty())
    return make_error(errc::key_empty);
  if (key.size() > limits::key_bytes_max)
    return too_large_error(errc::key_too_large, "key", key.size(), limits::key_bytes_max);
  return {};
}

result<void> check_value(std::string_view value) {
  if (value.size() > limits::value_bytes_max)
    return too_large_error(errc::value_too_large, "value", value.size(), limits::value_bytes_max);
  return {};
}

result<void> check_request_size(std::size_t bytes) {
  if (bytes > limits::request_bytes_max && !mutated(mutant::oversized_entry_appended))
    return too_large_error(errc::value_too_large, "transaction", bytes, limits::request_bytes_max);
  return {};
}

result<void> check_write(const write& input) {
  return std::visit([](const auto& content) { return check_fields(content); }, input);
}

result<void> check_request(const request& input, command* decoded) {
  if (const auto* as_write = std::get_if<write_request>(&input))
    return check_fields(*as_write, decoded);
  return std::visit([](const auto& content) { return check_fields(content); }, input);
}

result<void> check_change(const change& input) {
  return std::visit([](const auto& content) { return check_fields(content); }, input);
}

result<void> check_procedure_invocation(const procedure_invocation& input) {
  if (input.input.size() > limits::value_bytes_max)
    return too_large_error(errc::value_too_large, "input", input.input.size(),
                           limits::value_bytes_max);
  if (!base::is_procedure_name(input.name))
    return make_error(errc::invalid_argument, "A procedure has " + base::procedure_name_rule());
  return {};
}

result<void> check_auth_change(const auth::change& input) {
  using auth::operation;
  const auto bad = [](const std::string& why) { return make_error(errc::invalid_argument, why); };
  const auto kind = input.op;
  const bool has_user = (kind >= operation::add_user && kind <= operation::revoke_role)
                        || kind == operation::store_token;
  const bool has_role = kind >= operation::grant_role && kind <= operation::revoke_keys;
  if ((has_user && input.user.empty()) || (has_role && input.role.empty())
      || std::max({input.user.size(), input.role.size(), input.hash.size()})
           > limits::name_bytes_max)
    return bad("User and role names must have 1 to " + std::to_string(limits::name_bytes_max)
               + " bytes.");
  const auto& keys = input.permission.keys;
  if (std::max(keys.from.size(), keys.to.size()) > limits::permission_key_bytes_max)
    return too_large_error(errc::key_too_large, "key of a permission",
                           std::max(keys.from.size(), keys.to.size()),
                           limits::permission_key_bytes_max);
  if (is_empty(keys))
    return bad("The end of a permission's range must come after its first key.");
  if (input.ttl_ms > limits::token_ttl_ms_max
      || (kind == operation::store_token && input.hash.empty()))
    return bad("A token needs a hash, and a TTL of at most 30 days.");
  return {};
}

raft::read_witness* witness_in(store_request& input) noexcept {
  if (auto* range = std::get_if<range_request>(&input))
    return &range->witness;
  auto* transaction = std::get_if<txn_read_request>(&input);
  return transaction != nullptr ? &transaction->witness : nullptr;
}

consistency consistency_of(const store_request& input) noexcept {
  if (const auto* range = std::get_if<range_request>(&input))
    return range->level;
  if (const auto* decoded = std::get_if<txn_read_request>(&input))
    return decoded->level;
  if (const auto* asked = std::get_if<auth::question>(&input))
    return asked->level;
  const auto* status = std::get_if<store_status_request>(&input);
  return status != nullptr ? status->level : consistency::linearizable;
}

result<void> check_request(const store_request& input, command* decoded) {
  if (const auto* as_change = std::get_if<change_request>(&input))
    return check_fields(*as_change, decoded);
  return std::visit([](const auto& content) { return check_fields(content); }, input);
}

} // namespace quorate::kv
