#include "runtime/membership/answers/replies.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/labels.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <set>
#include <utility>
#include <variant>

namespace quorate {

std::string_view to_string(op_state x) noexcept {
  switch (x) {
  case op_state::unknown:
    return "unknown";
  case op_state::pending:
    return "pending";
  case op_state::done:
    return "done";
  case op_state::refused:
    return "refused";
  }
  return "?";
}

namespace membership {

namespace {

/// Returns whether the filter selects an outsider's row by its state.
bool state_passes_filter(const node_record& row, const nodes_filter& filter) {
  return row.state == node_state::standby ? filter.parked : filter.waiting;
}

/// Returns the members, learners and outgoing voters.
std::set<node_id> replica_ids(const nodes_config& config) {
  auto found = config.members();
  found.insert(config.learners().begin(), config.learners().end());
  for (const auto& voter : config.outgoing_voters())
    found.insert(voter.id);
  return found;
}

/// Returns the replicas and the nodes that the filter names, without scanning all rows.
std::set<node_id> replica_and_requested_ids(const nodes_config& config,
                                            const nodes_filter& filter) {
  auto found = replica_ids(config);
  found.insert(filter.ids.begin(), filter.ids.end());
  for (const auto& name : filter.names)
    if (const auto* row = config.find_by_name(name))
      found.insert(row->id);
  return found;
}

/// O(rows).
void count_non_members(nodes_page& page, const nodes_config& config, const observations& observed) {
  auto& spares = page.spares.emplace();
  for (const auto& [id, row] : config.rows()) {
    const bool is_waiting = position_of(row) == position::auto_join_outsider
                            && !observed.is_presumed_dead(id);
    page.waiting += is_waiting ? 1 : 0;
    if (row.versions.kind == node_kind::worker)
      ++spares.workers;
    else if (row.state == node_state::standby)
      ++spares.parked;
    else if (is_waiting)
      ++spares.waiting;
    else if (row.learner && observed.is_ready(id))
      ++spares.warm;
  }
  page.waiting_servers = spares.waiting;
}

/// Adds the row to the page. If the page is full, sets the cursor for the next page instead and
/// returns false.
bool try_add_row(nodes_page& page, node_row row) {
  auto& rows = page.nodes.rows;
  if (rows.size() == limits::node_rows_per_page_max) {
    page.next = rows.back().record.id;
    return false;
  }
  rows.push_back(std::move(row));
  return true;
}

void add_replica_and_requested_rows(nodes_page& page, const nodes_config& config,
                                    const nodes_filter& filter) {
  const auto selected = replica_and_requested_ids(config, filter);
  for (auto at = selected.upper_bound(filter.after); at != selected.end(); ++at)
    if (const auto* row = config.find(*at);
        row != nullptr && !try_add_row(page, {*row, config.role_of(*at)}))
      return;
}

void add_matching_rows(nodes_page& page, const nodes_config& config, const nodes_filter& filter) {
  const auto selected = replica_and_requested_ids(config, filter);
  const auto& rows = config.rows();
  for (auto at = rows.upper_bound(filter.after); at != rows.end(); ++at) {
    const auto& row = at->second;
    if ((state_passes_filter(row, filter) || selected.count(row.id) != 0)
        && !try_add_row(page, {row, config.role_of(row.id)}))
      return;
  }
}

bool is_same_refusal(const refusal_record& a, const refusal_record& b) {
  return a.event == b.event && a.by == b.by && a.op == b.op && a.node == b.node && a.who == b.who
         && a.code == b.code;
}

bool matches_history_filter(const history_filter& filter, const transition& x) {
  const bool names = !filter.node || std::count(x.nodes.begin(), x.nodes.end(), filter.node) != 0;
  return names && (!filter.event || x.event == *filter.event) && (!filter.by || x.by == *filter.by)
         && (!filter.op || x.op == filter.op) && x.version > filter.after;
}

struct query_rejection_visitor {
  error reason;

