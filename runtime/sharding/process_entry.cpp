#include "runtime/sharding/process_entry.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/keep_alive_scheduler.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/lease_ids.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

namespace {

using client_side::renewals_per_ttl;

/// How often to check whether another process has released the name.
constexpr std::uint64_t name_poll_interval_ms = 200;

} // namespace

process_entry::process_entry(process_entry_options options, base::random rng)
  : options_(std::move(options)),
    rng_(rng) {
  // nop
}

void process_entry::announce(std::optional<std::string> value) {
  needs_entry_write_ = needs_entry_write_ || value != announced_value_;
  announced_value_ = std::move(value);
}

void process_entry::leave() {
  is_leaving_ = true;
  abandon_lease();
}

void process_entry::abandon_lease() {
  if (lease_)
    leases_to_revoke_.push_back(lease_);
  lease_ = {};
  lease_expiry_ms_ = 0;
  is_registered_ = false;
  entry_create_revision_ = {};
}

// -- requests -------------------------------------------------------------------------------------

std::optional<request> process_entry::next_request(std::uint64_t now_ms) {
  if (lease_ && now_ms >= lease_expiry_ms_)
    abandon_lease();
  if (request_in_flight_ != request_kind::none || !backoff_.may_send(now_ms))
    return std::nullopt;
  if (!leases_to_revoke_.empty()) {
    request_lease_ = leases_to_revoke_.back();
    return start_request(request_kind::revoke, kv::change{kv::lease_revocation{request_lease_}},
                         now_ms, never);
  }
  if (is_leaving_)
    return std::nullopt;
  if (!lease_) {
    request_lease_ = kv::random_lease_id(rng_.next());
    return start_request(request_kind::grant,
                         kv::change{kv::lease_grant{request_lease_, options_.ttl_ms}}, now_ms,
                         now_ms + options_.ttl_ms);
  }
  request_lease_ = lease_;
  if (now_ms >= next_renewal_ms_)
    return start_request(request_kind::keep_alive,
                         kv::store_request{kv::keep_alive_request{{lease_}}}, now_ms,
                         lease_expiry_ms_);
  if (is_name_taken_ || (is_registered_ && is_entry_check_due_ && !needs_entry_write_)) {
    is_entry_check_due_ = false;
    kv::range_request look;
    look.query.keys = kv::single_key(entry_key());
    return start_request(request_kind::check_entry, kv::store_request{std::move(look)}, now_ms,
                         now_ms + request_timeout_ms());
  }
  if (!is_registered_ || needs_entry_write_) {
    needs_entry_write_ = false;
    return start_request(request_kind::register_name, kv::change{registration_txn()}, now_ms,
                         now_ms + request_timeout_ms());
  }
  return std::nullopt;
}

std::string process_entry::entry_key() const {
  return options_.host_key.empty() ? key_of_process(options_.name) : options_.host_key;
}

/// Returns a timeout short enough that a request can't delay the next renewal for long.
std::uint64_t process_entry::request_timeout_ms() const {
  return std::max<std::uint64_t>(options_.ttl_ms / renewals_per_ttl, 1);
}

request process_entry::start_request(request_kind kind,
                                     std::variant<kv::change, kv::store_request> content,
                                     std::uint64_t now_ms, std::uint64_t until_ms) {
  request_in_flight_ = kind;
  request_sent_ms_ = now_ms;
  return {std::move(content), until_ms};
}

/// Returns a transaction that registers the process's name if its key is absent, has no lease, or
/// has this process's lease. It also restores a key that this process created and another client
/// has overwritten.
kv::txn process_entry::registration_txn() const {
  using namespace txns;
  const auto key = entry_key();
  std::vector<kv::txn_step> steps{put(key, announced_value_.value_or(""), lease_)};
  if (options_.host_key.empty())
    steps.push_back(put(key_of_announcement(options_.name),
                        std::string{announced_value_ ? "yes" : not_announced_value}, lease_));
  steps.emplace_back(keys_only_query(kv::single_key(key)));
  std::vector<kv::txn_block> cases{{{lease_equals(key, {})}, steps, {}},
                                   {{lease_equals(key, lease_)}, steps, {}}};
  if (entry_create_revision_)
    cases.push_back({{create_revision_equals(key, entry_create_revision_)}, steps, {}});
  return first_match_txn(std::move(cases));
}

// -- replies --------------------------------------------------------------------------------------

void process_entry::on_reply(store_response reply, std::uint64_t now_ms) {
  switch (std::exchange(request_in_flight_, request_kind::none)) {
  case request_kind::none:
    return;
  case request_kind::grant:
    return on_grant(std::move(reply), now_ms);
  case request_kind::keep_alive:
    return on_keep_alive(reply, now_ms);
  case request_kind::register_name:
    return on_registration(std::move(reply), now_ms);
  case request_kind::check_entry:
    return on_entry_checked(reply, now_ms);
  case request_kind::revoke:
    return on_revocation(std::move(reply), now_ms);
  }
}

