#include "runtime/membership/answers/explain.hpp"

#include "runtime/membership/answers/reports.hpp"
#include "runtime/membership/intents.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace quorate::membership {

namespace {

proposal policy_proposal(lifecycle_event event, std::vector<node_id> subjects,
                         std::vector<node_id> incoming = {}) {
  proposal proposed;
  proposed.event = event;
  proposed.initiated_by = initiator::policy;
  proposed.subjects = std::move(subjects);
  proposed.incoming = std::move(incoming);
  proposed.fate = replaced_fate::auto_join;
  return proposed;
}

bool is_unhealthy(const nodes_config& config, const observations& seen, node_id member) {
  return config.find(member)->lost || seen.is_unresponsive(member);
}

/// Returns the learner that would replace a member, whether or not it has caught up.
std::vector<node_id> likely_replacement(const nodes_config& config, const observations& seen) {
  const auto ready = candidates(config, seen);
  if (!ready.empty())
    return {ready.front()};
  return config.learners().empty() ? std::vector<node_id>{}
                                   : std::vector<node_id>{*config.learners().begin()};
}

/// Returns the unhealthy member that the policy would replace first, if any.
std::vector<node_id> replaceable_member(const nodes_config& config, const observations& seen) {
  std::vector<node_id> out;
  for (auto id : config.members())
    if (is_unhealthy(config, seen, id))
      out.push_back(id);
  std::stable_sort(out.begin(), out.end(), [&](node_id a, node_id b) {
    const auto rank = [&](node_id id) {
      return config.find(id)->lost || seen.since_contact_ms(id) >= config.policy().replace_after_ms;
    };
    return rank(a) && !rank(b);
  });
  if (!out.empty())
    out.resize(1);
  return out;
}

std::vector<proposal> proposals_for_learner(const nodes_config& config, const observations& seen,
                                            node_id id) {
  std::vector<proposal> options;
  if (auto member = replaceable_member(config, seen); !member.empty())
    options.push_back(policy_proposal(lifecycle_event::replace, std::move(member), {id}));
  else if (const auto voter = crowded_voter(config, seen, id))
    options.push_back(policy_proposal(lifecycle_event::replace, {voter}, {id}));
  // Without a vacancy, a replacement is more relevant than a promotion.
  const bool grows = config.members().size() < config.policy().target_members;
  options.insert(grows ? options.begin() : options.end(),
                 policy_proposal(lifecycle_event::promote, {id}));
  if (!seen.caught_up(id))
    options.push_back(policy_proposal(lifecycle_event::give_up, {id}));
  return options;
}

std::vector<proposal> proposals_for_member(const nodes_config& config, const observations& seen,
                                           node_id id) {
  std::vector<proposal> options;
  if (config.members().size() > config.policy().target_members)
    options.push_back(policy_proposal(lifecycle_event::release, {id}));
  if (is_unhealthy(config, seen, id))
    options.push_back(
      policy_proposal(lifecycle_event::replace, {id}, likely_replacement(config, seen)));
  for (const auto learner : candidates(config, seen))
    if (options.empty() && crowded_voter(config, seen, learner) == id)
      options.push_back(policy_proposal(lifecycle_event::replace, {id}, {learner}));
  return options;
}

bool involves(const proposal& x, node_id id) {
  return std::count(x.subjects.begin(), x.subjects.end(), id) != 0
         || std::count(x.incoming.begin(), x.incoming.end(), id) != 0;
}

/// Returns the policy's next proposal, or none while a joint change is in progress.
std::optional<proposal> first_choice(const nodes_config& config, const observations& seen) {
  return config.joint() ? std::nullopt : next_transition(config, seen);
}

/// Returns the proposals that could apply next to a node in its position, most relevant first.
std::vector<proposal> possible_proposals(const nodes_config& config, const observations& seen,
                                         node_id node) {
  std::vector<proposal> options;
  switch (config.position_of(node)) {
  case position::auto_join_outsider:
    options.push_back(policy_proposal(lifecycle_event::admit, {node}));
    if (!seen.live(node))
      options.push_back(policy_proposal(lifecycle_event::remove, {node}));
    break;
  case position::auto_join_learner:
    options = proposals_for_learner(config, seen, node);
    break;
  case position::member_voter:
    options = proposals_for_member(config, seen, node);
    break;
  case position::standby_outsider:
    options.push_back(policy_proposal(lifecycle_event::activate, {node}));
    options.back().initiated_by = initiator::operator_;
    break;
  default:
    break;
  }
  // Report the policy's actual proposal, which may move other nodes too.
  if (const auto first = first_choice(config, seen); first && involves(*first, node))
    for (auto& proposed : options)
      if (proposed.event == first->event)
        proposed = *first;
  return options;
}

std::string summary_of(const explanation& about) {
  if (about.settled)
    return "member, nothing to do.";
  const auto beginning = about.position + ": ";
  if (about.next.empty())
    return beginning + "it waits for the joint change to complete.";
  const auto& first = about.next.front();
  const std::string event{to_string(first.event)};
  if (first.possible)
    return beginning + event + " is what the controller does next.";
  if (first.by == initiator::operator_)
    return beginning + first.guards.front().value + '.';
  return beginning + "waits for " + event + ". " + failed_guards_text(first) + '.';
}

explanation explain_removed(const nodes_config& config, node_id id) {
  explanation out;
  out.node = id;
  out.version = config.version();
  out.position = to_string(position::removed);
  out.settled = true;
  const auto* removal = config.find_removed(id);
  if (removal == nullptr) {
    out.summary = "removed: it was unresponsive for a long time, or was removed long ago; if it "
                  "returns, it rejoins under a new id.";
    return out;
  }
  out.name = removal->name;
  out.summary = "removed: its id is never used again; start it on empty storage to rejoin. Reason: "
                + removal->why + '.';
  return out;
}

std::vector<node_id> ids_of(const std::vector<raft::replica>& replicas) {
  std::vector<node_id> out;
  out.reserve(replicas.size());
  for (const auto& x : replicas)
    out.push_back(x.id);
  std::sort(out.begin(), out.end());
  return out;
}

/// Returns the outsider that is closest to admission. Compares only numbers, because there may be
/// thousands of outsiders.
node_id best_outsider(const nodes_config& config, const observations& seen) {
  using key = std::tuple<bool, bool, std::uint64_t, std::uint32_t>;
  node_id best{};
  key best_key;
  for (const auto& [id, row] : config.rows()) {
    if (position_of(row) != position::auto_join_outsider || row.lost
        || row.versions.kind == node_kind::worker)
      continue;
    const auto* node = seen.find(id);
    const bool stale = node == nullptr || node->known_version < row.since;
    const auto needed_ms = config.policy().stabilization_ms;
    const auto lacks_ms = needed_ms - std::min(needed_ms, seen.healthy_ms(id));
    const key lacks{!seen.has_recent_contact(id), stale, lacks_ms, row.give_ups};
    if (!best || lacks < best_key) {
      best = id;
      best_key = lacks;
    }
  }
  return best;
}

std::size_t failing_count(const transition_report& x) {
  return static_cast<std::size_t>(std::count_if(x.guards.begin(), x.guards.end(),
                                                [](const guard_report& g) { return !g.holds; }));
}

/// Returns reports of all transitions by which the policy could approach its target.
std::vector<transition_report> pending_transitions(const nodes_config& config,
                                                   const observations& seen) {
  const auto& policy = config.policy();
  const auto members = config.members().size();
  std::vector<node_id> nodes(config.members().begin(), config.members().end());
  nodes.insert(nodes.end(), config.learners().begin(), config.learners().end());
  if (members + config.learners().size() < policy.target_members + policy.warm_spares)
    if (const auto outsider = best_outsider(config, seen))
      nodes.push_back(outsider);
  std::vector<transition_report> out;
  for (auto id : nodes)
    for (const auto& proposed : possible_proposals(config, seen, id))
      if (proposed.event != lifecycle_event::remove
          && (proposed.event != lifecycle_event::promote || members < policy.target_members))
        out.push_back(report_proposal(config, seen, proposed, std::nullopt));
  return out;
}

std::string transition_text(const transition_report& x) {
  return std::string{to_string(x.event)} + " of " + list_text(x.nodes);
}

std::string cluster_size_text(const nodes_config& config) {
  const auto& policy = config.policy();
  return std::to_string(config.members().size()) + " of "
         + count_text(policy.target_members, "member") + ", "
         + count_text(config.learners().size(), "learner");
}

void describe_next(membership_plan& out, const nodes_config& config, const observations& seen,
                   const proposal& first) {
  if (auto planned = make_plan(config, first, seen)) {
    out.next = preview(config, planned->change, {});
    out.summary = std::string{to_string(first.event)} + " of " + list_text(first.subjects)
                  + " is next: " + first.reason + '.';
    return;
  }
  out.nearest = report_proposal(config, seen, first, first);
  out.summary = transition_text(*out.nearest) + " is next, and is refused. "
                + failed_guards_text(*out.nearest) + '.';
}

void describe_nearest(membership_plan& out, const nodes_config& config, const observations& seen) {
  auto all = pending_transitions(config, seen);
  const auto nearest = std::min_element(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return failing_count(a) < failing_count(b);
  });
  if (nearest != all.end()) {
    out.summary = cluster_size_text(config) + "; waits for " + transition_text(*nearest) + ". "
                  + failed_guards_text(*nearest) + '.';
    out.nearest = std::move(*nearest);
  } else if (config.members().size() < config.policy().target_members) {
    out.summary = cluster_size_text(config) + "; no other node is waiting to become a member.";
  } else {
    out.summary = cluster_size_text(config) + "; nothing to do.";
  }
}

} // namespace

