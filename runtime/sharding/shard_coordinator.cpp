#include "runtime/sharding/shard_coordinator.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Rebalancing is delayed so that several joins are handled together. It starts
/// `rebalance_delay_ms` after the latest join, but no later than `rebalance_delay_ms_max` after the
/// first.
constexpr std::uint64_t rebalance_delay_ms = 250;
constexpr std::uint64_t rebalance_delay_ms_max = 2'000;

/// How long a dead process's shards stay reserved if a restarted process of the same name is
/// already waiting to join.
constexpr std::uint64_t successor_grace_ms = 1'000;

/// A process that has died gets no shards during this backoff, which doubles with each death.
constexpr base::backoff crash_backoff{2'000, 300'000};
/// A process's death count is reset once it has neither joined nor left for this long.
constexpr std::uint64_t death_count_retention_ms = 600'000;

/// If a process doesn't claim an assigned shard within `claim_timeout_ms`, the shard is reassigned,
/// and other processes are preferred for it during `failed_owner_avoidance_ms`.
constexpr std::uint64_t claim_timeout_ms = 3'000;
constexpr std::uint64_t failed_owner_avoidance_ms = 60'000;

/// How long a standby waits for the coordinator to assign a shard that has no owner.
constexpr std::uint64_t standby_takeover_delay_ms = 2'000;

} // namespace

shard_coordinator::shard_coordinator(const std::string& name, std::uint32_t count, std::string self,
                                     revision joined, bool is_standby)
  : keys_(name),
    own_process_name_(std::move(self)),
    join_revision_(joined),
    is_standby_(is_standby),
    shards_(count) {
  // nop
}

kv::key_range shard_coordinator::watched_key_range() const {
  return kv::prefix_range(keys_.prefix());
}

// -- observed state -------------------------------------------------------------------------------

void shard_coordinator::on_change(const std::vector<client_side::range_cache::change>& updates,
                                  revision as_of, std::uint64_t now_ms) {
  const bool is_first = !observed_revision_;
  bool may_change_plan = is_first;
  std::vector<std::pair<shard_key, const std::optional<kv::record>*>> known_keys;
  for (const auto& each : updates)
    if (auto key = keys_.parse(each.key))
      known_keys.emplace_back(std::move(*key), &each.current);
  // Apply weights first: a draining member publishes weight 0 in the same write that releases its
  // shards.
  for (const auto& [key, current] : known_keys)
    if (key.kind == shard_key_kind::member)
      if (const auto value = *current ? parse_member_value((*current)->value.view()) : std::nullopt)
        find_or_add_process(key.process, now_ms).weight = value->weight;
  for (const auto& [key, current] : known_keys) {
    apply_key_change(key, *current, now_ms);
    may_change_plan = may_change_plan || !needs_no_replanning(key, *current);
  }
  if (is_first)
    first_pending_join_ms_ = 0; // Members found by the initial read aren't new joins.
  observed_revision_ = as_of;
  if (may_change_plan)
    next_plan_ms_ = std::min(next_plan_ms_, now_ms);
}

void shard_coordinator::set_unreached_members(const std::set<std::string>& names,
                                              std::uint64_t now_ms) {
  if (names == unreached_members_)
    return;
  unreached_members_ = names;
  if (observed_revision_)
    next_plan_ms_ = std::min(next_plan_ms_, now_ms);
}

/// Returns whether a change needs no new plan. Most changes are claims of assigned shards.
bool shard_coordinator::needs_no_replanning(const shard_key& key,
                                            const std::optional<kv::record>& current) {
  return key.kind == shard_key_kind::plan_version
         || (key.kind == shard_key_kind::ownership && current);
}

shard_coordinator::process& shard_coordinator::find_or_add_process(const std::string& name,
                                                                   std::uint64_t now_ms) {
  const auto [entry, is_new] = processes_.try_emplace(name);
  if (is_new)
    entry->second.membership_changed_ms = now_ms;
  return entry->second;
}

