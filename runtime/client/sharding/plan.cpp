#include "runtime/client/sharding/plan.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <numeric>
#include <set>
#include <tuple>
#include <utility>

namespace quorate::sharding {

namespace {

/// Whether a process has the shard, or is to have it, and keeps it. Whoever has no weight gives
/// back by itself what it has.
bool is_settled(const shard_picture& in, const shard_in_plan& x) {
  return x.assigned_to != nobody && in.members[x.assigned_to].weight > 0;
}

/// Processes whose quota is below their share get their quota. The others share the rest by weight.
struct division {
  std::vector<bool> is_capped;
  std::uint64_t shards = 0;  ///< The rest.
  std::uint64_t weights = 0; ///< The sum over the processes that share the rest.
  bool ignores_quotas = false;
};

division divide(const shard_picture& picture) {
  const auto& members = picture.members;
  division by_weight{std::vector<bool>(members.size()), picture.shards.size(), 0, false};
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

/// How many shards each process lacks to its part. Counted in parts of a shard, so that nothing is
/// rounded.
class balance {
public:
  explicit balance(const shard_picture& of)
    : members_(of.members),
      shares_(divide(of)),
      weights_(static_cast<std::int64_t>(shares_.weights)),
      lacks_(of.members.size(), 0) {
    for (member_index i = 0; i < members_.size(); ++i)
      lacks_[i] = static_cast<std::int64_t>(shares_.is_capped[i]
                                              ? members_[i].quota * shares_.weights
                                              : shares_.shards * members_[i].weight);
    for (const auto& each : of.shards)
      if (is_settled(of, each))
        lacks_[each.assigned_to] -= weights_;
    for (member_index i = 0; i < members_.size(); ++i)
      if (members_[i].weight > 0)
        order_.insert(place_of(i));
  }

  bool is_empty() const noexcept {
    return order_.empty();
  }

  bool ignores_quotas() const noexcept {
    return shares_.ignores_quotas;
  }

  /// Adds a shard to the process that lacks most. Returns that.
  member_index add(member_index avoids) {
    auto first = order_.begin();
    if (std::get<2>(*first) == avoids) {
      const auto other = std::find_if(std::next(first), order_.end(), [this](const place& x) {
        return !shares_.is_capped[std::get<2>(x)] || lacks_[std::get<2>(x)] > 0;
      });
      first = other != order_.end() ? other : first;
    }
    const auto to = std::get<2>(*first);
    change(to, -weights_);
    return to;
  }
  void remove(member_index from) {
    change(from, weights_);
  }

  /// Whether all are within one shard of their part.
  bool is_fair() const {
    return lacks_[poorest()] < weights_ && !has_one_too_many(richest());
  }
  /// Who gets the next shard.
  member_index poorest() const {
    return std::get<2>(*order_.begin());
  }
  member_index richest() const {
    return std::get<2>(*order_.rbegin());
  }
  bool has_one_too_many(member_index which) const {
    return lacks_[which] <= -weights_;
  }
  bool is_above_its_part(member_index which) const {
    return lacks_[which] < 0;
  }

private:
  /// In order: who lacks most, then who joined last, because that one is restarted last.
  using place = std::tuple<std::int64_t, std::uint64_t, member_index>;

  place place_of(member_index i) const {
    return {-lacks_[i], UINT64_MAX - members_[i].since, i};
  }
  void change(member_index of, std::int64_t by) {
    order_.erase(place_of(of));
    lacks_[of] += by;
    order_.insert(place_of(of));
  }

  const std::vector<member_in_plan>& members_;
  const division shares_;
  const std::int64_t weights_;
  std::vector<std::int64_t> lacks_; ///< Times `weights_`.
  std::set<place> order_;           ///< Of all that have a weight.
};

/// All shards, the one that moved last first.
std::vector<std::uint32_t> latest_first(const std::vector<shard_in_plan>& shards) {
  std::vector<std::uint32_t> out(shards.size());
  std::iota(out.begin(), out.end(), 0U);
  std::sort(out.begin(), out.end(), [&shards](std::uint32_t a, std::uint32_t b) {
    return std::pair{shards[a].since, a} > std::pair{shards[b].since, b};
  });
  return out;
}

/// The shards that each process has, as places in `order`.
using shards_of_members = std::vector<std::set<std::size_t>>;

shards_of_members settled_shards(const shard_picture& picture,
                                 const std::vector<std::uint32_t>& order) {
  shards_of_members out(picture.members.size());
  for (std::size_t place = 0; place < order.size(); ++place)
    if (const auto& shard = picture.shards[order[place]]; is_settled(picture, shard))
      out[shard.assigned_to].insert(out[shard.assigned_to].end(), place);
  return out;
}

/// Takes the shards that moved last from whoever is above its part, until the plan is fair. In a
/// rolling restart, these are the ones that the newcomer had before it restarted. A shard that
/// avoids whoever lacks most stays, because it would only come back.
void take_back(const shard_picture& picture, const std::vector<std::uint32_t>& order,
               balance& parts, std::vector<shard_change>& out) {
  auto settled = settled_shards(picture, order);
  const auto latest_of = [&](member_index owner) {
    const auto& all = settled[owner];
    const auto found = std::find_if(all.begin(), all.end(), [&](std::size_t place) {
      return picture.shards[order[place]].avoids != parts.poorest();
    });
    return found != all.end() ? *found : order.size();
  };
  const bool takes_more = mutated(mutant::plan_takes_one_too_many) && !parts.is_fair();
  while (!parts.is_fair()) {
    const auto richest = parts.richest();
    auto latest = order.size();
    if (parts.has_one_too_many(richest))
      latest = latest_of(richest);
    else
      for (member_index i = 0; i < settled.size(); ++i)
        if (parts.is_above_its_part(i))
          latest = std::min(latest, latest_of(i));
    if (latest == order.size())
      return;
    const auto number = order[latest];
    const auto owner = picture.shards[number].assigned_to;
    settled[owner].erase(latest);
    out.push_back({number, nobody});
    parts.remove(owner);
    parts.add(nobody);
  }
  for (member_index i = 0; takes_more && i < settled.size(); ++i)
    if (!settled[i].empty())
      out.push_back({order[*settled[i].begin()], nobody});
}

} // namespace

std::vector<shard_change> plan_shards(const shard_picture& picture, bool rebalances) {
  std::vector<shard_change> out;
  balance parts{picture};
  if (parts.is_empty())
    return out;
  const auto order = latest_first(picture.shards);
  for (const auto number : order) {
    const auto& shard = picture.shards[number];
    if (is_settled(picture, shard))
      continue;
    const auto to = parts.add(shard.avoids); // One that is held yet is on its way to somebody.
    if (!shard.held)
      out.push_back({number, to});
  }
  if (rebalances && !parts.ignores_quotas())
    take_back(picture, order, parts, out);
  return out;
}

} // namespace quorate::sharding
