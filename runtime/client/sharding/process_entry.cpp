#include "runtime/client/sharding/process_entry.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/renewals.hpp"
#include "runtime/client/sharding/keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/lease_ids.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

namespace {

using client_side::renewals_per_ttl;

/// Between two looks at a name that another process has.
constexpr std::uint64_t look_pause_ms = 200;

} // namespace

process_entry::process_entry(entry_options how, base::random rng)
  : how_(std::move(how)),
    rng_(rng) {
  // nop
}

void process_entry::announce(std::optional<std::string> value) {
  has_new_value_ = has_new_value_ || value != value_;
  value_ = std::move(value);
}

void process_entry::leave() {
  leaves_ = true;
  lose_lease();
}

void process_entry::lose_lease() {
  if (lease_)
    old_leases_.push_back(lease_);
  lease_ = {};
  until_ms_ = 0;
  is_registered_ = false;
  created_ = {};
}

// -- requests -------------------------------------------------------------------------------------

std::optional<request> process_entry::next_request(std::uint64_t now_ms) {
  if (lease_ && now_ms >= until_ms_)
    lose_lease();
  if (under_way_ != step::none || !pace_.allows(now_ms))
    return std::nullopt;
  if (!old_leases_.empty()) {
    asked_ = old_leases_.back();
    return ask(step::revoke, kv::change{kv::lease_revocation{asked_}}, now_ms, never);
  }
  if (leaves_)
    return std::nullopt;
  if (!lease_) {
    asked_ = kv::random_lease_id(rng_.next());
    return ask(step::grant, kv::change{kv::lease_grant{asked_, how_.ttl_ms}}, now_ms,
               now_ms + how_.ttl_ms);
  }
  asked_ = lease_;
  if (now_ms >= renew_ms_)
    return ask(step::keep_alive, kv::store_request{kv::keep_alive_request{{lease_}}}, now_ms,
               until_ms_);
  if (waits_for_name_ || (is_registered_ && is_check_due_ && !has_new_value_)) {
    is_check_due_ = false;
    kv::range_request look;
    look.what.keys = kv::only(key_of_process(how_.name));
    return ask(step::look, kv::store_request{std::move(look)}, now_ms, now_ms + at_most_ms());
  }
  if (!is_registered_ || has_new_value_) {
    has_new_value_ = false;
    return ask(step::name, kv::change{naming()}, now_ms, now_ms + at_most_ms());
  }
  return std::nullopt;
}

/// For requests that must not hold up the next renewal.
std::uint64_t process_entry::at_most_ms() const {
  return std::max<std::uint64_t>(how_.ttl_ms / renewals_per_ttl, 1);
}

request process_entry::ask(step what, std::variant<kv::change, kv::store_request> content,
                           std::uint64_t now_ms, std::uint64_t until_ms) {
  under_way_ = what;
  asked_ms_ = now_ms;
  return {std::move(content), until_ms};
}

/// Takes the name if no process holds it: the key is absent, or attached to no lease. Rewrites the
/// entry if this process has created it, whatever another client has made of it since.
kv::txn process_entry::naming() const {
  using namespace txns;
  const auto key = key_of_process(how_.name);
  const std::vector<kv::txn_step> steps{
    put(key, value_.value_or(""), lease_),
    put(key_of_announcement(how_.name), std::string{value_ ? "yes" : announced_no}, lease_),
    read_keys(kv::only(key))};
  std::vector<kv::txn_block> cases{{{attached_to(key, {})}, steps, {}},
                                   {{attached_to(key, lease_)}, steps, {}}};
  if (created_)
    cases.push_back({{created_at(key, created_)}, steps, {}});
  return first_match(std::move(cases));
}

// -- answers --------------------------------------------------------------------------------------

void process_entry::answered(answer what, std::uint64_t now_ms) {
  switch (std::exchange(under_way_, step::none)) {
  case step::none:
    return;
  case step::grant:
    return on_grant(std::move(what), now_ms);
  case step::keep_alive:
    return on_keep_alive(what, now_ms);
  case step::name:
    return on_naming(std::move(what), now_ms);
  case step::look:
    return on_look(what, now_ms);
  case step::revoke:
    return on_revocation(std::move(what), now_ms);
  }
}