void shard_coordinator::apply_key_change(const shard_key& key,
                                         const std::optional<kv::record>& current,
                                         std::uint64_t now_ms) {
  const auto number = [&current] {
    return current ? parse_decimal(current->value.view()).value_or(0) : 0;
  };
  switch (key.kind) {
  case shard_key_kind::layout:
  case shard_key_kind::host:
  case shard_key_kind::liveness_check:
  case shard_key_kind::failing_requests:
  case shard_key_kind::refused_partitions:
  case shard_key_kind::exposed_messages:
  case shard_key_kind::troubled_entities:
    return;
  case shard_key_kind::plan_version:
    plan_version_ = number();
    if (plan_version_ != written_plan_version_)
      standby_takeover_ms_ = never;
    return;
  case shard_key_kind::quota:
    find_or_add_process(key.process, now_ms).shard_quota = current ? number() : no_quota;
    return;
  case shard_key_kind::evicted:
    find_or_add_process(key.process, now_ms).is_evicted = current.has_value();
    return;
  case shard_key_kind::unreachable:
    if (current)
      unreachable_reports_[key.reporter][key.process] = current->value.view()
                                                            == relayed_report_value
                                                          ? route_kind::relayed
                                                          : route_kind::none;
    else if (unreachable_reports_[key.reporter].erase(key.process);
             unreachable_reports_[key.reporter].empty())
      unreachable_reports_.erase(key.reporter);
    return;
  case shard_key_kind::ownership:
    if (key.shard_number < shards_.size())
      shards_[key.shard_number].is_owned = current.has_value();
    return;
  case shard_key_kind::assignment:
    if (key.shard_number < shards_.size())
      on_assignment_key_changed(key, current, now_ms);
    return;
  case shard_key_kind::member:
    return on_member_key_changed(find_or_add_process(key.process, now_ms), current, now_ms);
  case shard_key_kind::successor:
    find_or_add_process(key.process, now_ms).has_successor = current.has_value();
    return;
  case shard_key_kind::death_count:
    find_or_add_process(key.process, now_ms).death_count = number();
    find_or_add_process(key.process, now_ms).has_unrecorded_death = false;
    return;
  }
}

void shard_coordinator::on_member_key_changed(process& member,
                                              const std::optional<kv::record>& current,
                                              std::uint64_t now_ms) {
  const auto value = current ? parse_member_value(current->value.view()) : std::nullopt;
  const bool has_drained = member.weight == 0;
  member.weight = value ? value->weight : 0;
  const auto joined = current ? current->create_revision : revision{};
  if (joined == member.join_revision)
    return;
  member.join_revision = joined;
  member.membership_changed_ms = now_ms;
  if (!joined) {
    // Leaving with assigned shards counts as a death, unless the member had drained: shards may
    // have been assigned to it just before its drain was seen.
    member.has_unrecorded_death = member.assigned_shard_count > 0 && !has_drained;
    return;
  }
  last_join_ms_ = now_ms;
  first_pending_join_ms_ = first_pending_join_ms_ != 0 ? first_pending_join_ms_ : now_ms;
}

void shard_coordinator::on_assignment_key_changed(const shard_key& key,
                                                  const std::optional<kv::record>& current,
                                                  std::uint64_t now_ms) {
  auto& entry = shards_[key.shard_number];
  if (!current) {
    --find_or_add_process(key.process, now_ms).assigned_shard_count;
    if (key.process != entry.assignee) {
      entry.duplicate_assignee.clear();
      return;
    }
    if (!std::exchange(entry.moved_by_coordinator, false)
        && find_or_add_process(entry.assignee, now_ms).weight > 0) {
      entry.avoided_process = entry.assignee;
      entry.avoid_process_until_ms = now_ms + failed_owner_avoidance_ms;
    }
    entry.assignee.clear();
    return;
  }
  if (entry.assignee != key.process) {
    ++find_or_add_process(key.process, now_ms).assigned_shard_count;
    entry.duplicate_assignee = std::exchange(entry.assignee, key.process);
  }
  entry.moved_by_coordinator = false;
  entry.assignment_revision = current->mod_revision;
  entry.assignment_seen_ms = now_ms;
}

// -- planning -------------------------------------------------------------------------------------

std::optional<request> shard_coordinator::next_request(std::uint64_t now_ms) {
  if (request_in_flight_ || !observed_revision_ || observed_revision_ < last_write_revision_
      || now_ms < next_plan_ms_ || !backoff_.may_send(now_ms))
    return std::nullopt;
  next_plan_ms_ = never;
  plan_input input;
  const auto members = add_members_to_plan(input, now_ms);
  for (auto& each : shards_)
    input.shards.push_back(to_plan_entry(each, members, now_ms));
  remove_departed_processes();
  const auto changes = is_standby_ ? plan_as_standby(std::move(input), now_ms)
                                   : plan_as_coordinator(input, now_ms);
  if (is_standby_ && changes.empty())
    return std::nullopt;
  using namespace txns;
  txn_builder write;
  write.add_condition(create_revision_equals(keys_.member_key(own_process_name_), join_revision_));
  if (!mutated(mutant::plan_of_outdated_copy))
    write.add_condition(plan_version_ == 0
                          ? key_absent(keys_.plan_version_key())
                          : value_equals(keys_.plan_version_key(), std::to_string(plan_version_)));
  add_death_counts_to_txn(write, now_ms);
  for (const auto& each : changes)
    add_shard_move_to_txn(write, each);
  if (write.empty())
    return std::nullopt;
  written_plan_version_ = plan_version_ + 1;
  write.add(put(keys_.plan_version_key(), std::to_string(written_plan_version_)));
  request_in_flight_ = true;
  return request{kv::change{std::move(write).build()}, never};
}