/// Returns the lease's expiry, counted from when the request was sent, so that it expires here
/// before it does in the cluster.
std::uint64_t process_entry::lease_expiry_for_ttl(std::uint64_t ttl_ms) const {
  return mutated(mutant::lease_believed_for_ever) ? never : request_sent_ms_ + ttl_ms;
}

void process_entry::on_grant(store_response reply, std::uint64_t now_ms) {
  const auto done = to_change_result(std::move(reply));
  if (!done) {
    if (done.error().code == errc::outcome_unknown)
      leases_to_revoke_.push_back(request_lease_); // The lease may have been granted.
    return backoff_.record_failure(now_ms, done.error());
  }
  backoff_.record_success();
  lease_ = request_lease_;
  lease_expiry_ms_ = lease_expiry_for_ttl(done->ttl_ms);
  next_renewal_ms_ = request_sent_ms_ + done->ttl_ms / renewals_per_ttl;
  if (is_leaving_)
    abandon_lease();
}

void process_entry::on_keep_alive(const store_response& response, std::uint64_t now_ms) {
  const auto* reply = reply_in<kv::lease_reply>(response);
  if (reply == nullptr || reply->leases.empty())
    return backoff_.record_failure(now_ms);
  backoff_.record_success();
  if (lease_ != request_lease_)
    return;
  const auto ttl_ms = reply->leases.front().ttl_ms;
  if (ttl_ms == 0)
    return abandon_lease();
  lease_expiry_ms_ = lease_expiry_for_ttl(ttl_ms);
  next_renewal_ms_ = request_sent_ms_ + ttl_ms / renewals_per_ttl;
  is_entry_check_due_ = ++renewal_count_ % renewals_per_ttl == 0;
}

void process_entry::on_registration(store_response reply, std::uint64_t now_ms) {
  const auto done = to_change_result(std::move(reply));
  if (!done) {
    needs_entry_write_ = true;
    return backoff_.record_failure(now_ms, done.error());
  }
  const auto& blocks = done->results.blocks;
  const bool is_own = std::any_of(blocks.begin(), blocks.end(),
                                  [](const kv::block_result& x) { return x.succeeded; });
  is_registered_ = is_own && lease_ == request_lease_;
  is_name_taken_ = !is_own;
  may_replace_predecessor_ = may_replace_predecessor_ && !is_own;
  entry_create_revision_ = {};
  if (is_registered_)
    if (const auto* entry = std::get_if<kv::range_result>(&blocks.back().steps.back());
        entry != nullptr && !entry->records.empty())
      entry_create_revision_ = entry->records.front().create_revision;
  backoff_.record_success();
}

void process_entry::on_entry_checked(const store_response& reply, std::uint64_t now_ms) {
  const auto* found = reply_in<kv::range_reply>(reply);
  if (found == nullptr) // A failed check must not delay the next renewal.
    return is_name_taken_ ? backoff_.record_failure(now_ms) : void();
  backoff_.record_success();
  const auto& records = found->range.records;
  if (!is_name_taken_) { // This was the periodic check: rewrite the entry if it was altered.
    needs_entry_write_ = needs_entry_write_ || records.empty() || records.front().lease != lease_
                         || records.front().value.view() != announced_value_.value_or("");
    return;
  }
  is_name_taken_ = !records.empty() && records.front().lease;
  if (is_name_taken_ && std::exchange(may_replace_predecessor_, false)
      && records.front().value.view() == announced_value_) {
    leases_to_revoke_.push_back(records.front().lease);
    is_name_taken_ = false;
  }
  if (is_name_taken_)
    backoff_.delay_next_request(now_ms, name_poll_interval_ms);
}

void process_entry::on_revocation(store_response reply, std::uint64_t now_ms) {
  const auto done = to_change_result(std::move(reply));
  if (!done && done.error().code != errc::lease_unknown)
    return backoff_.record_failure(now_ms, done.error());
  backoff_.record_success();
  leases_to_revoke_.erase(
    std::remove(leases_to_revoke_.begin(), leases_to_revoke_.end(), request_lease_),
    leases_to_revoke_.end());
}

std::uint64_t process_entry::due_ms() const {
  if (request_in_flight_ != request_kind::none)
    return lease_ ? lease_expiry_ms_ : never; // Detect expiry even while a request is in flight.
  if (is_leaving_ && leases_to_revoke_.empty())
    return never;
  const bool waits = !leases_to_revoke_.empty() || !lease_ || !is_registered_ || needs_entry_write_
                     || is_entry_check_due_;
  const auto next_ms = waits ? backoff_.not_before_ms()
                             : std::max(next_renewal_ms_, backoff_.not_before_ms());
  return lease_ ? std::min(next_ms, lease_expiry_ms_) : next_ms;
}

} // namespace quorate::sharding