  ops::question_reply operator()(const ops::explain_request&) {
    return ops::explain_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::plan_request&) {
    return ops::plan_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::dry_run_request&) {
    return ops::dry_run_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::op_request&) {
    return ops::op_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::history_request&) {
    return ops::history_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::refusals_request&) {
    return ops::refusals_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::health_request&) {
    return ops::health_reply{std::move(reason), {}};
  }
  ops::question_reply operator()(const ops::page_request&) {
    return ops::page_reply{std::move(reason), {}};
  }
};

/// Returns the refusal for a node that has an id but no row.
error missing_row_error(const nodes_config& config, const join_request& request) {
  const auto id = request.from.id;
  if (!id || id >= config.next_id())
    return make_error(errc::unknown_node, to_string(id) + " was never registered here.");
  if (config.find_tombstone(id) == nullptr)
    return make_error(
      errc::node_forgotten,
      to_string(id)
        + " was unresponsive for so long that it was removed; it rejoins under a new id.");
  return make_error(
    errc::node_removed,
    to_string(id)
      + " was removed from the cluster; its id is never used again. Start it on empty "
        "storage to rejoin.");
}

} // namespace

// -- heartbeats -----------------------------------------------------------------------------------

view make_outsider_view(const nodes_config& config, node_id for_node, node_id leader) {
  view out;
  out.version = config.version();
  out.leader = leader;
  for (auto id : config.members())
    out.members.push_back(*config.find(id));
  if (const auto* row = config.find(for_node))
    out.own = *row;
  return out;
}

join_reply make_join_reply(const nodes_config& config, const join_request& request,
                           node_id leader) {
  join_reply reply;
  reply.to = request.from.id;
  reply.boot = request.boot;
  if (request.cluster != config.identity().cluster) {
    reply.refusal = make_error(errc::foreign_cluster,
                               "this is cluster " + config.identity().name + " ("
                                 + to_string(config.identity().cluster)
                                 + "); the node belongs to another cluster.");
    return reply;
  }
  const auto* row = config.find(request.from.id);
  // Omit the member list if the node's copy is current. A node that has a log always gets the full
  // view.
  const bool same = row != nullptr && !request.has_log && request.known <= config.version()
                    && request.known >= std::max(row->since, config.last_member_change());
  if (same) {
    reply.current.version = config.version();
    reply.current.leader = leader;
  } else {
    reply.current = make_outsider_view(config, request.from.id, leader);
  }
  reply.role = config.role_of(request.from.id);
  if (row == nullptr) {
    reply.refusal = missing_row_error(config, request);
    return reply;
  }
  if (row->storage != request.from.storage) {
    reply.current.own.reset();
    reply.refusal = make_error(errc::storage_id_differs,
                               row->name + " registered with another storage.");
    return reply;
  }
  if (row->lost) {
    reply.refusal = make_error(
      errc::storage_lost,
      "a node with an empty disk has taken over the name of " + row->name + " ("
        + to_string(row->id)
        + "), so this storage can never vote again. Start it on empty storage to rejoin.");
    return reply;
  }
  if (row->state == node_state::standby && request.wants_join)
    reply.refusal = make_error(errc::parked, row->name + " was parked at version "
                                               + std::to_string(row->since.value)
                                               + "; only an operator's activate makes it join.");
  else if (request.known < row->since)
    reply.refusal = make_error(errc::stale_record,
                               "the node's view is of version "
                                 + std::to_string(request.known.value) + ", its record of "
                                 + std::to_string(row->since.value) + "; here is the current one.");
  return reply;
}

// -- node queries ---------------------------------------------------------------------------------

result<nodes_page> make_nodes_page(const nodes_config& config, const observations& observed,
                                   const nodes_filter& filter) {
  if (filter.names.size() + filter.ids.size() > limits::nodes_per_query_max)
    return make_error(errc::invalid_argument, "a query is limited to 64 nodes.");
  nodes_page out;
  auto& nodes = out.nodes;
  nodes.version = config.version();
  nodes.leader = observed.leader();
  nodes.cluster_name = config.identity().name;
  nodes.cluster = config.identity().cluster;
  nodes.policy = config.policy();
  nodes.pause = config.pause();
  nodes.log_time_ms = log_time_ms(config, observed);
  nodes.joint = config.is_joint();
  out.parked = config.parked_count();
  count_non_members(out, config, observed);
  if (filter.parked || filter.waiting)
    add_matching_rows(out, config, filter);
  else
    add_replica_and_requested_rows(out, config, filter);
  add_labels(nodes, config);
  return out;
}

health_report make_health_report(const nodes_config& config, node_id leader, const log_seen& log) {
  health_report out;
  out.leader = leader;
  out.leader_term = log.leader_term;
  out.entry = log.entry;
  out.version = config.version();
  for (const auto id : replica_ids(config)) {
    const auto* row = config.find(id);
    if (row == nullptr)
      continue; // A removed node that still votes until the joint change completes.
    member_health health;
    health.node = id;
    health.voter = row->state == node_state::member;
    const auto observed = std::find_if(log.replicas.begin(), log.replicas.end(),
                                       [id](const replica_seen& x) { return x.id == id; });
    auto stored = id == leader ? log.durable : log_index{};
    if (observed != log.replicas.end()) {
      stored = observed->match;
      health.silent_ms = observed->silent_ms;
    }
    health.written = stored >= log.entry && !row->lost
                     && (observed == log.replicas.end()
                         || observed->condition == replica_condition::ready);
    health.lacks = log.entry > stored ? log.entry.value - stored.value : 0;
    out.nodes.push_back(health);
  }
  return out;
}

// -- history --------------------------------------------------------------------------------------

void recent_refusals::add(refusal_record record) {
  ++log_.total;
  auto& kept = log_.records;
  if (!kept.empty() && is_same_refusal(kept.back(), record)) {
    record.times = kept.back().times + 1;
    kept.back() = std::move(record);
    return;
  }
  if (kept.size() == limits::refusals_retained_max)
    kept.erase(kept.begin());
  kept.push_back(std::move(record));
}

const refusal_record* recent_refusals::find(const op_id& op) const {
  if (!op)
    return nullptr;
  const auto& kept = log_.records;
  const auto found = std::find_if(kept.rbegin(), kept.rend(),
                                  [&op](const refusal_record& x) { return x.op == op; });
  return found != kept.rend() ? &*found : nullptr;
}

refusal_record to_refusal_record(const refused& refusal) {
  refusal_record out;
  out.log_time_ms = refusal.log_time_ms;
  out.event = refusal.event;
  out.by = refusal.by;
  out.op = refusal.op;
  out.node = refusal.node;
  out.who = refusal.who;
  out.code = refusal.why.code;
  out.sentence = refusal.why.message.empty() ? std::string{message_of(refusal.why.code)}
                                             : refusal.why.message;
  return out;
}

std::vector<transition> select_history(const nodes_config& config, const history_filter& filter) {
  std::vector<transition> out;
  const auto add = [&](const auto& ring) {
    std::copy_if(ring.begin(), ring.end(), std::back_inserter(out),
                 [&filter](const transition& x) { return matches_history_filter(filter, x); });
  };
  add(config.history());
  if (filter.registrations || filter.event == lifecycle_event::register_node) {
    add(config.registration_history());
    std::sort(out.begin(), out.end(),
              [](const transition& a, const transition& b) { return a.version < b.version; });
  }
  if (out.size() > filter.count_max)
    out.erase(out.begin(), out.end() - static_cast<std::ptrdiff_t>(filter.count_max));
  return out;
}

// -- query refusals -------------------------------------------------------------------------------

ops::question_reply reject_query(const ops::question& query, error reason) {
  return std::visit(query_rejection_visitor{std::move(reason)}, query);
}

} // namespace membership

} // namespace quorate
