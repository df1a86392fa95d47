#include "runtime/client/sharding/shard_planner.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Joins are gathered for so long since the last one, and since the first one, before shards move
/// for them.
constexpr std::uint64_t gathers_ms = 250;
constexpr std::uint64_t gathers_ms_max = 2'000;

/// So long the shards of a process that has died wait for its next life, if that is there already.
constexpr std::uint64_t inheritance_ms = 1'000;

/// A process that has died gets nothing for so long; twice as long after each further death.
constexpr base::backoff crash_backoff{2'000, 300'000};
/// A death is forgotten when nothing has happened for so long.
constexpr std::uint64_t forgets_ms = 600'000;

/// A shard that its owner hasn't taken by then goes to another one, and doesn't come back for a
/// while.
constexpr std::uint64_t takes_ms = 3'000;
constexpr std::uint64_t avoids_ms = 60'000;

/// How long a standby waits for the coordinator to assign a shard that has no owner.
constexpr std::uint64_t takeover_delay_ms = 2'000;

} // namespace

shard_planner::shard_planner(const std::string& name, std::uint32_t count, std::string self,
                             revision joined, bool is_standby)
  : keys_(name),
    self_(std::move(self)),
    joined_(joined),
    is_standby_(is_standby),
    shards_(count) {
  // nop
}

kv::key_range shard_planner::keys() const {
  return kv::prefixed(keys_.prefix());
}

// -- what there is --------------------------------------------------------------------------------

void shard_planner::on_change(const std::vector<client_side::range_copy::change>& news, revision at,
                              std::uint64_t now_ms) {
  const bool is_first = !at_;
  bool may_change_plan = is_first;
  std::vector<std::pair<shard_key, const std::optional<kv::record>*>> known_keys;
  for (const auto& each : news)
    if (auto key = keys_.parse(each.key))
      known_keys.emplace_back(std::move(*key), &each.now);
  // Whoever drains says so in the same write in which it gives back.
  for (const auto& [key, now] : known_keys)
    if (key.kind == shard_key_kind::member)
      if (const auto value = *now ? read_member_value((*now)->value.view()) : std::nullopt)
        known(key.process, now_ms).weight = value->weight;
  for (const auto& [key, now] : known_keys) {
    apply(key, *now, now_ms);
    may_change_plan = may_change_plan || !is_as_planned(key, *now);
  }
  if (is_first)
    first_join_ms_ = 0; // All that it finds were there before.
  at_ = at;
  if (may_change_plan)
    due_ms_ = std::min(due_ms_, now_ms);
}

/// Processes take what they are to have: most news are of that.
bool shard_planner::is_as_planned(const shard_key& key, const std::optional<kv::record>& now) {
  return key.kind == shard_key_kind::step || (key.kind == shard_key_kind::held && now);
}

shard_planner::process& shard_planner::known(const std::string& name, std::uint64_t now_ms) {
  const auto [place, is_new] = processes_.try_emplace(name);
  if (is_new)
    place->second.changed_ms = now_ms;
  return place->second;
}

void shard_planner::apply(const shard_key& key, const std::optional<kv::record>& now,
                          std::uint64_t now_ms) {
  const auto number = [&now] { return now ? read_number(now->value.view()).value_or(0) : 0; };
  switch (key.kind) {
  case shard_key_kind::count:
    return;
  case shard_key_kind::step:
    step_ = number();
    if (step_ != own_step_)
      takeover_ms_ = never;
    return;
  case shard_key_kind::quota:
    known(key.process, now_ms).quota = now ? number() : no_quota;
    return;
  case shard_key_kind::evicted:
    known(key.process, now_ms).is_evicted = now.has_value();
    return;
  case shard_key_kind::unreachable:
    if (now)
      unreachable_[key.reporter].insert(key.process);
    else if (unreachable_[key.reporter].erase(key.process); unreachable_[key.reporter].empty())
      unreachable_.erase(key.reporter);
    return;
  case shard_key_kind::held:
    if (key.number < shards_.size())
      shards_[key.number].held = now.has_value();
    return;
  case shard_key_kind::assigned:
    if (key.number < shards_.size())
      on_assigned(key, now, now_ms);
    return;
  case shard_key_kind::member:
    return on_member(known(key.process, now_ms), now, now_ms);
  case shard_key_kind::heir:
    known(key.process, now_ms).has_heir = now.has_value();
    return;
  case shard_key_kind::deaths:
    known(key.process, now_ms).deaths = number();
    known(key.process, now_ms).has_died = false;
    return;
  }
}

