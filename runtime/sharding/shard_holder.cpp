#include "runtime/sharding/shard_holder.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Shards that one transaction takes or gives back: each has up to six comparisons and steps.
constexpr std::size_t exchanged_at_once_max = 100;
/// Until a shard is wanted again whose callback has failed.
constexpr std::uint64_t rest_ms = 10'000;
/// A process that drains says so with the first shards that it gives back. Only if its callbacks
/// take longer, it says so before, and gets no more.
constexpr std::uint64_t drains_quietly_ms = 10;
/// Until it is tried again to take a shard that another process still holds.
constexpr std::uint64_t occupied_pause_ms = 50;

const kv::record* found_by(const kv::step_done& x) {
  const auto* range = std::get_if<kv::range_result>(&x);
  return range != nullptr && !range->records.empty() ? &range->records.front() : nullptr;
}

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
  is_heir_ = others_know_ = may_be_member_ = false;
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
  calls_.push_back({number, x.begun, begins, !begins && x.token != x.begun});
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
  x.hangs = false;
  x.user = x.user == user_state::begins && !failed ? user_state::has : user_state::idle;
  if (failed && !std::exchange(x.rests, true))
    rests_.emplace(now_ms + rest_ms, number);
  review(number, x, now_ms);
}

/// Gives up shards whose callbacks take too long, and wants those again that have rested.
void shard_holder::look_at_clock(std::uint64_t now_ms) {
  if (now_ms >= says_ms_)
    says_ms_ = 0;
  while (!callbacks_.empty() && callbacks_.begin()->first <= now_ms) {
    const auto number = callbacks_.begin()->second;
    callbacks_.erase(callbacks_.begin());
    auto& x = shards_.at(number);
    x.hangs = true;
    if (!std::exchange(x.rests, true))
      rests_.emplace(now_ms + rest_ms, number);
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

// -- requests -------------------------------------------------------------------------------------

std::optional<request> shard_holder::next_request(std::uint64_t now_ms) {
  look_at_clock(now_ms);
  const bool may_ask = pace_.allows(now_ms) && under_way_ == step::none;
  if (!may_ask || !lease_ || refusal_.code != errc::none)
    return std::nullopt;
  if (!joined_ && drains_)
    return may_be_member_ ? std::optional{ask(step::leave, writes().leave())} : std::nullopt;
  if (!joined_ && name_ != name_state::own) {
    const bool waits = name_ == name_state::taken && !is_heir_;
    return waits ? std::optional{ask(step::wait, writes().wait_for_name())} : std::nullopt;
  }
  if (!joined_)
    return ask(step::join, writes().join(how_.count, {how_.weight, how_.address, how_.value}));
  if (drains_ && !others_know_ && to_release_.empty())
    return says_ms_ == 0 || has_nothing() ? std::optional{ask(
             step::drain, in_one_block(writes().drain(joined_, {0, how_.address, how_.value})))}
                                          : std::nullopt;
  if (!to_claim_.empty() || !to_release_.empty())
    return ask(step::exchange, exchange());
  if (drains_ && !stays_ && has_nothing())
    return ask(step::leave, writes().leave());
  return std::nullopt;
}

request shard_holder::ask(step what, kv::txn content) {
  under_way_ = what;
  asked_by_ = lease_;
  return {kv::change{std::move(content)}, never};
}

std::uint64_t shard_holder::due_ms() const {
  auto out = std::min(callbacks_.empty() ? never : callbacks_.begin()->first,
                      rests_.empty() ? never : rests_.begin()->first);
  if (under_way_ == step::none && pace_.not_before_ms() != 0)
    out = std::min(out, pace_.not_before_ms());
  if (says_ms_ != 0)
    out = std::min(out, says_ms_);
  return out;
}

member_writes shard_holder::writes() const {
  return {keys_, process_, lease_};
}

/// Gives back first: that is what others wait for.
kv::txn shard_holder::exchange() {
  const auto take = [](const std::set<std::uint32_t>& from, std::size_t at_most) {
    const auto count = std::min(from.size(), at_most);
    return std::vector<std::uint32_t>{from.begin(),
                                      std::next(from.begin(), static_cast<std::ptrdiff_t>(count))};
  };
  released_ = take(to_release_, exchanged_at_once_max);
  claimed_ = take(to_claim_, exchanged_at_once_max - released_.size());
  kv::txn out;
  out.blocks.resize(1);
  const auto add = [&out](kv::txn_block block) {
    out.blocks.front().then.emplace_back(
      kv::block_step{static_cast<std::uint32_t>(out.blocks.size())});
    out.blocks.push_back(std::move(block));
  };
  for (const auto number : released_) {
    auto& x = shards_.at(number);
    x.returns = true;
    add(writes().release(number, x.token));
  }
  for (const auto number : claimed_)
    add(writes().claim(number));
  says_so_ = drains_ && !others_know_;
  if (says_so_)
    add(writes().drain(joined_, {0, how_.address, how_.value}));
  return out;
}

// -- answers --------------------------------------------------------------------------------------

void shard_holder::answered(answer what, std::uint64_t now_ms) {
  const auto asked = std::exchange(under_way_, step::none);
  const auto done = change_in(std::move(what));
  if (done)
    pace_.succeeded();
  else
    pace_.failed(now_ms, done.error());
  const bool is_current = asked_by_ == lease_;
  may_be_member_ = may_be_member_ || asked == step::join;
  if (asked == step::exchange && is_current && !done)
    for (const auto number : claimed_)
      shards_.at(number).is_unclear = true;
  if (asked == step::exchange && is_current && done)
    on_exchanged(*done, now_ms);
  if (!done || !is_current)
    return review_all(now_ms);
  if (asked == step::wait)
    is_heir_ = true;
  if (asked == step::join)
    on_joined(*done);
  if (asked == step::drain || (asked == step::exchange && says_so_))
    others_know_ = true;
  if (asked == step::leave) {
    joined_ = {};
    may_be_member_ = false;
  }
  if (asked == step::join)
    review_all(now_ms);
}

void shard_holder::on_joined(const kv::change_result& done) {
  const auto& last = done.done.blocks.back();
  const auto* found = last.steps.empty() ? nullptr : found_by(last.steps.back());
  if (last.succeeded && found != nullptr) {
    joined_ = found->created;
    return;
  }
  may_be_member_ = false;
  const auto count = found != nullptr ? std::string{found->value.view()} : "?";
  refusal_ = make_error(
    errc::invalid_argument,
    "The processes of '" + how_.name + "' share " + count + " shards, but this process requests "
      + std::to_string(how_.count)
      + ". All processes need the same count; to change it, stop all of them first.");
}

void shard_holder::on_exchanged(const kv::change_result& done, std::uint64_t now_ms) {
  const auto& blocks = done.done.blocks;
  std::size_t place = 0;
  const auto next_block = [&]() -> const kv::block_done& {
    return blocks.at(std::get<kv::block_step>(blocks.front().steps.at(place++)).block);
  };
  for (const auto number : released_) {
    static_cast<void>(next_block()); // Whether it was still held or not, it isn't now.
    auto& x = shards_.at(number);
    x.token = {};
    x.is_unclear = x.returns = false;
    x.learn(false, done.at);
    free_since_ = done.at;
    review(number, x, now_ms);
  }
  for (const auto number : claimed_) {
    auto& x = shards_.at(number);
    on_claimed(x, next_block(), done.at, now_ms);
    review(number, x, now_ms);
  }
}

void shard_holder::on_claimed(shard& x, const kv::block_done& done, revision at,
                              std::uint64_t now_ms) {
  x.is_unclear = false;
  x.learn(done.succeeded || found_by(done.steps.at(1)) != nullptr, at);
  if (done.succeeded) {
    x.token = at;
    return;
  }
  const auto* held = found_by(done.steps.at(0));
  if (held != nullptr && (held->lease == lease_ || mutated(mutant::held_shard_adopted))) {
    x.token = held->created; // By a request whose answer was lost.
    return;
  }
  if (x.assigned)
    pace_.pause(now_ms, occupied_pause_ms);
}

} // namespace quorate::sharding