/// A draining process releases its shards by itself. An evicted or unreachable process must be
/// instructed to release them.
std::vector<shard_change> shard_coordinator::plan_as_coordinator(const plan_input& input,
                                                                 std::uint64_t now_ms) {
  auto out = plan_shards(input, may_rebalance(now_ms));
  for (std::uint32_t number = 0; number < shards_.size(); ++number) {
    const auto owner = input.shards[number].assigned_to;
    if (owner != no_member && shards_[number].is_owned && input.members[owner].weight == 0
        && processes_.at(member_names_[owner]).weight > 0)
      out.push_back({number, no_member});
  }
  return out;
}

std::vector<shard_change> shard_coordinator::plan_as_standby(plan_input input,
                                                             std::uint64_t now_ms) {
  auto& members = input.members;
  const auto coordinator = std::min_element(
    members.begin(), members.end(),
    [](const auto& a, const auto& b) { return a.join_revision < b.join_revision; });
  if (coordinator != members.end())
    coordinator->weight = 0; // The coordinator seems dead, so give it no shards.
  auto out = plan_shards(input, false);
  standby_takeover_ms_ = out.empty()
                           ? never
                           : std::min(standby_takeover_ms_, now_ms + standby_takeover_delay_ms);
  if (!is_due_or_set_timer(standby_takeover_ms_, now_ms))
    out.clear();
  return out;
}

void shard_coordinator::on_reply(store_response reply, std::uint64_t now_ms) {
  request_in_flight_ = false;
  next_plan_ms_ = now_ms;
  const auto done = to_change_result(std::move(reply));
  if (!done || done->results.blocks.empty() || !done->results.blocks.front().succeeded)
    return backoff_.record_failure(now_ms); // The cache is stale, or this process is no longer a
                                            // member.
  backoff_.record_success();
  last_write_revision_ = mutated(mutant::plan_of_outdated_copy) ? revision{} : done->at_revision;
}

bool shard_coordinator::may_rebalance(std::uint64_t now_ms) {
  if (mutated(mutant::newcomer_gets_nothing))
    return false;
  if (first_pending_join_ms_ == 0)
    return true;
  if (!is_due_or_set_timer(std::min(last_join_ms_ + rebalance_delay_ms,
                                    first_pending_join_ms_ + rebalance_delay_ms_max),
                           now_ms))
    return false;
  first_pending_join_ms_ = 0;
  return true;
}

/// Returns whether a process that has crashed must still wait before it gets shards. A process that
/// already has assigned shards doesn't wait, even if an earlier coordinator assigned them.
bool shard_coordinator::is_in_crash_backoff(const process& x, std::uint64_t now_ms) {
  return x.death_count > 0 && x.assigned_shard_count == 0
         && !is_due_or_set_timer(
           x.membership_changed_ms + crash_backoff.delay_after_failures(x.death_count), now_ms);
}

/// Returns whether a dead process's shards are reserved for its restarted successor. This applies
/// only to its first death, or a crash loop would keep the shards unavailable.
bool shard_coordinator::is_reserved_for_successor(const process& x, std::uint64_t now_ms) {
  return !x.join_revision && x.has_successor && x.death_count == 0
         && !is_due_or_set_timer(x.membership_changed_ms + successor_grace_ms, now_ms);
}

std::set<std::string> shard_coordinator::unreachable_members() const {
  if (unreachable_reports_.empty())
    return {};
  std::set<std::string> owners;
  for (const auto& [name, each] : processes_)
    if (each.join_revision && each.weight > 0 && !each.is_evicted)
      owners.insert(name);
  return unreachable_owners(unreachable_reports_, owners);
}