/// Of a lease that was answered for. It counts from the question, so it ends here first.
std::uint64_t process_entry::end_of(std::uint64_t ttl_ms) const {
  return mutated(mutant::lease_believed_for_ever) ? never : asked_ms_ + ttl_ms;
}

void process_entry::on_grant(answer what, std::uint64_t now_ms) {
  const auto done = change_in(std::move(what));
  if (!done) {
    if (done.error().code == errc::outcome_unknown)
      old_leases_.push_back(asked_); // Perhaps it was granted.
    return pace_.failed(now_ms, done.error());
  }
  pace_.succeeded();
  lease_ = asked_;
  until_ms_ = end_of(done->ttl_ms);
  renew_ms_ = asked_ms_ + done->ttl_ms / renewals_per_ttl;
  if (leaves_)
    lose_lease();
}

void process_entry::on_keep_alive(const answer& what, std::uint64_t now_ms) {
  const auto* reply = what ? std::get_if<kv::lease_reply>(&*what) : nullptr;
  if (reply == nullptr || reply->leases.empty())
    return pace_.failed(now_ms);
  pace_.succeeded();
  if (lease_ != asked_)
    return;
  const auto ttl_ms = reply->leases.front().ttl_ms;
  if (ttl_ms == 0)
    return lose_lease();
  until_ms_ = end_of(ttl_ms);
  renew_ms_ = asked_ms_ + ttl_ms / renewals_per_ttl;
  is_check_due_ = ++renewals_ % renewals_per_ttl == 0;
}

void process_entry::on_naming(answer what, std::uint64_t now_ms) {
  const auto done = change_in(std::move(what));
  if (!done) {
    has_new_value_ = true;
    return pace_.failed(now_ms, done.error());
  }
  const auto& blocks = done->done.blocks;
  const bool is_own = std::any_of(blocks.begin(), blocks.end(),
                                  [](const kv::block_done& x) { return x.succeeded; });
  is_registered_ = is_own && lease_ == asked_;
  waits_for_name_ = !is_own;
  created_ = {};
  if (is_registered_)
    if (const auto* entry = std::get_if<kv::range_result>(&blocks.back().steps.back());
        entry != nullptr && !entry->records.empty())
      created_ = entry->records.front().created;
  pace_.succeeded();
}

void process_entry::on_look(const answer& what, std::uint64_t now_ms) {
  const auto* found = what ? std::get_if<kv::range_reply>(&*what) : nullptr;
  if (found == nullptr) // A failed check must not delay the next renewal.
    return waits_for_name_ ? pace_.failed(now_ms) : void();
  pace_.succeeded();
  const auto& records = found->found.records;
  if (!waits_for_name_) { // The check after a renewal: a damaged entry is written again.
    has_new_value_ = has_new_value_ || records.empty() || records.front().lease != lease_
                     || records.front().value.view() != value_.value_or("");
    return;
  }
  waits_for_name_ = !records.empty() && records.front().lease;
  if (waits_for_name_)
    pace_.pause(now_ms, look_pause_ms);
}

void process_entry::on_revocation(answer what, std::uint64_t now_ms) {
  const auto done = change_in(std::move(what));
  if (!done && done.error().code != errc::lease_unknown)
    return pace_.failed(now_ms, done.error());
  pace_.succeeded();
  old_leases_.erase(std::remove(old_leases_.begin(), old_leases_.end(), asked_), old_leases_.end());
}

std::uint64_t process_entry::due_ms() const {
  if (under_way_ != step::none)
    return lease_ ? until_ms_ : never; // Whatever is asked, its end has to be noticed.
  if (leaves_ && old_leases_.empty())
    return never;
  const bool waits = !old_leases_.empty() || !lease_ || !is_registered_ || has_new_value_
                     || is_check_due_;
  const auto next_ms = waits ? pace_.not_before_ms() : std::max(renew_ms_, pace_.not_before_ms());
  return lease_ ? std::min(next_ms, until_ms_) : next_ms;
}

} // namespace quorate::sharding
