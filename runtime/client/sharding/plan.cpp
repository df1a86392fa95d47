#include "runtime/client/sharding/plan.hpp"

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

/// Processes whose quota is below their share get their quota. The others share the rest by weight.
struct share_split {
  std::vector<bool> is_capped;
  std::uint64_t shards = 0;  ///< The shards left for uncapped processes.
  std::uint64_t weights = 0; ///< The total weight of uncapped processes.
  bool ignores_quotas = false;
};

share_split split_shares(const plan_input& input) {
  const auto& members = input.members;
  share_split by_weight{std::vector<bool>(members.size()), input.shards.size(), 0, false};
  for (const auto& each : members)
    by_weight.weights += each.weight;
  auto out = by_weight;
  for (bool changed = true; std::exchange(changed, false);)
    for (member_index i = 0; i < members.size(); ++i) {
      const auto& member = members[i];
      if (out.is_capped[i] || member.quota >= out.shards
          || member.quota * out.weights >= out.shards * member.weight)
        continue;
      out.is_capped[i] = changed = true;
      out.shards -= member.quota;
      out.weights -= member.weight;
    }
  by_weight.ignores_quotas = true;
  return out.weights > 0 ? out : by_weight;
}

/// Tracks how far each process is below its share. Deficits are scaled by the total weight to avoid
/// rounding.
class balance {
public:
  explicit balance(const plan_input& input)
    : members_(input.members),
      shares_(split_shares(input)),
      weights_(static_cast<std::int64_t>(shares_.weights)),
      deficits_(input.members.size(), 0) {
    for (member_index i = 0; i < members_.size(); ++i)
      deficits_[i] = static_cast<std::int64_t>(shares_.is_capped[i]
                                                 ? members_[i].quota * shares_.weights
                                                 : shares_.shards * members_[i].weight);
    for (const auto& each : input.shards)
      if (has_stable_assignment(input, each))
        deficits_[each.assigned_to] -= weights_;
    for (member_index i = 0; i < members_.size(); ++i)
      if (members_[i].weight > 0)
        order_.insert(sort_key_of(i));
  }

  bool is_empty() const noexcept {
    return order_.empty();
  }

  bool ignores_quotas() const noexcept {
    return shares_.ignores_quotas;
  }

  /// Gives a shard to the process with the largest deficit, skipping `avoids` if possible. Returns
  /// that process.
  member_index add(member_index avoids) {
    auto first = order_.begin();
    if (std::get<2>(*first) == avoids) {
      const auto other = std::find_if(std::next(first), order_.end(), [this](const sort_key& x) {
        return !shares_.is_capped[std::get<2>(x)] || deficits_[std::get<2>(x)] > 0;
      });
      first = other != order_.end() ? other : first;
    }
    const auto to = std::get<2>(*first);
    adjust_deficit(to, -weights_);
    return to;
  }
  void remove(member_index from) {
    adjust_deficit(from, weights_);
  }

  /// Returns whether every process is within one shard of its share.
  bool is_balanced() const {
    return deficits_[least_loaded()] < weights_ && !has_one_too_many(most_loaded());
  }
  /// Returns the process with the largest deficit.
  member_index least_loaded() const {
    return std::get<2>(*order_.begin());
  }
  member_index most_loaded() const {
    return std::get<2>(*order_.rbegin());
  }
  bool has_one_too_many(member_index which) const {
    return deficits_[which] <= -weights_;
  }
  bool exceeds_share(member_index which) const {
    return deficits_[which] < 0;
  }

private:
  /// Sorts by largest deficit, then by latest join, because the newest process is restarted last.
  using sort_key = std::tuple<std::int64_t, std::uint64_t, member_index>;

  sort_key sort_key_of(member_index i) const {
    return {-deficits_[i], UINT64_MAX - members_[i].joined_at, i};
  }
  void adjust_deficit(member_index member, std::int64_t amount) {
    order_.erase(sort_key_of(member));
    deficits_[member] += amount;
    order_.insert(sort_key_of(member));
  }

  const std::vector<member_in_plan>& members_;
  const share_split shares_;
  const std::int64_t weights_;
  std::vector<std::int64_t> deficits_; ///< Scaled by `weights_`.
  std::set<sort_key> order_;           ///< The members with a positive weight.
};

/// Returns all shard numbers, most recently moved first.
std::vector<std::uint32_t> latest_first(const std::vector<shard_in_plan>& shards) {
  std::vector<std::uint32_t> out(shards.size());
  std::iota(out.begin(), out.end(), 0U);
  std::sort(out.begin(), out.end(), [&shards](std::uint32_t a, std::uint32_t b) {
    return std::pair{shards[a].moved_at, a} > std::pair{shards[b].moved_at, b};
  });
  return out;
}

/// Each member's shards, as indexes into the result of `latest_first`.
using shards_of_members = std::vector<std::set<std::size_t>>;

shards_of_members settled_shards(const plan_input& input, const std::vector<std::uint32_t>& order) {
  shards_of_members out(input.members.size());
  for (std::size_t index = 0; index < order.size(); ++index)
    if (const auto& shard = input.shards[order[index]]; has_stable_assignment(input, shard))
      out[shard.assigned_to].insert(out[shard.assigned_to].end(), index);
  return out;
}

/// Unassigns the most recently moved shards from members above their share, until the plan is
/// balanced. In a rolling restart, these are the shards that the restarted process owned before.
/// Skips a shard that avoids the least loaded member, because it would only return.
void unassign_excess(const plan_input& input, const std::vector<std::uint32_t>& order,
                     balance& shares, std::vector<shard_change>& out) {
  auto settled = settled_shards(input, order);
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
    if (shares.has_one_too_many(richest))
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
    shares.remove(owner);
    shares.add(no_member);
  }
  for (member_index i = 0; takes_more && i < settled.size(); ++i)
    if (!settled[i].empty())
      out.push_back({order[*settled[i].begin()], no_member});
}

} // namespace

std::vector<shard_change> plan_shards(const plan_input& input, bool rebalances) {
  std::vector<shard_change> out;
  balance shares{input};
  if (shares.is_empty())
    return out;
  const auto order = latest_first(input.shards);
  for (const auto number : order) {
    const auto& shard = input.shards[number];
    if (has_stable_assignment(input, shard))
      continue;
    // A shard being released counts for its future owner.
    const auto to = shares.add(shard.avoided_member);
    if (!shard.held)
      out.push_back({number, to});
  }
  if (rebalances && !shares.ignores_quotas())
    unassign_excess(input, order, shares, out);
  return out;
}

} // namespace quorate::sharding
