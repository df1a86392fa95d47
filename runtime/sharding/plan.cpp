#include "runtime/sharding/plan.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

namespace quorate::sharding {

namespace {

/// Returns whether the shard is assigned to a member that will keep it. A member with weight 0
/// releases its shards unprompted.
bool has_stable_assignment(const plan_input& in, const shard_in_plan& x) {
  return x.assigned_to != no_member && in.members[x.assigned_to].weight > 0;
}

/// Describes how the shards are divided. A member whose quota is below its fair share is capped at
/// the quota; the remaining shards are split among the other members by weight.
struct shard_distribution {
  std::vector<bool> is_capped;
  std::uint64_t uncapped_shard_count = 0;  ///< The shards left for uncapped processes.
  std::uint64_t uncapped_total_weight = 0; ///< The total weight of uncapped processes.
  bool ignores_quotas = false;
};

shard_distribution compute_shard_distribution(const plan_input& input) {
  const auto& members = input.members;
  shard_distribution by_weight{std::vector<bool>(members.size()), input.shards.size(), 0, false};
  for (const auto& each : members)
    by_weight.uncapped_total_weight += each.weight;
  auto out = by_weight;
  for (bool changed = true; std::exchange(changed, false);)
    for (member_index i = 0; i < members.size(); ++i) {
      const auto& member = members[i];
      if (out.is_capped[i] || member.shard_quota >= out.uncapped_shard_count
          || member.shard_quota * out.uncapped_total_weight
               >= out.uncapped_shard_count * member.weight)
        continue;
      out.is_capped[i] = changed = true;
      out.uncapped_shard_count -= member.shard_quota;
      out.uncapped_total_weight -= member.weight;
    }
  by_weight.ignores_quotas = true;
  return out.uncapped_total_weight > 0 ? out : by_weight;
}

/// Tracks how far each process is below its share. Deficits are scaled by the total weight to avoid
/// rounding.
class shard_balance {
public:
  explicit shard_balance(const plan_input& input)
    : members_(input.members),
      distribution_(compute_shard_distribution(input)),
      total_weight_(static_cast<std::int64_t>(distribution_.uncapped_total_weight)),
      shard_deficits_(input.members.size(), 0) {
    for (member_index i = 0; i < members_.size(); ++i)
      shard_deficits_[i] = static_cast<std::int64_t>(
        distribution_.is_capped[i] ? members_[i].shard_quota * distribution_.uncapped_total_weight
                                   : distribution_.uncapped_shard_count * members_[i].weight);
    for (const auto& each : input.shards)
      if (has_stable_assignment(input, each))
        shard_deficits_[each.assigned_to] -= total_weight_;
    for (member_index i = 0; i < members_.size(); ++i)
      if (members_[i].weight > 0)
        members_by_deficit_.insert(sort_key_of(i));
  }

  bool has_no_eligible_members() const noexcept {
    return members_by_deficit_.empty();
  }

  bool ignores_quotas() const noexcept {
    return distribution_.ignores_quotas;
  }

  /// Counts one more shard for the member that is furthest below its share, and returns that
  /// member. Skips the member `avoided` if another can take the shard.
  member_index add_shard_to_least_loaded(member_index avoided) {
    auto first = members_by_deficit_.begin();
    if (std::get<2>(*first) == avoided) {
      const auto other = std::find_if(
        std::next(first), members_by_deficit_.end(), [this](const sort_key& x) {
          return !distribution_.is_capped[std::get<2>(x)] || shard_deficits_[std::get<2>(x)] > 0;
        });
      first = other != members_by_deficit_.end() ? other : first;
    }
    const auto to = std::get<2>(*first);
    adjust_deficit(to, -total_weight_);
    return to;
  }
  void remove_shard_from_member(member_index from) {
    adjust_deficit(from, total_weight_);
  }

  /// Returns whether every process is within one shard of its share.
  bool is_balanced() const {
    return shard_deficits_[least_loaded()] < total_weight_
           && !exceeds_share_by_full_shard(most_loaded());
  }
  /// Returns the process with the largest deficit.
  member_index least_loaded() const {
    return std::get<2>(*members_by_deficit_.begin());
  }
  member_index most_loaded() const {
    return std::get<2>(*members_by_deficit_.rbegin());
  }
  bool exceeds_share_by_full_shard(member_index member) const {
    return shard_deficits_[member] <= -total_weight_;
  }
  bool exceeds_share(member_index member) const {
    return shard_deficits_[member] < 0;
  }

private:
  /// Sorts members by descending deficit. Ties go to the member that joined last, because a rolling
  /// restart will reach it last.
  using sort_key = std::tuple<std::int64_t, std::uint64_t, member_index>;

