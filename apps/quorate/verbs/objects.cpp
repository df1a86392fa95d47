#include "apps/quorate/verbs/objects.hpp"

namespace quorate::app {

namespace {

using object = service::json;
using service::id_json;
using service::ids_json;

/// Returns the error code's name, or null if there is no error.
object error_code_to_json(errc code) {
  return code == errc::none ? object{} : object(to_string(code));
}

object guard_report_to_json(const guard_report& report) {
  return {{"guard", report.guard},
          {"holds", report.holds},
          {"refusal", error_code_to_json(report.refusal)},
          {"node", id_json(report.node)},
          {"value", report.value}};
}

object node_move_to_json(const node_move& x) {
  return {{"node", id_json(x.node)}, {"name", x.name}, {"from", x.from}, {"to", x.to}};
}

template <class T>
object to_json_array(const std::vector<T>& items, object (*convert)(const T&)) {
  auto list = object::array();
  for (const auto& each : items)
    list.push_back(convert(each));
  return list;
}

} // namespace

object to_json_object(const transition_report& report) {
  return {{"event", to_string(report.event)},
          {"by", to_string(report.by)},
          {"nodes", ids_json(report.nodes)},
          {"from", report.from},
          {"to", report.to},
          {"possible", report.possible},
          {"refusal", error_code_to_json(report.refusal)},
          {"guards", to_json_array(report.guards, guard_report_to_json)}};
}

object to_json_object(const explanation& report) {
  return {{"node", service::node_key(report.node)},
          {"name", report.name},
          {"position", report.position},
          {"version", report.version.value},
          {"settled", report.settled},
          {"summary", report.summary},
          {"next", to_json_array<transition_report>(report.next, to_json_object)}};
}

object to_json_object(const change_preview& change) {
  return {{"event", to_string(change.event)},
          {"by", to_string(change.by)},
          {"why", change.why},
          {"version", change.version.value},
          {"joint", change.joint},
          {"moves", to_json_array(change.moves, node_move_to_json)},
          {"voters", ids_json(change.voters)},
          {"learners", ids_json(change.learners)},
          {"hands_over_to", id_json(change.hands_over_to)}};
}

object to_json_object(const intent_preview& x) {
  return {{"changes", x.changes},
          {"version", x.version.value},
          {"change", x.change ? to_json_object(*x.change) : object{}},
          {"waits_for", x.waits_for}};
}

object to_json_object(const membership_plan& plan) {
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
          {"next", plan.next ? to_json_object(*plan.next) : object{}},
          {"nearest", plan.nearest ? to_json_object(*plan.nearest) : object{}},
          {"in_flight", plan.in_flight ? to_json_object(*plan.in_flight) : object{}},
          {"intents", intents},
          {"registrations_waiting", plan.registrations_waiting}};
}

object to_json_object(const op_report& report) {
  const bool known = report.state != op_state::unknown;
  return {{"op_id", to_string(report.op)},
          {"state", to_string(report.state)},
          {"event", known ? object(to_string(report.event)) : object{}},
          {"version", report.version ? object(report.version.value) : object{}},
          {"log_time_ms", report.log_time_ms},
          {"code", error_code_to_json(report.code)},
          {"sentence", report.sentence}};
}

object to_json_object(const refusal_record& x) {
  return {{"log_time_ms", x.log_time_ms}, {"event", to_string(x.event)}, {"by", to_string(x.by)},
          {"op_id", id_json(x.op)},       {"node", id_json(x.node)},     {"who", x.who},
          {"code", to_string(x.code)},    {"sentence", x.sentence},      {"times", x.times}};
}

} // namespace quorate::app
