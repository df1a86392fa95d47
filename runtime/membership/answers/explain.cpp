#include "runtime/membership/answers/explain.hpp"

#include "runtime/membership/answers/reports.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/membership/intents.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/membership/policy.hpp"
#include "runtime/membership/repair.hpp"
#include "runtime/membership/zones.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

namespace quorate::membership {

namespace {

proposal make_hypothetical_proposal(lifecycle_event event, std::vector<node_id> subjects,
                                    std::vector<node_id> incoming = {}) {
  proposal proposed;
  proposed.event = event;
  proposed.initiated_by = initiator::policy;
  proposed.target_nodes = std::move(subjects);
  proposed.replacement_learners = std::move(incoming);
  proposed.replaced_member_state = replaced_fate::auto_join;
  return proposed;
}

bool is_unhealthy(const nodes_config& config, const observations& observed, node_id member) {
  return config.find(member)->lost || observed.is_unresponsive(member);
}

/// Returns the learner that would replace a member, whether or not it has caught up.
std::vector<node_id> likely_replacement_learner(const nodes_config& config,
                                                const observations& observed) {
  const auto ready = promotion_candidates(config, observed);
  if (!ready.empty())
    return {ready.front()};
  return config.learners().empty() ? std::vector<node_id>{}
                                   : std::vector<node_id>{*config.learners().begin()};
}

/// Returns the unhealthy member that the policy would replace first, if any.
std::vector<node_id> replaceable_member(const nodes_config& config, const observations& observed) {
  std::vector<node_id> out;
  for (auto id : config.members())
    if (is_unhealthy(config, observed, id))
      out.push_back(id);
  std::stable_sort(out.begin(), out.end(), [&](node_id a, node_id b) {
    const auto rank = [&](node_id id) {
      return config.find(id)->lost
             || observed.ms_since_last_contact(id) >= config.policy().replace_after_ms;
    };
    return rank(a) && !rank(b);
  });
  if (!out.empty())
    out.resize(1);
  return out;
}

std::vector<proposal> proposals_for_learner(const nodes_config& config,
                                            const observations& observed, node_id id) {
  std::vector<proposal> options;
  if (const auto departing = departing_members(config, observed); !departing.empty())
    options.push_back(make_exchange_proposal(config, departing.front(), id, {}));
  else if (auto member = replaceable_member(config, observed); !member.empty())
    options.push_back(
      make_hypothetical_proposal(lifecycle_event::replace, std::move(member), {id}));
  else if (const auto voter = voter_in_overfull_zone(config, observed, id))
    options.push_back(make_exchange_proposal(config, voter, id, {}));
  // List the promotion first only if the cluster is below its target size; otherwise the
  // replacement is more relevant.
  const bool grows = config.members().size() < config.policy().target_members;
  options.insert(grows ? options.begin() : options.end(),
                 make_hypothetical_proposal(lifecycle_event::promote, {id}));
  if (!observed.is_caught_up(id))
    options.push_back(make_hypothetical_proposal(lifecycle_event::give_up, {id}));
  return options;
}

std::vector<proposal> proposals_for_member(const nodes_config& config, const observations& observed,
                                           node_id id) {
  std::vector<proposal> options;
  if (config.members().size() > config.policy().target_members)
    options.push_back(make_hypothetical_proposal(lifecycle_event::release, {id}));
  const bool departs = is_departing(config, observed, id);
  if (departs || is_unhealthy(config, observed, id)) {
    options.push_back(make_hypothetical_proposal(lifecycle_event::replace, {id},
                                                 likely_replacement_learner(config, observed)));
    options.back().keeps_log = departs;
  }
  for (const auto learner : promotion_candidates(config, observed))
    if (options.empty() && voter_in_overfull_zone(config, observed, learner) == id)
      options.push_back(make_exchange_proposal(config, id, learner, {}));
  return options;
}

bool proposal_involves_node(const proposal& x, node_id id) {
  return std::count(x.target_nodes.begin(), x.target_nodes.end(), id) != 0
         || std::count(x.replacement_learners.begin(), x.replacement_learners.end(), id) != 0;
}

/// Returns the policy's next proposal, or none while a joint change is in progress.
std::optional<proposal> next_policy_proposal(const nodes_config& config,
                                             const observations& observed) {
  return config.is_joint() ? std::nullopt : next_transition(config, observed);
}

/// Returns the proposals that could apply next to a node in its position, most relevant first.
std::vector<proposal> possible_proposals(const nodes_config& config, const observations& observed,
                                         node_id node) {
  std::vector<proposal> options;
  switch (config.position_of(node)) {
  case position::auto_join_outsider:
    options.push_back(make_hypothetical_proposal(lifecycle_event::admit, {node}));
    if (!observed.is_live(node))
      options.push_back(make_hypothetical_proposal(lifecycle_event::remove, {node}));
    break;
  case position::auto_join_learner:
    options = proposals_for_learner(config, observed, node);
    break;
  case position::member_voter:
    options = proposals_for_member(config, observed, node);
    break;
  case position::standby_outsider:
    options.push_back(make_hypothetical_proposal(lifecycle_event::activate, {node}));
    options.back().initiated_by = initiator::operator_;
    break;
  default:
    break;
  }
  // Report the policy's actual proposal, which may move other nodes too.
  if (const auto first = next_policy_proposal(config, observed);
      first && proposal_involves_node(*first, node))
    for (auto& proposed : options)
      if (proposed.event == first->event)
        proposed = *first;
  return options;
}

std::string summarize_explanation(const nodes_config& config, const explanation& about) {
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
  return beginning + "waits for " + event + ". " + describe_failed_guards(config, first) + '.';
}

explanation explain_removed_node(const nodes_config& config, node_id id) {
  explanation out;
  out.node = id;
  out.version = config.version();
  out.position = to_string(position::removed);
  out.settled = true;
  const auto* removal = config.find_tombstone(id);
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

/// Returns the outsider that is closest to being admitted as a learner. Uses a cheap numeric
/// ranking instead of full guard reports, because there may be thousands of outsiders.
node_id best_admission_candidate(const nodes_config& config, const observations& observed) {
  using key = std::tuple<bool, bool, std::uint64_t, std::uint32_t>;
  node_id best{};
  key best_key;
  for (const auto& [id, row] : config.rows()) {
    if (position_of(row) != position::auto_join_outsider || row.lost
        || row.versions.kind == node_kind::worker)
      continue;
    const auto* node = observed.find(id);
    const bool stale = node == nullptr || node->known_config_version < row.since;
    const auto needed_ms = required_stabilization_ms(config, observed);
    const auto lacks_ms = needed_ms - std::min(needed_ms, observed.healthy_for_ms(id));
    const key lacks{!observed.has_recent_contact(id) || (node != nullptr && node->has_full_disk)
                      || !has_memory_for_learner(config, observed, id, initiator::policy),
                    stale, lacks_ms, row.give_ups};
    if (!best || lacks < best_key) {
      best = id;
      best_key = lacks;
    }
  }
  return best;
}

std::size_t count_failed_guards(const transition_report& x) {
  return static_cast<std::size_t>(std::count_if(x.guards.begin(), x.guards.end(),
                                                [](const guard_report& g) { return !g.holds; }));
}

/// Returns reports of all transitions by which the policy could approach its target.
std::vector<transition_report> pending_transitions(const nodes_config& config,
                                                   const observations& observed) {
  const auto& policy = config.policy();
  const auto members = config.members().size();
  std::vector<node_id> nodes(config.members().begin(), config.members().end());
  nodes.insert(nodes.end(), config.learners().begin(), config.learners().end());
  if (has_room_for_learner(config))
    if (const auto outsider = best_admission_candidate(config, observed))
      nodes.push_back(outsider);
  std::vector<transition_report> out;
  for (auto id : nodes)
    for (const auto& proposed : possible_proposals(config, observed, id))
      if (proposed.event != lifecycle_event::remove
          && (proposed.event != lifecycle_event::promote || members < policy.target_members))
        out.push_back(make_proposal_report(config, observed, proposed, std::nullopt));
  return out;
}

std::string transition_text(const nodes_config& config, const transition_report& x) {
  return std::string{to_string(x.event)} + " of " + format_node_names(config, x.nodes);
}

std::string cluster_size_text(const nodes_config& config) {
  const auto& policy = config.policy();
  return std::to_string(config.members().size()) + " of "
         + format_count(policy.target_members, "member") + ", "
         + format_count(config.learners().size(), "learner");
}

void describe_next_transition(membership_plan& out, const nodes_config& config,
                              const observations& observed, const proposal& first) {
  if (auto planned = make_plan(config, first, observed)) {
    out.next = make_change_preview(config, planned->change, {});
    out.summary = std::string{to_string(first.event)} + " of "
                  + format_node_names(config, first.target_nodes) + " is next: " + first.reason
                  + '.';
    return;
  }
  out.nearest = make_proposal_report(config, observed, first, first);
  out.summary = transition_text(config, *out.nearest) + " is next, and is refused. "
                + describe_failed_guards(config, *out.nearest) + '.';
}

void describe_blocked_transition(membership_plan& out, const nodes_config& config,
                                 const observations& observed) {
  auto all = pending_transitions(config, observed);
  const auto nearest = std::min_element(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return count_failed_guards(a) < count_failed_guards(b);
  });
  if (nearest != all.end()) {
    out.summary = cluster_size_text(config) + "; waits for " + transition_text(config, *nearest)
                  + ". " + describe_failed_guards(config, *nearest) + '.';
    out.nearest = std::move(*nearest);
  } else if (config.members().size() < config.policy().target_members) {
    out.summary = cluster_size_text(config) + "; no other node is waiting to become a member.";
  } else {
    out.summary = cluster_size_text(config) + "; nothing to do.";
  }
}

} // namespace

result<explanation> explain(const nodes_config& config, const observations& observed, node_id node,
                            const std::string& busy) {
  const auto current = config.position_of(node);
  if (current == position::removed)
    return explain_removed_node(config, node);
  const auto* row = config.find(node);
  if (row == nullptr && !is_leaving_position(current))
    return make_error(errc::unknown_node, to_string(node) + " isn't in the nodes config.");
  explanation out;
  out.node = node;
  out.name = row != nullptr ? row->name : "";
  out.position = to_string(current);
  out.version = config.version();
  const auto first = next_policy_proposal(config, observed);
  for (const auto& proposed : possible_proposals(config, observed, node)) {
    out.next.push_back(make_proposal_report(config, observed, proposed, first));
    auto& last = out.next.back();
    for (const auto& each : moves_of(config, proposed).value_or(std::vector<move>{}))
      if (each.id == node) {
        last.from = to_string(each.from);
        last.to = to_string(each.to);
      }
    if (!busy.empty() && !config.is_joint()) {
      last.guards.insert(last.guards.begin(),
                         {"nothing_in_flight", false, errc::transition_in_flight, {}, busy});
      last.possible = false;
      last.refusal = errc::transition_in_flight;
    }
  }
  out.settled = current == position::member_voter && out.next.empty();
  out.summary = summarize_explanation(config, out);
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

change_preview make_change_preview(const nodes_config& config, const delta& change,
                                   node_id hands_over_to) {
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

membership_plan describe_policy_plan(const nodes_config& config, const observations& observed) {
  membership_plan out;
  out.version = config.version();
  out.leader = observed.leader();
  out.members = static_cast<std::uint32_t>(config.members().size());
  out.target_members = config.policy().target_members;
  out.learners = static_cast<std::uint32_t>(config.learners().size());
  out.warm_spares = config.policy().warm_spares;
  if (config.is_joint())
    out.summary = "a joint change is completing.";
  else if (const auto first = next_policy_proposal(config, observed))
    describe_next_transition(out, config, observed, *first);
  else
    describe_blocked_transition(out, config, observed);
  out.paused_ms = remaining_pause_ms(config, observed);
  if (out.paused_ms != 0) {
    out.paused_by = config.pause().by;
    out.summary = describe_automation_pause(config, observed) + "; " + out.summary;
  }
  return out;
}

std::string describe_intent_deferral(const nodes_config& config, const observations& observed) {
  return "this leader hasn't heard from "
         + format_node_names(config, uncontacted_replicas(config, observed))
         + " yet; the request is evaluated in "
         + duration_text(observed.liveness_window_ms() - observed.leadership_age_ms())
         + " at the latest";
}

result<intent_preview> dry_run(const nodes_config& config, const observations& observed,
                               const reconfigure_request& request) {
  intent_preview out;
  out.version = config.version();
  if (config.is_joint()) {
    out.waits_for = "the request is evaluated after the joint change completes";
    return out;
  }
  const auto verdict = evaluate_intent(config, observed, request);
  if (verdict.deferred) {
    out.waits_for = describe_intent_deferral(config, observed);
    return out;
  }
  if (verdict.is_preparation) {
    out.waits_for = "the new node must first become a learner, and catch up";
    if (verdict.change.op.event == lifecycle_event::give_up)
      out.waits_for += "; the spare " + format_node_names(config, verdict.change.op.named)
                       + " gives up its place for that";
    return out;
  }
  if (verdict.reply) {
    if (verdict.reply->refusal.code != errc::none)
      return verdict.reply->refusal;
    out.version = verdict.reply->version;
    return out;
  }
  out.changes = true;
  out.change = make_change_preview(config, verdict.change,
                                   pick_next_leader(config, observed, verdict.change));
  return out;
}

} // namespace quorate::membership