result<explanation> explain(const nodes_config& config, const observations& seen, node_id node,
                            const std::string& busy) {
  const auto current = config.position_of(node);
  if (current == position::removed)
    return explain_removed(config, node);
  const auto* row = config.find(node);
  if (row == nullptr && !leaving(current))
    return make_error(errc::unknown_node, to_string(node) + " isn't in the nodes config.");
  explanation out;
  out.node = node;
  out.name = row != nullptr ? row->name : "";
  out.position = to_string(current);
  out.version = config.version();
  const auto first = first_choice(config, seen);
  for (const auto& proposed : possible_proposals(config, seen, node)) {
    out.next.push_back(report_proposal(config, seen, proposed, first));
    auto& last = out.next.back();
    if (!busy.empty() && !config.joint()) {
      last.guards.insert(last.guards.begin(),
                         {"nothing_in_flight", false, errc::transition_in_flight, {}, busy});
      last.possible = false;
      last.refusal = errc::transition_in_flight;
    }
  }
  out.settled = current == position::member_voter && out.next.empty();
  out.summary = summary_of(out);
  return out;
}

std::vector<node_move> with_node_names(const std::vector<move>& moves, const nodes_config& before,
                                       const delta& change) {
  std::vector<node_move> out;
  for (const auto& m : moves) {
    const auto* row = m.id ? before.find(m.id) : nullptr;
    if (m.id)
      out.push_back({m.id, row != nullptr ? row->name : "", std::string{to_string(m.from)},
                     std::string{to_string(m.to)}});
  }
  const auto is_before = [](const node_move& a, node_id b) { return a.node < b; };
  std::sort(out.begin(), out.end(),
            [](const node_move& a, const node_move& b) { return a.node < b.node; });
  // Use binary search, because a change may have thousands of rows.
  for (const auto& row : change.changed)
    if (const auto at = std::lower_bound(out.begin(), out.end(), row.id, is_before);
        at != out.end() && at->node == row.id)
      at->name = row.name;
  return out;
}