void shard_planner::on_member(process& x, const std::optional<kv::record>& now,
                              std::uint64_t now_ms) {
  const auto value = now ? read_member_value(now->value.view()) : std::nullopt;
  const bool has_drained = x.weight == 0;
  x.weight = value ? value->weight : 0;
  const auto joined = now ? now->created : revision{};
  if (joined == x.joined)
    return;
  x.joined = joined;
  x.changed_ms = now_ms;
  if (!joined) {
    x.has_died = x.shards > 0 && !has_drained; // What it has got since isn't its fault.
    return;
  }
  last_join_ms_ = now_ms;
  first_join_ms_ = first_join_ms_ != 0 ? first_join_ms_ : now_ms;
}

void shard_planner::on_assigned(const shard_key& key, const std::optional<kv::record>& now,
                                std::uint64_t now_ms) {
  auto& x = shards_[key.number];
  if (!now) {
    --known(key.process, now_ms).shards;
    if (key.process != x.owner) {
      x.other.clear();
      return;
    }
    if (!std::exchange(x.taken_back, false) && known(x.owner, now_ms).weight > 0) {
      x.avoids = x.owner;
      x.avoids_until_ms = now_ms + avoids_ms;
    }
    x.owner.clear();
    return;
  }
  if (x.owner != key.process) {
    ++known(key.process, now_ms).shards;
    x.other = std::exchange(x.owner, key.process);
  }
  x.taken_back = false;
  x.moved = now->modified;
  x.assigned_ms = now_ms;
}

// -- what should be -------------------------------------------------------------------------------

std::optional<request> shard_planner::next_request(std::uint64_t now_ms) {
  if (asks_ || !at_ || at_ < changed_ || now_ms < due_ms_ || !pace_.allows(now_ms))
    return std::nullopt;
  due_ms_ = never;
  shard_picture picture;
  const auto members = add_members(picture, now_ms);
  for (auto& each : shards_)
    picture.shards.push_back(in_plan(each, members, now_ms));
  forget_departed();
  const auto changes = is_standby_ ? standby_changes(std::move(picture), now_ms)
                                   : coordinator_changes(picture, now_ms);
  if (is_standby_ && changes.empty())
    return std::nullopt;
  using namespace txns;
  txn_builder write;
  write.require(created_at(keys_.member(self_), joined_));
  if (!mutated(mutant::plan_of_outdated_copy))
    write.require(step_ == 0 ? key_absent(keys_.step())
                             : value_equals(keys_.step(), std::to_string(step_)));
  note_deaths(write, now_ms);
  for (const auto& each : changes)
    change(write, each);
  if (write.empty())
    return std::nullopt;
  own_step_ = step_ + 1;
  write.add(put(keys_.step(), std::to_string(own_step_)));
  asks_ = true;
  return request{kv::change{std::move(write).take()}, never};
}

/// A draining process releases its shards by itself. An evicted or unreachable process has to be
/// told.
std::vector<shard_change> shard_planner::coordinator_changes(const shard_picture& picture,
                                                             std::uint64_t now_ms) {
  auto out = plan_shards(picture, may_rebalance(now_ms));
  for (std::uint32_t number = 0; number < shards_.size(); ++number) {
    const auto owner = picture.shards[number].assigned_to;
    if (owner != nobody && shards_[number].held && picture.members[owner].weight == 0
        && processes_.at(names_[owner]).weight > 0)
      out.push_back({number, nobody});
  }
  return out;
}

std::vector<shard_change> shard_planner::standby_changes(shard_picture picture,
                                                         std::uint64_t now_ms) {
  auto& members = picture.members;
  const auto coordinator = std::min_element(
    members.begin(), members.end(), [](const auto& a, const auto& b) { return a.since < b.since; });
  if (coordinator != members.end())
    coordinator->weight = 0; // An unresponsive coordinator wouldn't take shards either.
  auto out = plan_shards(picture, false);
  takeover_ms_ = out.empty() ? never : std::min(takeover_ms_, now_ms + takeover_delay_ms);
  if (!is_due(takeover_ms_, now_ms))
    out.clear();
  return out;
}

void shard_planner::answered(answer what, std::uint64_t now_ms) {
  asks_ = false;
  due_ms_ = now_ms;
  const auto done = change_in(std::move(what));
  if (!done || done->done.blocks.empty() || !done->done.blocks.front().succeeded)
    return pace_.failed(now_ms); // What it knows is outdated, or it isn't the first any more.
  pace_.succeeded();
  changed_ = mutated(mutant::plan_of_outdated_copy) ? revision{} : done->at;
}

bool shard_planner::may_rebalance(std::uint64_t now_ms) {
  if (mutated(mutant::newcomer_gets_nothing))
    return false;
  if (first_join_ms_ == 0)
    return true;
  if (!is_due(std::min(last_join_ms_ + gathers_ms, first_join_ms_ + gathers_ms_max), now_ms))
    return false;
  first_join_ms_ = 0;
  return true;
}

