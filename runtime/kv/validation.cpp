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

// -- their parts ----------------------------------------------------------------------------------

result<void> too_large(errc code, std::string_view what, std::size_t size, std::size_t max) {
  std::string message = "The ";
  message += what;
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

result<void> check_level(consistency level) {
  if (level != consistency::linearizable && level != consistency::local)
    return make_error(errc::invalid_argument, "Unknown consistency level.");
  return {};
}

result<void> check_numbers(std::uint64_t sequence, std::uint64_t ack_below) {
  if (sequence == 0)
    return make_error(errc::invalid_argument, "The writes of a session are numbered from 1.");
  if (ack_below > sequence)
    return make_error(errc::invalid_argument,
                      "A write can't acknowledge an answer that it still waits for itself.");
  return {};
}

// -- the alternatives of `write` and `request` ----------------------------------------------------

result<void> check(const put& x, const sizes& most) {
  if (auto value = check_value(x.value.view(), most); !value)
    return value;
  auto key = check_key(x.key, most);
  return key ? check_precondition(x.pre) : key;
}

result<void> check(const erase& x, const sizes& most) {
  auto key = check_key(x.key, most);
  return key ? check_precondition(x.pre) : key;
}

result<void> check(const open_session_request&, const sizes&) {
  return {};
}

result<void> check(const write_request& x, const sizes& most, command* read = nullptr) {
  auto content = read_write_request(x);
  if (!content)
    return content.error();
  auto fits = check_numbers(content->sequence, content->ack_below);
  if (fits)
    fits = check_write(content->content, most);
  if (read != nullptr)
    read->content = std::move(*content);
  return fits;
}

result<void> check(const read_request& x, const sizes& most) {
  auto level = check_level(x.level);
  return level ? check_key(x.key, most) : level;
}

// -- the alternatives of `change` and `store_request` ---------------------------------------------

result<void> check(const txn& x) {
  return check_txn(x);
}

result<void> check(const compaction& x) {
  if (!x.to)
    return make_error(errc::invalid_argument, "A compaction needs a revision.");
  return {};
}

result<void> check(const history_limit&) {
  return {};
}

result<void> check(const lease_grant& x) {
  if (!x.lease)
    return make_error(errc::invalid_argument, "A lease needs an id.");
  if (x.ttl_ms > limits::lease_ttl_ms_max)
    return make_error(errc::invalid_argument, "A lease's TTL is limited to "
                                                + std::to_string(limits::lease_ttl_ms_max / 1'000)
                                                + " seconds.");
  return {};
}

result<void> check(const lease_revocation&) {
  return {};
}

/// As a transaction that only reads it.
result<void> check_query(const range_query& what) {
  txn all;
  all.blocks.push_back({{}, {what}, {}});
  return check_txn(all);
}

result<void> check(const range_request& x) {
  auto level = check_level(x.level);
  return level ? check_query(x.what) : level;
}

result<void> check(const txn_read_request& x) {
  if (auto level = check_level(x.level); !level)
    return level;
  if (writes(x.what))
    return make_error(errc::invalid_argument, "A transaction that writes is a change.");
  return check_txn(x.what);
}

result<void> check(const change_request& x, command* read = nullptr) {
  if (auto fits = check_request_size(x.command.size()); !fits)
    return fits;
  auto content = read_change_request(x);
  if (!content)
    return content.error();
  auto fits = check_numbers(content->sequence, content->ack_below);
  if (fits)
    fits = check_change(content->content);
  if (read != nullptr)
    read->content = std::move(*content);
  return fits;
}

result<void> check(const keep_alive_request& x) {
  if (x.leases.size() > limits::leases_per_keep_alive_max)
    return make_error(errc::invalid_argument, "The keep-alive request names too many leases.");
  return {};
}

result<void> check(const lease_request&) {
  return {};
}

result<void> check(const store_status_request& x) {
  return check_level(x.level);
}

result<void> check(const image_request& x) {
  if (!x.id)
    return make_error(errc::invalid_argument, "An image has an id.");
  return {};
}

result<void> check(const procedure_request& x) {
  auto numbers = check_numbers(x.sequence, x.ack_below);
  return numbers ? check_invocation(x.content) : numbers;
}

result<void> check(const auth::session_change& x) {
  auto numbers = check_numbers(x.sequence, x.ack_below);
  return numbers ? check_rights_change(x.content) : numbers;
}

result<void> check(const poll_request& x) {
  const auto invalid = [](const char* rule) { return make_error(errc::invalid_argument, rule); };
  if (x.queue.empty() || std::max(x.queue.size(), x.worker.size()) > limits::name_bytes_max)
    return invalid("Queue and worker names must have 1 to 255 bytes.");
  if (!x.lease || x.free_slots > limits::job_concurrency_max
      || x.results.size() > limits::jobs_per_batch_max)
    return invalid("A poll needs a lease, at most 10,000 free slots and at most 1,000 results.");
  const auto& policy = x.policy;
  if (policy.attempts_max == 0 || policy.crashes_max == 0
      || std::max({policy.first_backoff_ms, policy.longest_backoff_ms, policy.failed_retention_ms})
           > limits::job_duration_ms_max)
    return invalid("A retry policy needs limits of at least 1, and times of at most 100 years.");
  for (const auto& each : x.results) {
    if (each.claim.name.empty() || each.claim.name.size() > limits::job_name_bytes_max)
      return invalid("A result names no valid job.");
    if (each.text.size() > limits::job_bytes_max)
      return too_large(errc::value_too_large, "result", each.text.size(), limits::job_bytes_max);
  }
  return {};
}

result<void> check(const queue_list_request&) {
  return {};
}

result<void> check(const auth::question& x) {
  if (x.name.size() > limits::key_bytes_max)
    return too_large(errc::key_too_large, "name", x.name.size(), limits::key_bytes_max);
  return check_level(x.level);
}

} // namespace

result<void> check_key(std::string_view key, const sizes& most) {
  if (key.empty())
    return make_error(errc::key_empty);
  if (key.size() > most.key)
    return too_large(errc::key_too_large, "key", key.size(), most.key);
  return {};
}

result<void> check_value(std::string_view value, const sizes& most) {
  if (value.size() > most.value)
    return too_large(errc::value_too_large, "value", value.size(), most.value);
  return {};
}

result<void> check_request_size(std::size_t bytes) {
  if (bytes > limits::request_bytes_max && !mutated(mutant::oversized_entry_appended))
    return too_large(errc::value_too_large, "transaction", bytes, limits::request_bytes_max);
  return {};
}

result<void> check_write(const write& what, const sizes& most) {
  return std::visit([&](const auto& content) { return check(content, most); }, what);
}

result<void> check_request(const request& what, const sizes& most, command* read) {
  if (const auto* write = std::get_if<write_request>(&what))
    return check(*write, most, read);
  return std::visit([&](const auto& content) { return check(content, most); }, what);
}

result<void> check_change(const change& what) {
  return std::visit([](const auto& content) { return check(content); }, what);
}

result<void> check_invocation(const invocation& what) {
  if (what.input.size() > limits::value_bytes_max)
    return too_large(errc::value_too_large, "input", what.input.size(), limits::value_bytes_max);
  if (!base::is_procedure_name(what.name))
    return make_error(errc::invalid_argument, "A procedure has " + base::procedure_name_rule());
  return {};
}

result<void> check_rights_change(const auth::change& what) {
  using auth::verb;
  const auto bad = [](const std::string& why) { return make_error(errc::invalid_argument, why); };
  const auto is = what.what;
  const bool has_user = (is >= verb::add_user && is <= verb::revoke_role) || is == verb::keep_token;
  const bool has_role = is >= verb::grant_role && is <= verb::revoke_keys;
  if ((has_user && what.user.empty()) || (has_role && what.role.empty())
      || std::max({what.user.size(), what.role.size(), what.hash.size()}) > limits::name_bytes_max)
    return bad("User and role names must have 1 to " + std::to_string(limits::name_bytes_max)
               + " bytes.");
  const auto& keys = what.permission.keys;
  if (std::max(keys.from.size(), keys.to.size()) > limits::permission_key_bytes_max)
    return too_large(errc::key_too_large, "key of a permission",
                     std::max(keys.from.size(), keys.to.size()), limits::permission_key_bytes_max);
  if (is_empty(keys))
    return bad("The end of a permission's range must come after its first key.");
  if (what.ttl_ms > limits::token_ttl_ms_max || (is == verb::keep_token && what.hash.empty()))
    return bad("A token needs a hash, and a TTL of at most 30 days.");
  return {};
}

consistency level_of(const store_request& what) noexcept {
  if (const auto* range = std::get_if<range_request>(&what))
    return range->level;
  if (const auto* read = std::get_if<txn_read_request>(&what))
    return read->level;
  if (const auto* asked = std::get_if<auth::question>(&what))
    return asked->level;
  const auto* status = std::get_if<store_status_request>(&what);
  return status != nullptr ? status->level : consistency::linearizable;
}

result<void> check_request(const store_request& what, command* read) {
  if (const auto* change = std::get_if<change_request>(&what))
    return check(*change, read);
  return std::visit([](const auto& content) { return check(content); }, what);
}

} // namespace quorate::kv