change_preview preview(const nodes_config& config, const delta& change, node_id hands_over_to) {
  change_preview out;
  out.event = change.op.event;
  out.by = change.op.by;
  out.why = change.op.why;
  out.version = change.version();
  out.joint = !change.outgoing.empty();
  out.voters = ids_of(change.config.voters);
  out.learners = ids_of(change.config.learners);
  out.hands_over_to = hands_over_to;
  if (change.base != config.version())
    return out;
  out.moves = with_node_names(config.moves_of(change), config, change);
  return out;
}

membership_plan next_steps(const nodes_config& config, const observations& seen) {
  membership_plan out;
  out.version = config.version();
  out.leader = seen.leader();
  out.members = static_cast<std::uint32_t>(config.members().size());
  out.target_members = config.policy().target_members;
  out.learners = static_cast<std::uint32_t>(config.learners().size());
  out.warm_spares = config.policy().warm_spares;
  if (config.joint())
    out.summary = "a joint change is completing.";
  else if (const auto first = first_choice(config, seen))
    describe_next(out, config, seen, *first);
  else
    describe_nearest(out, config, seen);
  out.paused_ms = paused_ms(config, seen);
  if (out.paused_ms != 0) {
    out.paused_by = config.pause().by;
    out.summary = pause_text(config, seen) + "; " + out.summary;
  }
  return out;
}

std::string deferral_text(const nodes_config& config, const observations& seen) {
  return "this leader hasn't heard from " + list_text(uncontacted_replicas(config, seen))
         + " yet; the request is evaluated in "
         + duration_text(seen.live_window_ms() - seen.leadership_age_ms()) + " at the latest";
}

result<intent_preview> dry_run(const nodes_config& config, const observations& seen,
                               const reconfigure_request& request) {
  intent_preview out;
  out.version = config.version();
  if (config.joint()) {
    out.waits_for = "the request is evaluated after the joint change completes";
    return out;
  }
  const auto verdict = evaluate_intent(config, seen, request);
  if (verdict.deferred) {
    out.waits_for = deferral_text(config, seen);
    return out;
  }
  if (verdict.reply) {
    if (verdict.reply->refusal.code != errc::none)
      return verdict.reply->refusal;
    out.version = verdict.reply->version;
    return out;
  }
  out.changes = true;
  out.change = preview(config, verdict.change, successor(config, seen, verdict.change));
  return out;
}

} // namespace quorate::membership