/// Whoever has shards has rested, even if this planner hasn't seen it.
bool shard_planner::rests(const process& x, std::uint64_t now_ms) {
  return x.deaths > 0 && x.shards == 0
         && !is_due(x.changed_ms + crash_backoff.after(x.deaths), now_ms);
}

/// Once. A process that dies again and again would keep its shards from others each time.
bool shard_planner::is_inherited(const process& x, std::uint64_t now_ms) {
  return !x.joined && x.has_heir && x.deaths == 0 && !is_due(x.changed_ms + inheritance_ms, now_ms);
}

std::set<std::string> shard_planner::unreachable_members() const {
  if (unreachable_.empty())
    return {};
  std::set<std::string> owners;
  for (const auto& [name, each] : processes_)
    if (each.joined && each.weight > 0 && !each.is_evicted)
      owners.insert(name);
  return unreachable_owners(unreachable_, owners);
}

/// A process that is unreachable, or in its crash backoff, gets shards only if no other process
/// can.
std::map<std::string, member_index> shard_planner::add_members(shard_picture& to,
                                                               std::uint64_t now_ms) {
  std::map<std::string, member_index> out;
  std::vector<std::uint64_t> resting;
  names_.clear();
  const auto unreachable = unreachable_members();
  bool has_some = false;
  for (const auto& [name, x] : processes_) {
    if (!x.joined)
      continue;
    const bool is_resting = rests(x, now_ms) || unreachable.count(name) != 0;
    const auto weight = x.is_evicted ? 0 : x.weight;
    has_some = has_some || (!is_resting && weight > 0);
    resting.push_back(is_resting ? weight : 0);
    out.emplace(name, names_.size());
    names_.push_back(name);
    to.members.push_back({is_resting ? 0 : weight, x.joined.value, x.quota});
  }
  for (std::size_t i = 0; !has_some && i < resting.size(); ++i)
    to.members[i].weight = resting[i];
  return out;
}

shard_in_plan shard_planner::in_plan(shard& x, const std::map<std::string, member_index>& members,
                                     std::uint64_t now_ms) {
  const auto index_of = [&members](const std::string& name) {
    const auto found = members.find(name);
    return found != members.end() ? found->second : nobody;
  };
  shard_in_plan out;
  out.held = x.held;
  out.since = x.moved.value;
  out.assigned_to = index_of(x.owner);
  if (out.assigned_to != nobody && !x.held && is_due(x.assigned_ms + takes_ms, now_ms)) {
    x.avoids = x.owner;
    x.avoids_until_ms = now_ms + avoids_ms;
    out.assigned_to = nobody;
  } else if (out.assigned_to == nobody && !x.owner.empty()) {
    out.held = x.held || is_inherited(processes_.at(x.owner), now_ms)
               || mutated(mutant::dead_process_keeps_shards);
  }
  if (!x.avoids.empty() && !is_due(x.avoids_until_ms, now_ms))
    out.avoids = index_of(x.avoids);
  return out;
}

void shard_planner::forget_departed() {
  for (auto next = processes_.begin(); next != processes_.end();) {
    const auto& each = next->second;
    const bool has_keys = each.joined || each.shards > 0 || each.has_heir || each.deaths > 0
                          || each.is_evicted || each.quota != no_quota;
    next = has_keys ? std::next(next) : processes_.erase(next);
  }
}

/// Leaves half of the transaction to assignments. The remaining changes go into the next
/// transaction.
void shard_planner::note_deaths(txns::txn_builder& write, std::uint64_t now_ms) {
  for (const auto& [name, each] : processes_) {
    if (!write.has_room_for(limits::txn_steps_max / 2))
      due_ms_ = now_ms;
    else if (each.has_died && !is_inherited(each, now_ms))
      write.add(txns::put(keys_.deaths(name), std::to_string(each.deaths + 1)));
    else if (each.deaths > 0 && is_due(each.changed_ms + forgets_ms, now_ms))
      write.add(txns::erase(keys_.deaths(name)));
  }
}

void shard_planner::change(txns::txn_builder& write, const shard_change& move) {
  constexpr std::size_t steps_max = 4; // Including the write of the step number.
  if (!write.has_room_for(steps_max))
    return;
  auto& moved = shards_[move.number];
  moved.taken_back = true;
  if (move.to == nobody)
    return write.add(txns::erase(keys_.assigned(moved.owner, move.number)));
  const auto& to = names_[move.to];
  write.require(txns::key_absent(keys_.held(move.number)));
  write.add(txns::put(keys_.assigned(to, move.number), {}));
  for (const auto& former : {moved.owner, moved.other})
    if (!former.empty() && former != to)
      write.add(txns::erase(keys_.assigned(former, move.number)));
}

} // namespace quorate::sharding
