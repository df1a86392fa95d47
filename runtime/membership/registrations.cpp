#include "runtime/membership/registrations.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/membership/answers/reports.hpp"
#include "runtime/membership/feature_levels.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/labels.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

namespace {

node_record make_new_node_row(const nodes_config& config, const register_request& request,
                              node_id id) {
  node_record row;
  row.id = id;
  row.name = request.name;
  row.storage = request.storage;
  row.state = request.parked ? node_state::standby : node_state::auto_join;
  row.address = request.address;
  row.versions = versions_to_record(request.versions, config.feature_level());
  row.boot = request.boot;
  row.since = config_version{config.version().value + 1};
  row.why = lifecycle_event::register_node;
  row.by = initiator::node;
  return row;
}

result<void> check_register_request(const register_request& request) {
  if (request.name.empty() || request.name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a node name must have 1 to 255 bytes.");
  if (request.address.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a node address is limited to 255 bytes.");
  if (!request.storage)
    return make_error(errc::invalid_argument, "a node registers with a storage id.");
  return {};
}

/// Checks the guards for the last row in `rows`; the earlier rows have already passed. To avoid
/// quadratic cost, the guards see the earlier rows only if the new row's name or storage id
/// conflicts with one of them.
result<void> check_newest_batch_row(const nodes_config& config, const operation& op,
                                    const register_request& request,
                                    const std::vector<node_record>& rows, bool is_unique_in_batch) {
  if (auto fits = check_register_request(request); !fits)
    return fits;
  if (config.rows().size() + rows.size() > limits::nodes_max)
    return make_error(errc::too_many_nodes,
                      "the cluster has " + format_with_commas(limits::nodes_max)
                        + " nodes, which is the limit; remove nodes that are permanently gone.");
  const std::vector<move> moves{{rows.back().id, position::unknown, position_of(rows.back())}};
  auto context = make_guard_context(config, moves, op);
  const std::vector<node_record> alone{rows.back()};
  context.new_rows = is_unique_in_batch ? &alone : &rows;
  context.request = &request;
  if (auto legal = check_moves(context); !legal)
    return legal;
  // A node that already knows the cluster but has no row was removed. Its storage must never vote
  // again, even under a new id.
  if (request.cluster)
    return make_error(errc::node_removed,
                      "the storage of " + request.name
                        + " belongs to a removed node; start on empty storage to rejoin.");
  return {};
}

result<void> add_to_batch(const nodes_config& config, const operation& op,
                          const register_request& request, node_id id, registration_batch& batch) {
  const bool is_unique_in_batch = batch.names.count(request.name) == 0
                                  && batch.names_by_storage.count(request.storage) == 0;
  batch.rows.push_back(make_new_node_row(config, request, id));
  if (auto legal = check_newest_batch_row(config, op, request, batch.rows, is_unique_in_batch);
      !legal) {
    batch.rows.pop_back();
    return legal;
  }
  batch.names.insert(request.name);
  batch.names_by_storage.emplace(request.storage, request.name);
  return {};
}

/// Returns the row for a re-registered name. The parked state comes from the old row, not from the
/// request, because an operator set it.
node_record make_reregistered_row(const nodes_config& config, const register_request& request,
                                  const node_record& old) {
  auto row = make_new_node_row(config, request, config.next_id());
  const bool parked = old.state == node_state::standby && !mutated(mutant::wiped_standby_joins);
  row.state = parked ? node_state::standby : node_state::auto_join;
  row.why = lifecycle_event::re_register;
  return row;
}

result<void> check_not_joint(const nodes_config& config) {
  if (!config.is_joint())
    return {};
  return make_error(errc::transition_in_flight, "a joint change must complete first.");
}

} // namespace

// -- registering ----------------------------------------------------------------------------------

result<plan> plan_registrations(const nodes_config& config, const proposal& proposed) {
  delta draft;
  draft.op = operation_of(proposed);
  auto id = mutated(mutant::id_used_again) ? node_id{config.rows().rbegin()->first.value + 1}
                                           : config.next_id();
  registration_batch batch;
  for (const auto& request : proposed.registrations) {
    if (auto legal = add_to_batch(config, draft.op, request, id, batch); !legal)
      return legal.error();
    id = node_id{id.value + 1};
  }
  draft.changed = std::move(batch.rows);
  draft.next_id = id;
  return plan{false, config.finalize_delta(std::move(draft))};
}

result<void> add_registration(const nodes_config& config, const register_request& request,
                              registration_batch& batch) {
  operation op;
  op.event = lifecycle_event::register_node;
  op.by = initiator::node;
  const auto taken = static_cast<std::uint32_t>(batch.rows.size());
  return add_to_batch(config, op, request, node_id{config.next_id().value + taken}, batch);
}

// -- re-registration ------------------------------------------------------------------------------

bool is_reregistration(const nodes_config& config, const register_request& request) {
  const auto* holder = config.find_by_name(request.name);
  return holder != nullptr && holder->storage != request.storage;
}

result<plan> plan_re_registration(const nodes_config& config, const proposal& proposed,
                                  const observations& observed) {
  QUORATE_CHECK(proposed.registrations.size() == 1, "asked", proposed.registrations.size());
  const auto& request = proposed.registrations.front();
  if (auto fits = check_register_request(request); !fits)
    return fits.error();
  if (auto left = check_not_joint(config); !left)
    return left.error();
  const auto* old = config.find_by_name(request.name);
  if (old == nullptr)
    return make_error(errc::unknown_node, "no row has the name " + request.name + '.');
  delta draft;
  draft.op = operation_of(proposed);
  draft.op.named = {old->id};
  if (old->state == node_state::member) {
    draft.changed.push_back(*old);
    draft.changed.back().lost = true;
  } else {
    draft.removed.push_back(old->id);
  }
  draft.changed.push_back(make_reregistered_row(config, request, *old));
  draft.next_id = node_id{config.next_id().value + 1};
  const auto moves = config.moves_of(draft);
  auto context = make_guard_context(config, moves, draft.op);
  context.new_rows = &draft.changed;
  context.request = &request;
  context.leader_observations = &observed;
  if (auto legal = check_moves(context); !legal)
    return legal.error();
  return plan{false, config.finalize_delta(std::move(draft))};
}

// -- updates --------------------------------------------------------------------------------------

bool is_row_outdated(const nodes_config& config, const node_record& row, const node_news& report) {
  return row.address != report.address
         || !(row.versions
              == versions_to_record(report.versions, highest_common_feature_level(config, {})))
         || updated_labels(config, report).has_value();
}

std::optional<node_record> row_updated_from_report(const nodes_config& config,
                                                   const node_news& report) {
  const auto* row = config.find(report.id);
  // A delayed report from an earlier incarnation would revert the row.
  const bool is_stale = row != nullptr && report.boot.counter < row->boot.counter
                        && !mutated(mutant::old_life_moves_row);
  if (row == nullptr || row->lost || is_stale || !is_row_outdated(config, *row, report))
    return std::nullopt;
  auto after = *row;
  after.address = report.address;
  after.versions = versions_to_record(report.versions, highest_common_feature_level(config, {}));
  after.boot = report.boot;
  return after;
}

result<void> check_node_update(const nodes_config& config, const node_record& row) {
  const auto at = config.position_of(row.id);
  const std::vector<move> moves{{row.id, at, at}};
  const std::vector<node_record> rows{row};
  operation op;
  op.event = lifecycle_event::update;
  op.by = initiator::node;
  auto context = make_guard_context(config, moves, op);
  context.new_rows = &rows;
  const auto found = find_transition_rule(moves.front(), context);
  if (found.rule == nullptr)
    return make_error(found.refusal);
  for (auto g : found.rule->guards)
    if (g != guard::none && !guard_holds(g, moves.front(), context))
      return make_error(refusal_code_of(g), row.name + " at " + row.address + ": "
                                              + std::string{message_of(refusal_code_of(g))});
  return {};
}

result<plan> plan_node_updates(const nodes_config& config, const proposal& proposed) {
  if (auto left = check_not_joint(config); !left)
    return left.error();
  delta draft;
  draft.op = operation_of(proposed);
  for (const auto& report : proposed.updates) {
    if (config.find(report.id) == nullptr) {
      const bool removed = config.position_of(report.id) == position::removed;
      return make_error(removed ? errc::node_removed : errc::unknown_node,
                        to_string(report.id) + " has no row to update.");
    }
    draft.op.named.push_back(report.id);
    if (auto row = row_updated_from_report(config, report)) {
      draft.changed.push_back(std::move(*row));
      if (auto labels = updated_labels(config, report))
        draft.labels.push_back(std::move(*labels));
    }
  }
  std::sort(draft.labels.begin(), draft.labels.end(),
            [](const node_labels& a, const node_labels& b) { return a.node < b.node; });
  if (!draft.labels.empty())
    draft.op.why = "reported a new zone or client URL";
  set_row_feature_levels(config, draft.changed);
  for (const auto& row : draft.changed)
    if (!contains(draft.op.named, row.id))
      draft.op.named.push_back(row.id);
  if (draft.changed.empty())
    return plan{true, {}};
  const auto moves = config.moves_of(draft);
  auto context = make_guard_context(config, moves, draft.op);
  context.new_rows = &draft.changed;
  if (auto legal = check_moves(context); !legal)
    return legal.error();
  return plan{false, config.finalize_delta(std::move(draft))};
}

} // namespace quorate::membership
