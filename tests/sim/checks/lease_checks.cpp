#include "tests/sim/checks/lease_checks.hpp"

#include "runtime/kv/commands.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <variant>

namespace quorate::sim {

namespace {

/// Null if it is anything else.
std::optional<kv::housekeeping> housekeeping_in(const raft::entry& x) {
  if (x.kind != raft::entry_kind::command || kv::write_id_of(x.payload))
    return std::nullopt;
  auto command = kv::read_command(x.payload);
  auto* found = command ? std::get_if<kv::housekeeping>(&command->content) : nullptr;
  return found != nullptr ? std::optional{std::move(*found)} : std::nullopt;
}

} // namespace

lease_checks::reign& lease_checks::reign_of(const process& p) {
  if (reigns_.size() <= p.index)
    reigns_.resize(p.index + 1);
  return reigns_[p.index];
}

void lease_checks::observe(const process& p, micros now) {
  follow(p, now);
  for (; seen_ < log_.last();) {
    ++seen_.value;
    committed(p, log_.at(seen_).entry, now);
  }
}

/// What a leader proposes by itself, as it appears in its log.
void lease_checks::follow(const process& p, micros now) {
  if (p.core() == nullptr || !p.node->leads())
    return;
  const auto& core = *p.core();
  const auto term = core.current().current_term;
  auto& r = reign_of(p);
  if (r.life != p.life || r.in != term)
    r = {p.life, term, p.awake_at(now), core.current().commit};
  const auto& log = core.entries();
  for (r.looked_at = std::max(r.looked_at, log.before().index); r.looked_at < log.last().index;) {
    ++r.looked_at.value;
    const auto& x = log.at(r.looked_at);
    if (x.entry_term == term)
      decided(p, r, x, now);
  }
}

void lease_checks::decided(const process& p, const reign& r, const raft::entry& x, micros now) {
  const auto found = housekeeping_in(x);
  if (!found || found->expired_leases.empty())
    return;
  const auto timeout_ms = p.options.tick_ms * p.options.consensus.election_ticks;
  require(p.woke_ms <= r.awake_ms || p.awake_ms >= p.woke_ms + timeout_ms,
          "a leader that stood still reads its mail before leases end", p.options.name, "awake for",
          p.awake_ms - p.woke_ms);
  // A leap counts as a tick that was late. Besides, clocks are rounded.
  constexpr std::uint64_t rounded_ms = 5;
  const auto unsure_ms = rounded_ms + 2 * p.clock_leaps * p.options.tick_ms;
  decisions_[{x.index, x.entry_term}] = {p.index, r, p.awake_at(now), now, unsure_ms, p.rate_ppm};
}

void lease_checks::committed(const process& p, const raft::entry& x, micros now) {
  if (x.kind != raft::entry_kind::command)
    return;
  for (const auto& [id, ttl_ms] : log_.store().leases())
    if (ttls_ms_.try_emplace(id, ttl_ms).second) // Whoever was granted it has asked before.
      promised(id, {p.index, reign_of(p), {now, p.awake_at(now)}, ttl_ms});
  const auto found = housekeeping_in(x);
  const auto known = decisions_.find({x.index, x.entry_term});
  if (!found || known == decisions_.end())
    return;
  for (const auto id : found->expired_leases) {
    // It may have been revoked in between.
    if (ttls_ms_.count(id) == 0)
      continue;
    situations_.hit(situation::lease_ended);
    ended_[id] = known->second;
    check_end(id, known->second);
  }
}

void lease_checks::check_end(lease_id id, const decision& d) const {
  const auto ttl_ms = ttls_ms_.at(id);
  require(d.awake_ms >= d.of.awake_ms + ttl_ms, "each leader gives a lease its full time", id.value,
          "of ms", ttl_ms, "after", d.awake_ms - d.of.awake_ms);
  if (const auto given = promises_.find(id); given != promises_.end())
    require_kept(id, given->second, d);
}

/// By the clock of the leader that let it end; if another one gave the promise, within what two
/// clocks may differ.
void lease_checks::require_kept(lease_id id, const promise& given, const decision& d) {
  constexpr const char* text = "a lease lives for as long as was answered";
  if (given.by == d.by && given.of.life == d.of.life && given.of.in == d.of.in)
    return require(d.awake_ms >= given.asked.awake_ms + given.left_ms, text, id.value, "of ms",
                   given.left_ms, "after", d.awake_ms - given.asked.awake_ms);
  const auto surely_ms = given.left_ms - std::min(given.left_ms, d.unsure_ms);
  const auto lasts = ms(surely_ms) * 1'000'000 / d.rate_ppm;
  require(d.at >= given.asked.since + lasts, text, id.value, "of us", lasts, "since",
          given.asked.since, "ended at", d.at);
}

void lease_checks::promised(lease_id id, const promise& given) {
  auto& last = promises_[id];
  if (last.asked.since + ms(last.left_ms) < given.asked.since + ms(given.left_ms))
    last = given;
  if (const auto end = ended_.find(id); end != ended_.end())
    require_kept(id, given, end->second);
}

micros lease_checks::promised_until(lease_id id) const {
  const auto found = until_.find(id);
  return found != until_.end() ? found->second : 0;
}

void lease_checks::answered(const process& p, const asked_at& asked, const kv::store_reply& said,
                            micros now) {
  const auto lives_on = [&](lease_id id, std::uint64_t left_ms) {
    auto& until = until_[id];
    until = std::max(until, now + ms(left_ms));
  };
  if (const auto* done = std::get_if<kv::change_result>(&said); done != nullptr && done->lease)
    lives_on(done->lease, done->ttl_ms);
  const auto* found = std::get_if<kv::lease_reply>(&said);
  if (found == nullptr)
    return;
  for (const auto& x : found->leases) {
    if (x.remaining_ms == 0)
      continue;
    situations_.hit(situation::lease_kept);
    lives_on(x.lease, x.remaining_ms);
    promised(x.lease, {p.index, reign_of(p), asked, x.remaining_ms});
  }
}

} // namespace quorate::sim
