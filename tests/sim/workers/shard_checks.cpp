#include "tests/sim/workers/shard_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

shard_checks::shard_checks(const ledger& log, coverage& situations, limits config)
  : log_(log),
    situations_(situations),
    config_(std::move(config)),
    keys_(config_.name),
    assignees_(config_.count) {
  // nop
}

// -- user callbacks -------------------------------------------------------------------------------

bool shard_checks::is_too_slow(const ownership& x, micros now) const {
  return x.was_too_slow
         || (x.stage != phase::active && now >= x.callback_started_at + config_.callback_timeout);
}

void shard_checks::on_acquire(worker_number owner, std::uint32_t shard, revision token,
                              micros now) {
  check_new_events(now);
  situations_.hit(situation::shard_begun);
  const auto taken = log_.store().find(keys_.ownership_key(shard), token);
  require(taken && taken->create_revision == token, "a shard begins once it is held", "shard",
          shard, "process", owner, "token", token.value);
  const auto& leases = log_.store().leases();
  for (const auto& [key, owned] : ownerships_) {
    if (key.second != shard)
      continue;
    require(key.first != owner, "beginnings and ends of a shard alternate", "shard", shard,
            "process", owner);
    require(is_too_slow(owned, now) || leases.count(owned.lease) == 0,
            "a shard begins when it has ended", "shard", shard, "begins at", owner, "while",
            key.first, "has it since", owned.token.value);
    situations_.hit(situation::shard_of_a_lost_process);
  }
  auto& newest = newest_tokens_[shard];
  require(token > newest, "the tokens of a shard rise", "shard", shard, "process", owner, "token",
          token.value, "after", newest.value);
  newest = token;
  ownerships_[{owner, shard}] = {token, taken->lease, phase::acquiring, now};
  acquisition_leases_[{shard, token}] = taken->lease;
}

void shard_checks::on_release(worker_number owner, std::uint32_t shard, micros now) {
  const auto found = ownerships_.find({owner, shard});
  require(found != ownerships_.end() && found->second.stage == phase::active,
          "beginnings and ends of a shard alternate", "shard", shard, "process", owner);
  found->second.stage = phase::releasing;
  found->second.callback_started_at = now;
}

void shard_checks::on_callback_returned(worker_number owner, std::uint32_t shard, bool failed,
                                        micros now) {
  const auto found = ownerships_.find({owner, shard});
  found->second.was_too_slow = is_too_slow(found->second, now);
  if (failed || found->second.stage == phase::releasing)
    ownerships_.erase(found);
  else
    found->second.stage = phase::active;
}

void shard_checks::on_process_exit(worker_number owner) {
  ownerships_.erase(ownerships_.lower_bound({owner, 0}), ownerships_.lower_bound({owner + 1, 0}));
}

bool shard_checks::expired_long_ago(lease_id lease, micros now) const {
  const auto over = lease_expired_at_.find(lease);
  return over != lease_expired_at_.end() && now >= over->second + config_.ttl / 4 + ms(500);
}

void shard_checks::require_released_after_expiry(worker_number owner, micros now) {
  check_new_events(now);
  for (auto x = ownerships_.lower_bound({owner, 0});
       x != ownerships_.end() && x->first.first == owner; ++x)
    require(x->second.stage != phase::active || !expired_long_ago(x->second.lease, now),
            "a process ends its shards when its lease is over", "shard", x->first.second, "process",
            owner);
}

bool shard_checks::is_held(std::uint32_t shard, revision token, micros now) {
  check_new_events(now);
  const auto held = held_.find(shard);
  return held != held_.end() && held->second == token;
}

bool shard_checks::may_be_held(std::uint32_t shard, revision token, micros now) {
  if (is_held(shard, token, now))
    return true;
  const auto since = acquisition_leases_.find({shard, token});
  return since != acquisition_leases_.end() && log_.store().leases().count(since->second) == 0
         && !expired_long_ago(since->second, now);
}

std::size_t shard_checks::active_shards_of(worker_number owner) const {
  std::size_t out = 0;
  for (const auto& [shard, since] : held_) {
    const auto found = ownerships_.find({owner, shard});
    if (found != ownerships_.end() && found->second.stage == phase::active
        && found->second.token == since)
      ++out;
  }
  return out;
}

// -- the log --------------------------------------------------------------------------------------------------------

void shard_checks::check_new_events(micros now) {
  const auto& events = log_.store().events();
  for (; seen_ < events.size(); ++seen_) {
    const auto& event = events[seen_];
    const auto key = keys_.parse(event.key);
    if (!key)
      continue;
    apply_event(*key, event);
    // Check only after a revision's last event, because its changes are atomic.
    const bool is_last = seen_ + 1 == events.size() || events[seen_ + 1].rev != event.rev;
    for (std::uint32_t i = 0; is_last && i < config_.count; ++i)
      require(assignees_[i].size() <= 1, "the plan gives a shard to one process", "shard", i, "at",
              event.rev.value);
  }
  for (const auto& [at, x] : ownerships_)
    if (log_.store().leases().count(x.lease) == 0)
      lease_expired_at_.emplace(x.lease, now);
}

void shard_checks::apply_event(const sharding::shard_key& key, const store_model::event& event) {
  if (key.kind == sharding::shard_key_kind::assignment) {
    ++assignment_changes_;
    if (event.erased)
      assignees_.at(key.shard_number).erase(key.process);
    else
      assignees_.at(key.shard_number).insert(key.process);
  } else if (key.kind == sharding::shard_key_kind::ownership) {
    if (event.erased) {
      held_.erase(key.shard_number);
      return;
    }
    require(held_.emplace(key.shard_number, event.rev).second, "a shard has one holder", "shard",
            key.shard_number, "at", event.rev.value);
    ++claims_;
  }
}

} // namespace quorate::sim
