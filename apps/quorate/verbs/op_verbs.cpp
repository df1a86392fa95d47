// `op …`, `history` and `refusals`: what has become of what was asked.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace quorate::app {

namespace {

constexpr std::uint64_t history_max = 1'000;

constexpr std::array events{
  lifecycle_event::provision, lifecycle_event::register_node, lifecycle_event::admit,
  lifecycle_event::promote,   lifecycle_event::give_up,       lifecycle_event::replace,
  lifecycle_event::release,   lifecycle_event::park,          lifecycle_event::activate,
  lifecycle_event::remove,    lifecycle_event::reconfigure,   lifecycle_event::re_register,
  lifecycle_event::update,    lifecycle_event::set_target,    lifecycle_event::set_policy,
  lifecycle_event::leave,     lifecycle_event::pause,         lifecycle_event::resume};
constexpr std::array initiators{initiator::operator_, initiator::policy, initiator::node};

/// The value with that name. Errors: `invalid_argument`, with all names.
template <class List>
result<typename List::value_type> one_of(const List& list, const std::string& option_name,
                                         const std::string& typed) {
  std::string names;
  for (const auto each : list) {
    if (to_string(each) == typed)
      return each;
    names += (names.empty() ? "" : ", ") + std::string{to_string(each)};
  }
  return make_error(errc::invalid_argument, "--" + option_name + " must be one of " + names
                                              + ", not '" + printable(typed) + "'.");
}

/// All of the filter but the node, for which the table has to be asked.
result<history_filter> filter_from(const invocation& given) {
  history_filter wanted;
  wanted.registrations = given.has("registrations");
  if (const auto typed = given.value("event")) {
    const auto event = one_of(events, "event", *typed);
    if (!event)
      return event.error();
    wanted.event = *event;
  }
  if (const auto typed = given.value("by")) {
    const auto by = one_of(initiators, "by", *typed);
    if (!by)
      return by.error();
    wanted.by = *by;
  }
  if (const auto typed = given.value("after")) {
    const auto version = parse_number(*typed, 0, UINT64_MAX);
    if (!version)
      return make_error(errc::invalid_argument, "--after: " + version.error().message);
    wanted.after = config_version{*version};
  }
  if (const auto typed = given.value("count")) {
    const auto count = parse_number(*typed, 1, history_max);
    if (!count)
      return make_error(errc::invalid_argument, "--count: " + count.error().message);
    wanted.count_max = static_cast<std::size_t>(*count);
  }
  return wanted;
}

json_object list_of(const std::vector<transition>& x) {
  auto list = json_object::array();
  for (const auto& each : x)
    list.push_back(service::transition_object(each));
  return list;
}

/// Returns the first nodes of each transition, because a batch of registrations may have thousands.
std::set<node_id> subjects_of(const std::vector<transition>& history) {
  constexpr std::size_t nodes_max = 4;
  std::set<node_id> ids;
  for (const auto& each : history)
    for (std::size_t i = 0; i < std::min(each.nodes.size(), nodes_max); ++i)
      ids.insert(each.nodes[i]);
  return ids;
}

int history(call& in) {
  auto wanted = filter_from(in.given());
  if (!wanted)
    return in.fail(wanted.error());
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  if (const auto typed = in.given().value("node")) {
    const auto candidates = table_for(membership, {*typed});
    if (!candidates)
      return in.fail(candidates.error());
    const auto id = node_named(*typed, *candidates);
    if (!id)
      return in.fail(id.error());
    wanted->node = *id;
  }
  const auto found = membership.history(*wanted);
  if (!found)
    return in.fail(found.error());
  const auto view = table_with(membership, subjects_of(*found));
  if (!view)
    return in.fail(view.error());
  return in.answer("cli-history",
                   {{"log_time_ms", view->log_time_ms}, {"transitions", list_of(*found)}},
                   text_of(*found, *view));
}

int refusals(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  const auto log = membership.refusals();
  if (!log)
    return in.fail(log.error());
  std::set<node_id> subjects;
  for (const auto& each : log->records)
    subjects.insert(each.node);
  const auto view = table_with(membership, subjects);
  if (!view)
    return in.fail(view.error());
  auto list = json_object::array();
  for (const auto& each : log->records)
    list.push_back(to_json_object(each));
  return in.answer(
    "cli-refusals",
    {{"log_time_ms", view->log_time_ms}, {"total", log->total}, {"refusals", std::move(list)}},
    text_of(*log, *view));
}

std::string text_of_ops(const membership_plan& plan, const std::vector<transition>& done,
                        const nodes_view& view) {
  const auto now_ms = view.log_time_ms;
  std::vector<std::vector<std::string>> rows{
    {"OP", "STATE", "EVENT", "NODES", "VERSION", "AGE", "NOTE"}};
  for (const auto& each : done)
    rows.push_back({to_string(each.op), "done", std::string{to_string(each.event)},
                    list_text(each.nodes, view), std::to_string(each.version.value),
                    rough_time(now_ms > each.log_time_ms ? now_ms - each.log_time_ms : 0),
                    each.why});
  for (const auto& each : plan.intents)
    rows.push_back({each.op ? to_string(each.op) : "-", "pending",
                    std::string{to_string(each.event)}, "-", "-", "-", each.waits_for});
  return table_text(rows);
}

int list_ops(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  history_filter by_operators;
  by_operators.by = initiator::operator_;
  auto done = membership.history(by_operators);
  if (!done)
    return in.fail(done.error());
  const auto view = table_with(membership, subjects_of(*done));
  if (!view)
    return in.fail(view.error());
  const auto plan = membership.plan();
  if (!plan)
    return in.fail(plan.error());
  auto pending = json_object::array();
  for (const auto& each : plan->intents)
    pending.push_back({{"op_id", service::id_json(each.op)},
                       {"event", to_string(each.event)},
                       {"waits_for", each.waits_for}});
  return in.answer(
    "cli-ops",
    {{"log_time_ms", view->log_time_ms}, {"pending", std::move(pending)}, {"done", list_of(*done)}},
    text_of_ops(*plan, *done, *view));
}

int show_op(call& in) {
  const auto op = parse_op_id(in.given().operands.front());
  if (!op)
    return in.fail(op.error());
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto report = (*reached)->membership().op(*op);
  if (!report)
    return in.fail(report.error());
  return in.answer("cli-op", to_json_object(*report), text_of(*report));
}

std::vector<option> history_options() {
  return {with_value("node", "NODE", "only entries that name this node"),
          with_value("event", "EVENT", "only this event, such as park or promote"),
          with_value("by", "WHO", "only changes requested by operator, policy or node"),
          with_value("after", "VERSION", "only later versions"),
          with_value("count", "N", "the number of newest entries, 1 to 1000; default 256"),
          with_value("registrations", "", "include batches of registrations")};
}

} // namespace

