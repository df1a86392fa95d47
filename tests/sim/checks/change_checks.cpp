#include "tests/sim/checks/change_checks.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/raft/configurations.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/models/zone_model.hpp"

#include <algorithm>
#include <limits>

namespace quorate::sim {

namespace {

using replicas = std::vector<raft::replica>;

/// Those of `a` that aren't in `b`.
replicas without(const replicas& a, const replicas& b) {
  replicas out;
  for (const auto& x : a)
    if (std::find(b.begin(), b.end(), x) == b.end())
      out.push_back(x);
  return out;
}

const raft::peer_status* find(const std::vector<raft::peer_status>& peers,
                              const raft::replica& who) {
  auto found = std::find_if(peers.begin(), peers.end(),
                            [&](const raft::peer_status& x) { return x.peer == who; });
  return found != peers.end() ? &*found : nullptr;
}

bool is_lost(const process& p, node_id id) {
  const auto* row = p.node->state_machine()->nodes().find(id);
  return row != nullptr && row->lost;
}

} // namespace

change_checks::memory& change_checks::of(const process& p) {
  if (memories_.size() <= p.index)
    memories_.resize(p.index + 1);
  auto& m = memories_[p.index];
  if (m.life != p.life) {
    m = {};
    m.life = p.life;
  }
  return m;
}

/// What a controller knows is as old as its last report, and the way to it.
std::uint64_t change_checks::slack_ms(const process& p) const {
  return 2 * p.options.controller_report_interval_ms + 4 * p.options.tick_ms + 100;
}

void change_checks::ticked(const process& p) {
  auto& m = of(p);
  ++m.ticks;
  m.ticked = true;
  if (p.slow_until != 0 || p.stuck_until != 0 || p.hangs)
    record_disk_fault(p);
  record_lag(p, m);
}

void change_checks::record_lag(const process& p, memory& m) {
  const auto* state = p.node->state_machine();
  const auto applied = state != nullptr ? state->applied().index : highest_applied_;
  highest_applied_ = std::max(highest_applied_, applied);
  if (applied >= m.awaited) {
    m.awaited = highest_applied_;
    m.awaited_since = m.ticks;
  } else if (m.ticks - m.awaited_since >= p.options.consensus.election_ticks / 2) {
    record_disk_fault(p);
  }
}

void change_checks::record_disk_fault(const process& p) {
  if (p.core() != nullptr)
    faulty_disks_.insert(p.core()->self().storage);
}

void change_checks::received(const process& p, const node_mail& mail) {
  auto& m = of(p);
  if (const auto* x = std::get_if<membership::join_request>(&mail.message);
      x != nullptr && x->boot.counter >= m.boots[x->from]) { // Else the network repeats an old one.
    auto& g = m.gaps[x->from.id];
    const auto length = m.ticks - g.asked_at;
    const bool lately = (m.ticks - g.asked_gap_ended_at) * p.options.tick_ms <= slack_ms(p);
    if (length >= g.asked_gap || !lately) {
      g.asked_gap = length;
      g.asked_gap_ended_at = m.ticks;
    }
    g.asked_at = m.ticks;
  }
  // What comes behind a goodbye was said before it.
  if (const auto* x = std::get_if<raft::envelope>(&mail.message)) {
    auto& newest = m.boots[x->from];
    newest = std::max(newest, x->from_boot.counter);
    m.fed |= std::holds_alternative<raft::append_accepted>(x->content)
             || std::holds_alternative<raft::install_snapshot_reply>(x->content);
  } else if (const auto* bye = std::get_if<goodbye>(&mail.message)) {
    if (bye->boot.counter >= m.boots[bye->from])
      m.gone[bye->from] = bye->boot.counter;
    m.stopping.insert(bye->from);
  } else if (const auto* stop = std::get_if<membership::stop_request>(&mail.message)) {
    m.stopping.insert(stop->from);
  }
}

bool change_checks::is_gone(const memory& m, const raft::replica& who) {
  const auto gone = m.gone.find(who);
  const auto newest = m.boots.find(who);
  return gone != m.gone.end() && (newest == m.boots.end() || newest->second <= gone->second);
}

void change_checks::observe(const process& p, micros now) {
  auto& m = of(p);
  const bool after_tick = std::exchange(m.ticked, false);
  if (after_tick) {
    if (now - m.ticked_at > ms(4 * p.options.tick_ms))
      m.stood_still_until = now;
    m.ticked_at = now;
  }
  const auto* core = p.core();
  if (core == nullptr || core->current_status().role != raft::role_kind::leader) {
    m.leads_in = {};
    return;
  }
  const auto state = core->current_status();
  if (m.leads_in != state.current_term) {
    m.leads_in = state.current_term;
    m.leads_since = now;
    m.newest = state.active_config; // Inherited.
    m.gaps.clear();
  }
  if (after_tick)
    remember_silence(p, m, now);
  if (std::exchange(m.fed, false) || after_tick)
    remember_fed(p, m, now);
  if (state.active_config == m.newest)
    return;
  const auto& log = core->entries();
  for (auto i = std::max(log.first_index(), log_index{state.commit.value + 1});
       i <= state.last_log_position.index; ++i.value)
    if (const auto& x = log.entry_at(i); x.config && x.config->version > m.newest)
      proposed(p, m, x, now);
  m.newest = state.active_config;
}

change_checks::gap& change_checks::gap_of(memory& m, node_id id, micros now) {
  auto [found, fresh] = m.gaps.try_emplace(id);
  if (fresh)
    found->second.heard_at = now;
  return found->second;
}

void change_checks::remember_silence(const process& p, memory& m, micros now) const {
  for (const auto& x : p.core()->peers()) {
    auto& g = gap_of(m, x.peer.id, now);
    // A record that began anew hasn't heard of its peer yet.
    const bool heard = x.has_replied && !is_gone(m, x.peer)
                       && (!g.contacted || x.ticks_since_contact <= g.ticks);
    g.contacted = x.has_replied;
    if (heard) {
      g.answered_at = m.ticks;
      const auto length = now - g.heard_at;
      if (length >= g.longest || now - g.ended_at > ms(slack_ms(p))) {
        g.longest = length;
        g.ended_at = now;
      }
      g.heard_at = now;
    }
    g.ticks = x.ticks_since_contact;
  }
}

void change_checks::remember_fed(const process& p, memory& m, micros now) {
  for (const auto& x : p.core()->peers())
    if (x.has_replied && x.match.value > 0)
      gap_of(m, x.peer.id, now).fed_at = m.ticks;
}

void change_checks::proposed(const process& p, const memory& m, const raft::entry& x,
                             micros now) const {
  check_order(p, x);
  auto change = base::decode<membership::delta>(x.payload.view());
  require(static_cast<bool>(change), "a membership entry can be read", x.index.value);
  const auto& before = p.core()->config_at(log_index{x.index.value - 1});
  check_voters(p, m, *change, before);
  check_identity(p, m, *change, now);
  check_patience(p, m, *change, before, now);
}

void change_checks::check_order(const process& p, const raft::entry& x) const {
  const auto& core = *p.core();
  const auto state = core.current_status();
  require(core.entries().term_at(state.commit) == state.current_term,
          "no change is proposed before an entry of the leader's own term is committed",
          p.options.name, "version", x.config->version.value);
  require(core.committed_config().version.value + 1 == x.config->version.value,
          "no change is proposed before the last one is committed", p.options.name, "version",
          x.config->version.value);
  const auto& before = core.config_at(log_index{x.index.value - 1});
  const auto differing = without(before.voters, x.config->voters).size()
                         + without(x.config->voters, before.voters).size();
  const bool leaves = before.joint() && !x.config->joint() && differing == 0;
  const bool enters = !before.joint() && x.config->joint() && x.config->outgoing == before.voters;
  const bool simple = !before.joint() && !x.config->joint() && differing <= 1;
  require(leaves || enters || simple, "each quorum of a config meets each of the next",
          p.options.name, "version", x.config->version.value);
}

/// A change that can't be committed, or whose result couldn't commit anything, would end all.
void change_checks::check_voters(const process& p, const memory& m, const membership::delta& change,
                                 const raft::configuration& before) const {
  const auto& core = *p.core();
  const auto peers = core.peers();
  const auto fresh = without(change.config.voters, before.voters);
  if (change.op.event == lifecycle_event::leave
      || (fresh.empty() && change.config.voters.size() == before.voters.size()))
    return;
  const auto window = live_window_ms_ + slack_ms(p);
  // Or before it restarted, which begins the leader's record anew.
  const auto heard_within = [&](const raft::replica& who, std::uint64_t patience_ms) {
    const auto found = m.gaps.find(who.id);
    if (found == m.gaps.end())
      return false;
    const auto heard_at = std::max(found->second.answered_at, found->second.asked_at);
    return heard_at != 0 && (m.ticks - heard_at) * p.options.tick_ms <= patience_ms;
  };
  const auto live = std::count_if(
    change.config.voters.begin(), change.config.voters.end(), [&](const raft::replica& who) {
      const auto* x = find(peers, who);
      if (is_lost(p, who.id))
        return false;
      return who == core.self() || heard_within(who, window)
             || (x != nullptr && x->has_replied
                 && x->ticks_since_contact * p.options.tick_ms <= window);
    });
  require(static_cast<std::size_t>(live) * 2 > change.config.voters.size(),
          "a change leaves a live majority", p.options.name, to_string(change.op.event), "live",
          live, "of", change.config.voters.size());
  for (const auto& who : fresh) {
    const auto* x = find(peers, who);
    const auto lately = m.gaps.find(who.id);
    const bool was_fed = lately != m.gaps.end() && lately->second.fed_at != 0
                         && (m.ticks - lately->second.fed_at) * p.options.tick_ms <= slack_ms(p);
    require(was_fed || (x != nullptr && x->has_replied && x->match.value > 0),
            "whoever becomes a voter has begun to get the log", p.options.name,
            to_string(change.op.event), "node", who.id.value, "fed ticks ago",
            lately != m.gaps.end() ? m.ticks - lately->second.fed_at : m.ticks);
  }
}

/// How long the leader heard nothing of it, up to a moment ago: what it heard since, its controller
/// may not know yet.
std::uint64_t change_checks::silent_ms(const process& p, const memory& m, node_id id,
                                       micros now) const {
  const auto found = m.gaps.find(id);
  auto silent = std::numeric_limits<std::uint64_t>::max();
  if (found == m.gaps.end())
    return silent;
  const auto& g = found->second;
  if (g.asked_at != 0) {
    const bool lately = (m.ticks - g.asked_gap_ended_at) * p.options.tick_ms <= slack_ms(p);
    silent = std::max(m.ticks - g.asked_at, lately ? g.asked_gap : 0) * p.options.tick_ms;
  }
  if (g.answered_at != 0) {
    const bool lately = now - g.ended_at <= ms(slack_ms(p));
    silent = std::min(silent, std::max(now - g.heard_at, lately ? g.longest : 0) / 1'000);
  }
  return silent;
}

/// A name is taken over from whoever has been silent for so long that nobody lives there.
void change_checks::check_identity(const process& p, const memory& m,
                                   const membership::delta& change, micros now) const {
  if (change.op.event != lifecycle_event::re_register)
    return;
  constexpr std::uint64_t clocks_differ_percent = 125;
  const auto patience = live_window_ms_ - std::min(live_window_ms_, slack_ms(p));
  for (auto id : change.op.named) {
    const auto& row = *p.node->state_machine()->nodes().find(id);
    if (row.versions.kind != node_kind::durable && m.gone.count({id, row.storage}) != 0)
      continue; // It has shut down, and has no disk to return with.
    if (row.versions.kind == node_kind::worker && change.changed.back().address == row.address)
      continue; // An address has one process at a time.
    const auto silent = silent_ms(p, m, id, now);
    require(id != p.node->identity().id && silent >= patience * 100 / clocks_differ_percent,
            "a live node keeps its name", p.options.name, "node", id.value, "silent for", silent);
  }
}

/// Returns whether the voter gives up its vote because of its shutdown.
bool change_checks::check_yielding(const process& p, const memory& m,
                                   const membership::delta& change, const raft::replica& who) {
  if (!raft::contains_replica(change.config.learners, who))
    return false;
  if (who == p.core()->self() ? p.node->stopping() : m.stopping.count(who) != 0)
    return true;
  require(improves_zone_spread(p.node->state_machine()->nodes(), who.id, change.op.named.back()),
          "a voter becomes a learner only for its shutdown or its zone", p.options.name, "node",
          who.id.value);
  return false;
}

/// Automation waits: for silence, for its own experience.
void change_checks::check_patience(const process& p, const memory& m,
                                   const membership::delta& change,
                                   const raft::configuration& before, micros now) const {
  if (change.op.by != initiator::policy || change.op.event == lifecycle_event::leave)
    return;
  const auto gone = without(before.voters, change.config.voters);
  if (gone.size() == 1 && check_yielding(p, m, change, gone.front()))
    return;
  for (const auto& who : gone)
    require(who != p.core()->self(), "the policy doesn't take out the leader", p.options.name,
            to_string(change.op.event));
  if (change.op.event != lifecycle_event::replace)
    return;
  const auto& policy = p.node->state_machine()->nodes().policy();
  // A leader that stood still takes that time for silence of the others, and for listening.
  if (now < m.stood_still_until + ms(policy.leader_settle_ms + policy.replace_after_ms))
    return;
  constexpr micros clocks_differ_percent = 125;
  for (const auto& who : gone) {
    if (is_lost(p, who.id))
      continue; // By proof.
    require((now - m.leads_since) * clocks_differ_percent / 100 + ms(p.options.tick_ms)
              >= ms(policy.leader_settle_ms),
            "a new leader listens before it replaces anybody", p.options.name, "leads for",
            now - m.leads_since);
    if (const auto joining = without(change.config.voters, before.voters);
        joining.size() == 1
        && improves_zone_spread(p.node->state_machine()->nodes(), who.id, joining[0].id))
      continue;
    if (change.op.why.rfind("behind", 0) == 0) {
      require(faulty_disks_.count(who.storage) != 0,
              "a member that keeps up isn't replaced as behind", p.options.name, "node",
              who.id.value);
      continue;
    }
    const auto found = m.gaps.find(who.id);
    const auto heard_at = found != m.gaps.end() ? found->second.heard_at : m.leads_since;
    auto silent = now - std::min(now, heard_at);
    if (found != m.gaps.end() && now - found->second.ended_at <= ms(slack_ms(p)))
      silent = std::max(silent, found->second.longest);
    require(silent * clocks_differ_percent / 100 + ms(slack_ms(p)) >= ms(policy.replace_after_ms),
            "a member is replaced after it was silent for long", p.options.name, "node",
            who.id.value, "silent for", silent);
  }
}

} // namespace quorate::sim
