#include "apps/quorate/verbs/objects.hpp"

namespace quorate::app {

namespace {

using object = service::json;
using service::id_json;
using service::ids_json;

/// Returns the error code's name, or null if there is no error.
object code_or_null(errc code) {
  return code == errc::none ? object{} : object(to_string(code));
}

object guard_object(const guard_report& report) {
  return {{"guard", report.guard},
          {"holds", report.holds},
          {"refusal", code_or_null(report.refusal)},
          {"node", id_json(report.node)},
          {"value", report.value}};
}

object move_object(const node_move& x) {
  return {{"node", id_json(x.node)}, {"name", x.name}, {"from", x.from}, {"to", x.to}};
}

template <class T>
object list_of(const std::vector<T>& items, object (*convert)(const T&)) {
  auto list = object::array();
  for (const auto& each : items)
    list.push_back(convert(each));
  return list;
}

} // namespace

object object_of(const transition_report& report) {
  return {{"event", to_string(report.event)},
          {"by", to_string(report.by)},
          {"nodes", ids_json(report.nodes)},
          {"from", report.from},
          {"to", report.to},
          {"possible", report.possible},
          {"refusal", code_or_null(report.refusal)},
          {"guards", list_of(report.guards, guard_object)}};
}

object object_of(const explanation& report) {
  return {{"node", to_string(report.node)},
          {"name", report.name},
          {"position", report.position},
          {"version", report.version.value},
          {"settled", report.settled},
          {"summary", report.summary},
          {"next", list_of<transition_report>(report.next, object_of)}};
}

object object_of(const change_preview& change) {
  return {{"event", to_string(change.event)},
          {"by", to_string(change.by)},
          {"why", change.why},
          {"version", change.version.value},
          {"joint", change.joint},
          {"moves", list_of(change.moves, move_object)},
          {"voters", ids_json(change.voters)},
          {"learners", ids_json(change.learners)},
          {"hands_over_to", id_json(change.hands_over_to)}};
}

object object_of(const intent_preview& x) {
  return {{"changes", x.changes},
          {"version", x.version.value},
          {"change", x.change ? object_of(*x.change) : object{}},
          {"waits_for", x.waits_for}};
}

object object_of(const membership_plan& plan) {
  auto intents = object::array();
  for (const auto& each : plan.intents)
    intents.push_back({{"event", to_string(each.event)},
                       {"op_id", id_json(each.op)},
                       {"waits_for", each.waits_for}});
  return {{"version", plan.version.value},
          {"leader", id_json(plan.leader)},
          {"members", plan.members},
          {"target_members", plan.target_members},
          {"learners", plan.learners},
          {"warm_spares", plan.warm_spares},
          {"paused_ms", plan.paused_ms},
          {"paused_by", plan.paused_by},
          {"summary", plan.summary},
          {"next", plan.next ? object_of(*plan.next) : object{}},
          {"nearest", plan.nearest ? object_of(*plan.nearest) : object{}},
          {"in_flight", plan.in_flight ? object_of(*plan.in_flight) : object{}},
          {"intents", intents},
          {"registrations_waiting", plan.registrations_waiting}};
}

object object_of(const op_report& report) {
  const bool known = report.state != op_state::unknown;
  return {{"op_id", to_string(report.op)},
          {"state", to_string(report.state)},
          {"event", known ? object(to_string(report.event)) : object{}},
          {"version", report.version ? object(report.version.value) : object{}},
          {"log_time_ms", report.log_time_ms},
          {"code", code_or_null(report.code)},
          {"sentence", report.sentence}};
}

object object_of(const refusal_record& x) {
  return {{"log_time_ms", x.log_time_ms}, {"event", to_string(x.event)}, {"by", to_string(x.by)},
          {"op_id", id_json(x.op)},       {"node", id_json(x.node)},     {"who", x.who},
          {"code", to_string(x.code)},    {"sentence", x.sentence},      {"times", x.times}};
}

} // namespace quorate::app