/// Adds all members to `input`, and returns their indexes by name. A member that is unreachable or
/// in its crash backoff gets weight 0, unless no other member can take shards.
std::map<std::string, member_index> shard_coordinator::add_members_to_plan(plan_input& input,
                                                                           std::uint64_t now_ms) {
  std::map<std::string, member_index> out;
  std::vector<std::uint64_t> fallback_weights;
  member_names_.clear();
  const auto unreachable = unreachable_members();
  bool has_eligible = false;
  for (const auto& [name, member] : processes_) {
    if (!member.join_revision)
      continue;
    const bool is_excluded = is_in_crash_backoff(member, now_ms) || unreachable.count(name) != 0;
    const auto weight = member.is_evicted ? 0 : member.weight;
    has_eligible = has_eligible || (!is_excluded && weight > 0);
    fallback_weights.push_back(is_excluded ? weight : 0);
    out.emplace(name, member_names_.size());
    member_names_.push_back(name);
    const std::uint64_t unreached_quota = unreached_members_.count(name) != 0
                                            ? member.assigned_shard_count
                                            : no_quota;
    input.members.push_back({is_excluded ? 0 : weight, member.join_revision.value,
                             std::min(member.shard_quota, unreached_quota)});
  }
  for (std::size_t i = 0; !has_eligible && i < fallback_weights.size(); ++i)
    input.members[i].weight = fallback_weights[i];
  return out;
}

shard_in_plan shard_coordinator::to_plan_entry(shard& entry,
                                               const std::map<std::string, member_index>& members,
                                               std::uint64_t now_ms) {
  const auto index_of = [&members](const std::string& name) {
    const auto found = members.find(name);
    return found != members.end() ? found->second : no_member;
  };
  shard_in_plan out;
  out.is_owned = entry.is_owned;
  out.last_move_revision = entry.assignment_revision.value;
  out.assigned_to = index_of(entry.assignee);
  if (out.assigned_to != no_member && !entry.is_owned
      && is_due_or_set_timer(entry.assignment_seen_ms + claim_timeout_ms, now_ms)) {
    entry.avoided_process = entry.assignee;
    entry.avoid_process_until_ms = now_ms + failed_owner_avoidance_ms;
    out.assigned_to = no_member;
  } else if (out.assigned_to == no_member && !entry.assignee.empty()) {
    out.is_owned = entry.is_owned
                   || is_reserved_for_successor(processes_.at(entry.assignee), now_ms)
                   || mutated(mutant::dead_process_keeps_shards);
  }
  if (!entry.avoided_process.empty() && !is_due_or_set_timer(entry.avoid_process_until_ms, now_ms))
    out.avoided_member = index_of(entry.avoided_process);
  return out;
}

void shard_coordinator::remove_departed_processes() {
  for (auto next = processes_.begin(); next != processes_.end();) {
    const auto& each = next->second;
    const bool has_keys = each.join_revision || each.assigned_shard_count > 0 || each.has_successor
                          || each.death_count > 0 || each.is_evicted
                          || each.shard_quota != no_quota;
    next = has_keys ? std::next(next) : processes_.erase(next);
  }
}

/// Adds updates of the death counts to `write`. Uses at most half of the transaction's steps, to
/// leave room for assignments, and defers the other updates to the next transaction.
void shard_coordinator::add_death_counts_to_txn(txns::txn_builder& write, std::uint64_t now_ms) {
  for (const auto& [name, member] : processes_) {
    if (!write.has_room_for(limits::txn_steps_max / 2))
      next_plan_ms_ = now_ms;
    else if (member.has_unrecorded_death && !is_reserved_for_successor(member, now_ms))
      write.add(txns::put(keys_.death_count_key(name), std::to_string(member.death_count + 1)));
    else if (member.death_count > 0
             && is_due_or_set_timer(member.membership_changed_ms + death_count_retention_ms,
                                    now_ms))
      write.add(txns::erase(keys_.death_count_key(name)));
  }
}

void shard_coordinator::add_shard_move_to_txn(txns::txn_builder& write, const shard_change& move) {
  constexpr std::size_t steps_max = 4; // Includes the write of the plan version.
  if (!write.has_room_for(steps_max))
    return;
  auto& moved = shards_[move.shard_number];
  moved.moved_by_coordinator = true;
  if (move.new_owner == no_member)
    return write.add(txns::erase(keys_.assignment_key(moved.assignee, move.shard_number)));
  const auto& to = member_names_[move.new_owner];
  write.add_condition(txns::key_absent(keys_.ownership_key(move.shard_number)));
  write.add(txns::put(keys_.assignment_key(to, move.shard_number), {}));
  for (const auto& former : {moved.assignee, moved.duplicate_assignee})
    if (!former.empty() && former != to)
      write.add(txns::erase(keys_.assignment_key(former, move.shard_number)));
}

} // namespace quorate::sharding
