#include "tests/sim/workers/shard_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

shard_checks::shard_checks(const ledger& log, coverage& situations, limits of)
  : log_(log),
    situations_(situations),
    of_(std::move(of)),
    keys_(of_.name),
    owners_(of_.count) {
  // nop
}

// -- what users are told --------------------------------------------------------------------------------------------

bool shard_checks::is_too_slow(const use& x, micros now) const {
  return x.was_too_slow || (x.is != phase::works && now >= x.called + of_.patience);
}

void shard_checks::begins(worker_number by, std::uint32_t shard, revision token, micros now) {
  follow(now);
  situations_.hit(situation::shard_begun);
  const auto taken = log_.store().find(keys_.held(shard), token);
  require(taken && taken->created == token, "a shard begins once it is held", "shard", shard,
          "process", by, "token", token.value);
  const auto& leases = log_.store().leases();
  for (const auto& [at, x] : uses_) {
    if (at.second != shard)
      continue;
    require(at.first != by, "beginnings and ends of a shard alternate", "shard", shard, "process",
            by);
    require(is_too_slow(x, now) || leases.count(x.lease) == 0, "a shard begins when it has ended",
            "shard", shard, "begins at", by, "while", at.first, "has it since", x.token.value);
    situations_.hit(situation::shard_of_a_lost_process);
  }
  auto& newest = newest_tokens_[shard];
  require(token > newest, "the tokens of a shard rise", "shard", shard, "process", by, "token",
          token.value, "after", newest.value);
  newest = token;
  uses_[{by, shard}] = {token, taken->lease, phase::begins, now};
  held_by_[{shard, token}] = taken->lease;
}

void shard_checks::ends(worker_number by, std::uint32_t shard, micros now) {
  const auto found = uses_.find({by, shard});
  require(found != uses_.end() && found->second.is == phase::works,
          "beginnings and ends of a shard alternate", "shard", shard, "process", by);
  found->second.is = phase::ends;
  found->second.called = now;
}

void shard_checks::returned(worker_number by, std::uint32_t shard, bool failed, micros now) {
  const auto found = uses_.find({by, shard});
  found->second.was_too_slow = is_too_slow(found->second, now);
  if (failed || found->second.is == phase::ends)
    uses_.erase(found);
  else
    found->second.is = phase::works;
}

void shard_checks::died(worker_number which) {
  uses_.erase(uses_.lower_bound({which, 0}), uses_.lower_bound({which + 1, 0}));
}

bool shard_checks::is_long_over(lease_id lease, micros now) const {
  const auto over = lease_over_.find(lease);
  return over != lease_over_.end() && now >= over->second + of_.ttl / 4 + ms(500);
}

void shard_checks::require_ended(worker_number by, micros now) {
  follow(now);
  for (auto x = uses_.lower_bound({by, 0}); x != uses_.end() && x->first.first == by; ++x)
    require(x->second.is != phase::works || !is_long_over(x->second.lease, now),
            "a process ends its shards when its lease is over", "shard", x->first.second, "process",
            by);
}

bool shard_checks::is_held(std::uint32_t shard, revision token, micros now) {
  follow(now);
  const auto held = held_.find(shard);
  return held != held_.end() && held->second == token;
}

bool shard_checks::may_be_held(std::uint32_t shard, revision token, micros now) {
  if (is_held(shard, token, now))
    return true;
  const auto since = held_by_.find({shard, token});
  return since != held_by_.end() && log_.store().leases().count(since->second) == 0
         && !is_long_over(since->second, now);
}

std::size_t shard_checks::worked_on_by(worker_number which) const {
  std::size_t out = 0;
  for (const auto& [shard, since] : held_) {
    const auto found = uses_.find({which, shard});
    if (found != uses_.end() && found->second.is == phase::works && found->second.token == since)
      ++out;
  }
  return out;
}

// -- the log --------------------------------------------------------------------------------------------------------

void shard_checks::follow(micros now) {
  const auto& events = log_.store().events();
  for (; seen_ < events.size(); ++seen_) {
    const auto& x = events[seen_];
    const auto key = keys_.parse(x.key);
    if (!key)
      continue;
    changed(*key, x);
    // What is written together is one change, in whatever order.
    const bool is_last = seen_ + 1 == events.size() || events[seen_ + 1].at != x.at;
    for (std::uint32_t i = 0; is_last && i < of_.count; ++i)
      require(owners_[i].size() <= 1, "the plan gives a shard to one process", "shard", i, "at",
              x.at.value);
  }
  for (const auto& [at, x] : uses_)
    if (log_.store().leases().count(x.lease) == 0)
      lease_over_.emplace(x.lease, now);
}

void shard_checks::changed(const sharding::shard_key& key, const store_model::event& x) {
  if (key.kind == sharding::shard_key_kind::assigned) {
    ++changes_of_plan_;
    if (x.erased)
      owners_.at(key.number).erase(key.process);
    else
      owners_.at(key.number).insert(key.process);
  } else if (key.kind == sharding::shard_key_kind::held) {
    if (x.erased) {
      held_.erase(key.number);
      return;
    }
    require(held_.emplace(key.number, x.at).second, "a shard has one holder", "shard", key.number,
            "at", x.at.value);
    ++claims_;
  }
}

} // namespace quorate::sim