void add_op_verbs(verb_table& table) {
  table.push_back({"op ls",
                   "",
                   0,
                   0,
                   "list operator requests",
                   "Lists the requests in the leader's queue, and the completed requests among the "
                   "last 256 transitions.",
                   {{"op ls", "list them"}},
                   with_connection(),
                   list_ops});
  table.push_back(
    {"op show",
     "ID",
     1,
     1,
     "show the outcome of an operator request",
     "Use it after a membership command has exited with code 4. The state unknown "
     "doesn't prove that the request will never take effect. To be sure, retry with the "
     "same --op-id, which is idempotent.",
     {{"op show 0123456789abcdef0123456789abcdef", "done, pending, refused or unknown"}},
     with_connection(),
     show_op});
  table.push_back(
    {"history",
     "",
     0,
     0,
     "show the history of membership changes",
     "Lists the last 256 transitions, oldest first, and with --registrations the last "
     "64 batches of registrations. AGE is measured in log time, which doesn't advance "
     "while there is no leader.",
     {{"history --node n3", "the changes of n3"},
      {"history --by policy --count 10", "the latest changes by automation"}},
     with_connection(history_options()),
     history});
  table.push_back(
    {"refusals",
     "",
     0,
     0,
     "list the membership changes that the current leader has refused",
     "Lists the last 256 refusals; repetitions share one line. A new leader starts with "
     "an empty list.",
     {{"refusals", "which nodes were refused, and why"}},
     with_connection(),
     refusals});
}

} // namespace quorate::app