  sort_key sort_key_of(member_index i) const {
    return {-shard_deficits_[i], UINT64_MAX - members_[i].join_revision, i};
  }
  void adjust_deficit(member_index member, std::int64_t amount) {
    members_by_deficit_.erase(sort_key_of(member));
    shard_deficits_[member] += amount;
    members_by_deficit_.insert(sort_key_of(member));
  }

  const std::vector<member_in_plan>& members_;
  const shard_distribution distribution_;
  const std::int64_t total_weight_;
  std::vector<std::int64_t> shard_deficits_; ///< Scaled by `total_weight_`.
  std::set<sort_key> members_by_deficit_;    ///< The members with a positive weight.
};

/// Returns all shard numbers, most recently moved first.
std::vector<std::uint32_t> shards_by_latest_move(const std::vector<shard_in_plan>& shards) {
  std::vector<std::uint32_t> out(shards.size());
  std::iota(out.begin(), out.end(), 0U);
  std::sort(out.begin(), out.end(), [&shards](std::uint32_t a, std::uint32_t b) {
    return std::pair{shards[a].last_move_revision, a} > std::pair{shards[b].last_move_revision, b};
  });
  return out;
}

/// Each member's shards, as indexes into the result of `shards_by_latest_move`.
using shards_of_members = std::vector<std::set<std::size_t>>;

shards_of_members stable_shards_by_member(const plan_input& input,
                                          const std::vector<std::uint32_t>& order) {
  shards_of_members out(input.members.size());
  for (std::size_t index = 0; index < order.size(); ++index)
    if (const auto& shard = input.shards[order[index]]; has_stable_assignment(input, shard))
      out[shard.assigned_to].insert(out[shard.assigned_to].end(), index);
  return out;
}

/// Unassigns the most recently moved shards from members above their share, until the plan is
/// balanced. In a rolling restart, these are the shards that the restarted process owned before.
/// Skips a shard that recently failed on the least loaded member, because it would be assigned back
/// to its current owner.
void unassign_excess_shards(const plan_input& input, const std::vector<std::uint32_t>& order,
                            shard_balance& shares, std::vector<shard_change>& out) {
  auto settled = stable_shards_by_member(input, order);
  const auto latest_of = [&](member_index owner) {
    const auto& all = settled[owner];
    const auto found = std::find_if(all.begin(), all.end(), [&](std::size_t place) {
      return input.shards[order[place]].avoided_member != shares.least_loaded();
    });
    return found != all.end() ? *found : order.size();
  };
  const bool takes_more = mutated(mutant::plan_takes_one_too_many) && !shares.is_balanced();
  while (!shares.is_balanced()) {
    const auto richest = shares.most_loaded();
    auto latest = order.size();
    if (shares.exceeds_share_by_full_shard(richest))
      latest = latest_of(richest);
    else
      for (member_index i = 0; i < settled.size(); ++i)
        if (shares.exceeds_share(i))
          latest = std::min(latest, latest_of(i));
    if (latest == order.size())
      return;
    const auto number = order[latest];
    const auto owner = input.shards[number].assigned_to;
    settled[owner].erase(latest);
    out.push_back({number, no_member});
    shares.remove_shard_from_member(owner);
    shares.add_shard_to_least_loaded(no_member);
  }
  for (member_index i = 0; takes_more && i < settled.size(); ++i)
    if (!settled[i].empty())
      out.push_back({order[*settled[i].begin()], no_member});
}

} // namespace

std::vector<shard_change> plan_shards(const plan_input& input, bool rebalances) {
  std::vector<shard_change> out;
  shard_balance shares{input};
  if (shares.has_no_eligible_members())
    return out;
  const auto order = shards_by_latest_move(input.shards);
  for (const auto number : order) {
    const auto& shard = input.shards[number];
    if (has_stable_assignment(input, shard))
      continue;
    // A shard that is still being released can't be assigned yet, but already counts towards its
    // future owner's share.
    const auto to = shares.add_shard_to_least_loaded(shard.avoided_member);
    if (!shard.is_owned)
      out.push_back({number, to});
  }
  if (rebalances && !shares.ignores_quotas())
    unassign_excess_shards(input, order, shares, out);
  return out;
}

} // namespace quorate::sharding
