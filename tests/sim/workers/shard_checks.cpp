#include "tests/sim/workers/shard_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

shard_checks::shard_checks(const ledger& log, coverage& situations, shard_set_config config)
  : log_(log),
    coverage_(situations),
    config_(std::move(config)),
    keys_(config_.name),
    assignees_by_shard_(config_.shard_count) {
  // nop
}

// -- user callbacks -------------------------------------------------------------------------------

bool shard_checks::has_callback_timed_out(const ownership& x, micros now) const {
  return x.callback_timed_out
         || (x.stage != ownership_phase::active
             && now >= x.callback_started_at + config_.callback_timeout);
}

void shard_checks::on_acquire(worker_number owner, std::uint32_t shard, revision token,
                              micros now) {
  check_new_events(now);
  coverage_.hit(situation::shard_begun);
  const auto taken = log_.store().find(keys_.ownership_key(shard), token);
  require(taken && taken->create_revision == token, "a shard begins once it is held", "shard",
          shard, "process", owner, "token", token.value);
  const auto& leases = log_.store().leases();
  // A fenced host may learn of its claim only after its lease was revoked.
  const bool is_revoked = host_leases_.count(taken->lease) != 0 && leases.count(taken->lease) == 0;
  for (const auto& [key, owned] : ownerships_) {
    if (key.second != shard)
      continue;
    require(key.first != owner, "beginnings and ends of a shard alternate", "shard", shard,
            "process", owner);
    require(is_revoked || has_callback_timed_out(owned, now) || leases.count(owned.lease) == 0,
            "a shard begins when it has ended", "shard", shard, "begins at", owner, "while",
            key.first, "has it since", owned.fencing_token.value);
    coverage_.hit(situation::shard_of_a_lost_process);
  }
  auto& newest = newest_token_by_shard_[shard];
  require(is_revoked || token > newest, "the tokens of a shard rise", "shard", shard, "process",
          owner, "token", token.value, "after", newest.value);
  newest = std::max(newest, token);
  ownerships_[{owner, shard}] = {token, taken->lease, ownership_phase::acquiring, now};
  acquisition_leases_[{shard, token}] = taken->lease;
}

void shard_checks::on_release(worker_number owner, std::uint32_t shard, micros now) {
  const auto found = ownerships_.find({owner, shard});
  require(found != ownerships_.end() && found->second.stage == ownership_phase::active,
          "beginnings and ends of a shard alternate", "shard", shard, "process", owner);
  found->second.stage = ownership_phase::releasing;
  found->second.callback_started_at = now;
}

void shard_checks::on_callback_returned(worker_number owner, std::uint32_t shard, bool failed,
                                        micros now) {
  const auto found = ownerships_.find({owner, shard});
  found->second.callback_timed_out = has_callback_timed_out(found->second, now);
  if (failed || found->second.stage == ownership_phase::releasing)
    ownerships_.erase(found);
  else
    found->second.stage = ownership_phase::active;
}

void shard_checks::on_process_exit(worker_number owner) {
  ownerships_.erase(ownerships_.lower_bound({owner, 0}), ownerships_.lower_bound({owner + 1, 0}));
}

bool shard_checks::must_have_noticed_expiry(lease_id lease, micros now) const {
  const auto over = lease_expired_at_.find(lease);
  const auto remaining_ttl = host_leases_.count(lease) != 0 ? config_.lease_ttl : 0;
  return over != lease_expired_at_.end()
         && now >= over->second + remaining_ttl + config_.lease_ttl / 4 + ms(500);
}

void shard_checks::require_released_after_expiry(worker_number owner, micros now) {
  check_new_events(now);
  for (auto x = ownerships_.lower_bound({owner, 0});
       x != ownerships_.end() && x->first.first == owner; ++x)
    require(x->second.stage != ownership_phase::active
              || !must_have_noticed_expiry(x->second.lease, now),
            "a process ends its shards when its lease is over", "shard", x->first.second, "process",
            owner);
}

bool shard_checks::is_token_current(std::uint32_t shard, revision token, micros now) {
  check_new_events(now);
  const auto held = owner_token_by_shard_.find(shard);
  return held != owner_token_by_shard_.end() && held->second == token;
}

bool shard_checks::may_still_assume_ownership(std::uint32_t shard, revision token, micros now) {
  if (is_token_current(shard, token, now))
    return true;
  const auto since = acquisition_leases_.find({shard, token});
  return since != acquisition_leases_.end() && log_.store().leases().count(since->second) == 0
         && !must_have_noticed_expiry(since->second, now);
}

std::size_t shard_checks::active_shard_count_of(worker_number owner) const {
  std::size_t out = 0;
  for (const auto& [shard, since] : owner_token_by_shard_) {
    const auto found = ownerships_.find({owner, shard});
    if (found != ownerships_.end() && found->second.stage == ownership_phase::active
        && found->second.fencing_token == since)
      ++out;
  }
  return out;
}

// -- the log --------------------------------------------------------------------------------------------------------

void shard_checks::check_new_events(micros now) {
  const auto& events = log_.store().events();
  for (; checked_event_count_ < events.size(); ++checked_event_count_) {
    const auto& event = events[checked_event_count_];
    const auto key = keys_.parse(event.key);
    if (!key)
      continue;
    apply_event(*key, event);
    // Check only after a revision's last event, because its changes are atomic.
    const bool is_last = checked_event_count_ + 1 == events.size()
                         || events[checked_event_count_ + 1].rev != event.rev;
    for (std::uint32_t i = 0; is_last && i < config_.shard_count; ++i)
      require(assignees_by_shard_[i].size() <= 1, "the plan gives a shard to one process", "shard",
              i, "at", event.rev.value);
  }
  for (const auto& [at, x] : ownerships_)
    if (log_.store().leases().count(x.lease) == 0)
      lease_expired_at_.emplace(x.lease, now);
}

void shard_checks::apply_event(const sharding::shard_key& key, const store_model::event& event) {
  if (key.kind == sharding::shard_key_kind::assignment) {
    ++assignment_change_count_;
    if (event.erased)
      assignees_by_shard_.at(key.shard_number).erase(key.process);
    else
      assignees_by_shard_.at(key.shard_number).insert(key.process);
  } else if (key.kind == sharding::shard_key_kind::member) {
    if (event.erased)
      members_.erase(key.process);
    else
      members_.insert(key.process);
  } else if (key.kind == sharding::shard_key_kind::host && !event.erased) {
    host_leases_.insert(log_.store().find(event.key, event.rev)->lease);
  } else if (key.kind == sharding::shard_key_kind::ownership) {
    if (event.erased) {
      owner_token_by_shard_.erase(key.shard_number);
      return;
    }
    require(owner_token_by_shard_.emplace(key.shard_number, event.rev).second,
            "a shard has one holder", "shard", key.shard_number, "at", event.rev.value);
    ++acquisition_count_;
  }
}

} // namespace quorate::sim
