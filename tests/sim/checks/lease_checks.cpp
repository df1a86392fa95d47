#include "tests/sim/checks/lease_checks.hpp"

#include "runtime/kv/commands.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <variant>

namespace quorate::sim {

namespace {

/// Returns the entry's housekeeping command, if it is one.
std::optional<kv::housekeeping> parse_housekeeping_entry(const raft::entry& x) {
  if (x.kind != raft::entry_kind::command || kv::write_id_of(x.payload))
    return std::nullopt;
  auto command = kv::read_command(x.payload);
  auto* found = command ? std::get_if<kv::housekeeping>(&command->content) : nullptr;
  return found != nullptr ? std::optional{std::move(*found)} : std::nullopt;
}

} // namespace

lease_checks::leader_tenure& lease_checks::tenure_of(const process& p) {
  if (tenures_.size() <= p.index)
    tenures_.resize(p.index + 1);
  return tenures_[p.index];
}

void lease_checks::observe(const process& p, micros now) {
  scan_leader_log(p, now);
  for (; last_checked_index_ < log_.last();) {
    ++last_checked_index_.value;
    on_committed(p, log_.at(last_checked_index_).entry, now);
  }
}

/// Scans a leader's new log entries for lease expiries.
void lease_checks::scan_leader_log(const process& p, micros now) {
  if (p.core() == nullptr || !p.node->is_established_leader())
    return;
  const auto& core = *p.core();
  const auto term = core.current_status().current_term;
  auto& r = tenure_of(p);
  if (r.incarnation != p.life || r.leader_term != term)
    r = {p.life, term, p.awake_at(now), core.current_status().commit};
  const auto& log = core.entries();
  for (r.last_scanned_index = std::max(r.last_scanned_index, log.position_before_first().index);
       r.last_scanned_index < log.last().index;) {
    ++r.last_scanned_index.value;
    const auto& x = log.entry_at(r.last_scanned_index);
    if (x.entry_term == term)
      record_expiry_decision(p, r, x, now);
  }
}

void lease_checks::record_expiry_decision(const process& p, const leader_tenure& r,
                                          const raft::entry& entry, micros now) {
  // Bound the leader's clock error: each clock jump may add up to two ticks, and clock readings are
  // rounded.
  constexpr std::uint64_t rounded_ms = 5;
  const auto unsure_ms = rounded_ms + 2 * p.clock_leaps * p.options.tick_ms;
  clock_errors_ms_[p.index] = unsure_ms;
  fastest_clock_rate_ppm_ = std::max(fastest_clock_rate_ppm_, p.rate_ppm);
  const auto found = parse_housekeeping_entry(entry);
  if (!found || found->expired_leases.empty())
    return;
  const auto timeout_ms = p.options.tick_ms * p.options.consensus.election_ticks;
  // After a pause, a leader reads the queued keep-alives before it expires a lease.
  const bool was_just_paused = p.woke_ms > r.unpaused_time_ms
                               && p.awake_ms < p.woke_ms + timeout_ms;
  expiry_decisions_[{entry.index, entry.entry_term}] = {
    p.index, r, p.awake_at(now), now, unsure_ms, p.rate_ppm, was_just_paused ? timeout_ms : 0};
}

void lease_checks::on_committed(const process& p, const raft::entry& entry, micros now) {
  if (entry.kind != raft::entry_kind::command)
    return;
  for (const auto& [id, ttl_ms] : log_.store().leases())
    // A newly committed grant counts as a promise of the full TTL.
    if (ttls_ms_.try_emplace(id, ttl_ms).second)
      record_promise(id, {p.index, tenure_of(p), {now, p.awake_at(now)}, ttl_ms});
    else if (ttl_ms < ttls_ms_.at(id))
      on_shortened(id, ttl_ms);
  const auto found = parse_housekeeping_entry(entry);
  const auto known = expiry_decisions_.find({entry.index, entry.entry_term});
  if (!found || known == expiry_decisions_.end())
    return;
  for (const auto id : found->expired_leases) {
    // The lease may have been revoked meanwhile.
    if (ttls_ms_.count(id) == 0)
      continue;
    coverage_.hit(situation::lease_ended);
    expired_leases_[id] = checkpointed_leases_.count(id) != 0
                            ? with_clocks_of_all_leaders(known->second)
                            : known->second;
    check_expiry(id, expired_leases_[id]);
  }
}

/// Later leaders owe a checkpointed lease only the rest, but the promise of its grant stands.
void lease_checks::on_shortened(lease_id id, std::uint64_t ttl_ms) {
  for (const auto* key : log_.state().store().leases().find(id)->keys)
    require(key->find("/done/") != std::string::npos || key->find("/reply/") != std::string::npos,
            "only retention leases are shortened", id.value, *key);
  ttls_ms_[id] = ttl_ms;
  checkpointed_leases_.insert(id);
}

/// Any leader may have measured a part of a checkpointed lease's time.
lease_checks::expiry_decision lease_checks::with_clocks_of_all_leaders(expiry_decision d) const {
  d.clock_rate_ppm = fastest_clock_rate_ppm_;
  d.clock_error_ms = 0;
  for (const auto& [index, error_ms] : clock_errors_ms_)
    d.clock_error_ms += error_ms;
  return d;
}

void lease_checks::check_expiry(lease_id id, const expiry_decision& d) const {
  const auto ttl_ms = ttls_ms_.at(id);
  require(d.unpaused_time_ms >= d.leadership.unpaused_time_ms + ttl_ms + d.grace_ms,
          "each leader gives a lease its full time", id.value, "of ms", ttl_ms, "after",
          d.unpaused_time_ms - d.leadership.unpaused_time_ms);
  if (const auto given = promises_.find(id); given != promises_.end())
    require_promise_kept(id, given->second, d);
}

/// Checks that a lease did not expire earlier than promised, by the clock of the leader that
/// expired it. Allows for clock drift if another leader made the promise.
void lease_checks::require_promise_kept(lease_id id, const lease_ttl_promise& given,
                                        const expiry_decision& d) {
  constexpr const char* text = "a lease lives for as long as was answered";
  if (given.leader_index == d.leader_index
      && given.leadership.incarnation == d.leadership.incarnation
      && given.leadership.leader_term == d.leadership.leader_term)
    return require(d.unpaused_time_ms
                     >= given.arrival.unpaused_time_ms + given.left_ms + d.grace_ms,
                   text, id.value, "of ms", given.left_ms, "after",
                   d.unpaused_time_ms - given.arrival.unpaused_time_ms);
  const auto surely_ms = given.left_ms - std::min(given.left_ms, d.clock_error_ms);
  const auto lasts = ms(surely_ms) * 1'000'000 / d.clock_rate_ppm;
  require(d.decided_at >= given.arrival.simulated_time + lasts, text, id.value, "of us", lasts,
          "since", given.arrival.simulated_time, "ended at", d.decided_at);
}

void lease_checks::record_promise(lease_id id, const lease_ttl_promise& given) {
  auto& last = promises_[id];
  if (last.arrival.simulated_time + ms(last.left_ms)
      < given.arrival.simulated_time + ms(given.left_ms))
    last = given;
  if (const auto end = expired_leases_.find(id); end != expired_leases_.end())
    require_promise_kept(id, given, end->second);
}

micros lease_checks::promised_expiry(lease_id id) const {
  const auto found = promised_expiries_.find(id);
  return found != promised_expiries_.end() ? found->second : 0;
}

void lease_checks::on_reply(const process& p, const arrival_time& arrival,
                            const kv::store_reply& reply, micros now) {
  const auto lives_on = [&](lease_id id, std::uint64_t left_ms) {
    auto& until = promised_expiries_[id];
    until = std::max(until, now + ms(left_ms));
  };
  if (const auto* done = std::get_if<kv::change_result>(&reply); done != nullptr && done->lease)
    lives_on(done->lease, done->ttl_ms);
  const auto* found = std::get_if<kv::lease_reply>(&reply);
  if (found == nullptr)
    return;
  for (const auto& state : found->leases) {
    if (state.remaining_ms == 0)
      continue;
    coverage_.hit(situation::lease_kept);
    lives_on(state.lease, state.remaining_ms);
    record_promise(state.lease, {p.index, tenure_of(p), arrival, state.remaining_ms});
  }
}

} // namespace quorate::sim
