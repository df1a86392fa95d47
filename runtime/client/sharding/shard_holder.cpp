#include "runtime/client/sharding/shard_holder.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Until a shard is wanted again whose callback has failed.
constexpr std::uint64_t rest_ms = 10'000;
/// A process that drains says so with the first shards that it gives back. Only if its callbacks
/// take longer, it says so before, and gets no more.
constexpr std::uint64_t drains_quietly_ms = 10;

} // namespace

shard_holder::shard_holder(shard_options how, std::string process)
  : how_(std::move(how)),
    keys_(how_.name),
    process_(std::move(process)) {
  // nop
}

kv::key_range shard_holder::assigned_keys() const {
  return kv::prefixed(keys_.assigned(process_));
}

// -- what it knows --------------------------------------------------------------------------------

void shard_holder::on_lease(lease_id lease, name_state name, std::uint64_t now_ms) {
  name_ = name;
  if (lease == lease_)
    return;
  lease_ = lease;
  joined_ = {};
  is_heir_ = others_know_ = may_be_member_ = has_diverged_ = false;
  reports_.rewrite_all();
  for (auto& [number, x] : shards_) {
    x.token = {};
    x.is_unclear = x.returns = false;
  }
  review_all(now_ms);
}

/// What was assigned as of `at`. Shards are looked at behind all of it: one that is taken away and
/// given back in between stays.
void shard_holder::on_assigned(const std::vector<client_side::range_copy::change>& news,
                               revision at, std::uint64_t now_ms) {
  std::set<std::uint32_t> changed;
  for (const auto& each : news) {
    const auto key = keys_.parse(each.key);
    if (!key || key->kind != shard_key_kind::assigned || key->number >= how_.count)
      continue;
    shards_[key->number].learn(each.now.has_value(), at);
    changed.insert(key->number);
  }
  for (const auto number : changed)
    review(number, shards_.at(number), now_ms);
}

void shard_holder::set_reachable(const std::string& owner, bool is_reachable) {
  reports_.set(keys_.unreachable(process_, owner),
               is_reachable ? std::nullopt : std::optional{std::string{}});
}

bool shard_holder::wants(const shard& x) const {
  return x.assigned && joined_ && !drains_ && !x.rests && !x.returns && how_.weight > 0;
}

/// What follows for a shard from what is known of it.
void shard_holder::review(std::uint32_t number, shard& x, std::uint64_t now_ms) {
  const bool has_ended = x.user == user_state::idle && x.token == x.begun;
  const bool wanted = wants(x) && !(x.token && has_ended); // Each token begins once.
  if (x.user == user_state::idle && x.token && wanted)
    call(number, x, true, now_ms);
  else if (x.user == user_state::has && (x.token != x.begun || !wanted))
    call(number, x, false, now_ms);
  const bool is_free_of_user = x.user == user_state::idle || x.hangs
                               || mutated(mutant::shard_free_before_its_end);
  const bool claims = wanted && !x.token && x.user == user_state::idle;
  const bool releases = !wanted && lease_ && (x.token || x.is_unclear) && is_free_of_user;
  if (claims)
    to_claim_.insert(number);
  else
    to_claim_.erase(number);
  if (releases)
    to_release_.insert(number);
  else
    to_release_.erase(number);
}

void shard_holder::review_all(std::uint64_t now_ms) {
  for (auto& [number, x] : shards_)
    review(number, x, now_ms);
}

// -- its user -------------------------------------------------------------------------------------

void shard_holder::call(std::uint32_t number, shard& x, bool begins, std::uint64_t now_ms) {
  x.user = begins ? user_state::begins : user_state::ends;
  if (begins)
    x.begun = x.token;
  x.hangs = false;
  x.hangs_ms = now_ms + how_.patience_ms;
  callbacks_.emplace(x.hangs_ms, number);
  const auto reason = begins               ? stop_reason::none
                      : x.token != x.begun ? stop_reason::shard_lost
                      : drains_            ? stop_reason::shutdown
                                           : stop_reason::rebalance;
  calls_.push_back({number, x.begun, begins, reason});
}

std::vector<shard_call> shard_holder::take_calls() {
  return std::exchange(calls_, {});
}

void shard_holder::returned(std::uint32_t number, bool failed, std::uint64_t now_ms) {
  const auto found = shards_.find(number);
  if (found == shards_.end())
    return;
  auto& x = found->second;
  callbacks_.erase({x.hangs_ms, number});
  if (failed && !x.hangs)
    on_failure(number, x, now_ms);
  else if (x.user == user_state::begins && !x.hangs)
    breaker_.succeeded();
  x.hangs = false;
  x.user = x.user == user_state::begins && !failed ? user_state::has : user_state::idle;
  review(number, x, now_ms);
}

/// The shard's callback has thrown or timed out.
void shard_holder::on_failure(std::uint32_t number, shard& failed, std::uint64_t now_ms) {
  if (!std::exchange(failed.rests, true))
    rests_.emplace(now_ms + rest_ms, number);
  if (failed.user == user_state::begins)
    breaker_.failed(number, now_ms);
  if (drains_ && (failed.hangs || failed.user == user_state::ends))
    has_failed_hand_off_ = true;
}

void shard_holder::report_quota() {
  if (!breaker_.is_open())
    return reports_.set(keys_.quota(process_), std::nullopt);
  std::size_t running = 0;
  std::size_t starting = 0;
  for (const auto& [number, each] : shards_) {
    running += each.user == user_state::has ? 1 : 0;
    starting += each.user == user_state::begins && !each.hangs ? 1 : 0;
  }
  reports_.set(keys_.quota(process_), std::to_string(breaker_.quota(running, starting)));
}

/// Gives up shards whose callbacks take too long, and wants those again that have rested.
void shard_holder::look_at_clock(std::uint64_t now_ms) {
  breaker_.tick(now_ms);
  if (now_ms >= says_ms_)
    says_ms_ = 0;
  while (!callbacks_.empty() && callbacks_.begin()->first <= now_ms) {
    const auto number = callbacks_.begin()->second;
    callbacks_.erase(callbacks_.begin());
    auto& x = shards_.at(number);
    x.hangs = true;
    on_failure(number, x, now_ms);
    review(number, x, now_ms);
  }
  while (!rests_.empty() && rests_.begin()->first <= now_ms) {
    const auto number = rests_.begin()->second;
    rests_.erase(rests_.begin());
    auto& x = shards_.at(number);
    const bool hangs = x.user == user_state::begins || x.user == user_state::ends;
    if (hangs || x.token || x.is_unclear)
      rests_.emplace(now_ms + rest_ms, number);
    else
      x.rests = false;
    review(number, x, now_ms);
  }
}

void shard_holder::drain(std::uint64_t now_ms) {
  if (!std::exchange(drains_, true))
    says_ms_ = now_ms + drains_quietly_ms;
  review_all(now_ms);
}

bool shard_holder::has_nothing() const {
  return std::all_of(shards_.begin(), shards_.end(), [](const auto& x) {
    return x.second.user == user_state::idle && !x.second.token && !x.second.is_unclear;
  });
}

bool shard_holder::is_drained() const {
  return drains_ && !joined_ && !may_be_member_ && under_way_ == step::none && has_nothing();
}

std::vector<std::uint32_t> shard_holder::hanging() const {
  std::vector<std::uint32_t> out;
  out.reserve(rests_.size());
  for (const auto& [until_ms, number] : rests_)
    out.push_back(number);
  std::sort(out.begin(), out.end());
  return out;
}

} // namespace quorate::sharding
