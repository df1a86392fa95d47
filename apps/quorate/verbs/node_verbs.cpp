// `node …` and `target`: who takes part.
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/change.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <utility>

namespace quorate::app {

namespace {

struct named_node {
  node_id id;
  std::string label;
};

/// The nodes that the operands name, by the leader's table.
result<std::vector<named_node>> named_nodes(call& in) {
  if (auto right = check_intent_options(in); !right)
    return right.error();
  auto reached = in.cluster();
  if (!reached)
    return reached.error();
  auto membership = (*reached)->membership();
  const auto view = table_for(membership, in.given().operands);
  if (!view)
    return view.error();
  std::vector<named_node> found;
  for (const auto& typed : in.given().operands) {
    const auto id = node_named(typed, *view);
    if (!id)
      return id.error();
    found.push_back({*id, label_of(*view, *id)});
  }
  return found;
}

bool is_at(const nodes_view& view, node_id id, node_state state) {
  const auto* row = find_row(view, id);
  return row != nullptr && row->record.state == state;
}

/// Looks at the leader's table, once that is at least as new as the change.
template <class F>
result<sight> look_at_table(membership_client& membership, const membership_change& change,
                            const std::vector<node_id>& nodes, F seen, const std::string& instead) {
  const auto view = table_with(membership, {nodes.begin(), nodes.end()});
  if (!view)
    return view.error();
  if (view->joint || view->version < change.version)
    return sight{false, "The change isn't applied at the leader yet."};
  return sight{seen(*view), instead};
}

/// A spare waits because there is no room: that is as far as it goes by itself.
result<sight> look_for_activated(membership_client& membership, node_id id) {
  const auto view = table_with(membership, {id});
  if (!view)
    return view.error();
  const auto* row = find_row(*view, id);
  if (row != nullptr && (row->record.state == node_state::member || row->record.learner))
    return sight{true, {}};
  const auto why = membership.explain(id);
  if (!why)
    return why.error();
  const bool spare = !why->next.empty() && why->next.front().refusal == errc::no_room;
  return sight{spare, why->summary};
}

int park(call& in) {
  const auto nodes = named_nodes(in);
  if (!nodes)
    return in.fail(nodes.error());
  const auto [id, label] = nodes->front();
  const bool force = in.given().has("force");
  intent wanted;
  wanted.node = id;
  wanted.done = label + " is parked";
  wanted.already = label + " is already parked";
  wanted.ask = [id = id, force](auto& to, op_id op) { return to.park(id, force, op); };
  wanted.preview = [id = id, force](auto& to) { return to.park(id, force); };
  wanted.look = [id = id](auto& membership, const auto& change) {
    return look_at_table(
      membership, change, {id},
      [id](const auto& view) { return is_at(view, id, node_state::standby); },
      "The node is no longer parked.");
  };
  return carry_out(in, wanted);
}

int activate(call& in) {
  const auto nodes = named_nodes(in);
  if (!nodes)
    return in.fail(nodes.error());
  const auto [id, label] = nodes->front();
  intent what;
  what.node = id;
  what.done = label + " is activated";
  what.already = label + " isn't parked";
  what.ask = [id = id](auto& to, op_id op) { return to.activate(id, op); };
  what.preview = [id = id](auto& to) { return to.activate(id); };
  what.look = [id = id](auto& membership, const auto&) {
    return look_for_activated(membership, id);
  };
  return carry_out(in, what);
}

int remove(call& in) {
  const auto nodes = named_nodes(in);
  if (!nodes)
    return in.fail(nodes.error());
  const auto [id, label] = nodes->front();
  const bool force = in.given().has("force");
  intent wanted;
  wanted.node = id;
  wanted.done = label + " is removed";
  wanted.already = label + " is already removed";
  wanted.ask = [id = id, force](auto& to, op_id op) { return to.remove(id, force, op); };
  wanted.preview = [id = id, force](auto& to) { return to.remove(id, force); };
  wanted.look = [id = id](auto& membership, const auto& change) {
    return look_at_table(
      membership, change, {id}, [id](const auto& view) { return find_row(view, id) == nullptr; },
      "The node is still in the node table.");
  };
  return carry_out(in, wanted);
}

result<replaced_becomes> fate_of(const std::string& word) {
  if (word == "standby")
    return replaced_becomes::standby;
  if (word == "auto_join")
    return replaced_becomes::auto_join;
  if (word == "removed")
    return replaced_becomes::removed;
  return make_error(errc::invalid_argument,
                    "--old-becomes must be standby, auto_join or removed, not '" + printable(word)
                      + "'.");
}

int replace(call& in) {
  const auto fate = fate_of(in.given().value("old-becomes").value_or("standby"));
  if (!fate)
    return in.fail(fate.error());
  const auto nodes = named_nodes(in);
  if (!nodes)
    return in.fail(nodes.error());
  const auto [from, from_label] = nodes->front();
  const auto [to, to_label] = nodes->back();
  intent wanted;
  wanted.node = from;
  wanted.done = to_label + " has replaced " + from_label;
  wanted.already = wanted.done + " already";
  wanted.waits_for_learner = true;
  wanted.ask = [from = from, to = to, fate = *fate](auto& membership, op_id op) {
    return membership.replace(from, to, fate, op);
  };
  wanted.preview = [from = from, to = to, fate = *fate](auto& dry) {
    return dry.replace(from, to, fate);
  };
  wanted.look = [from = from, to = to](auto& membership, const auto& change) {
    return look_at_table(
      membership, change, {from, to},
      [from, to](const auto& view) {
        return is_at(view, to, node_state::member) && !is_at(view, from, node_state::member);
      },
      "The members have changed again since.");
  };
  return carry_out(in, wanted);
}

int target(call& in) {
  const auto number = parse_number(in.given().operands.front(), 0, UINT32_MAX);
  if (!number)
    return in.misuse("the target: " + number.error().message);
  const auto wanted = static_cast<std::uint32_t>(*number);
  const bool even = in.given().has("allow-even");
  intent change;
  change.done = "the target is " + std::to_string(wanted) + " members";
  change.already = change.done + " already";
  change.ask = [=](auto& to, op_id op) { return to.set_target(wanted, even, op); };
  change.preview = [=](auto& to) { return to.set_target(wanted, even); };
  change.look = [wanted](auto& membership, const auto&) -> result<sight> {
    const auto plan = membership.plan();
    if (!plan)
      return plan.error();
    return sight{plan->members == wanted && !plan->in_flight, plan->summary};
  };
  // It may take nodes that aren't started yet.
  change.waits_by_default = false;
  return carry_out(in, change);
}

int explain(call& in) {
  const auto nodes = named_nodes(in);
  if (!nodes)
    return in.fail(nodes.error());
  auto reached = in.cluster();
  auto membership = (*reached)->membership();
  const auto why = membership.explain(nodes->front().id);
  if (!why)
    return in.fail(why.error());
  const auto view = table_with(membership, {why->node});
  if (!view)
    return in.fail(view.error());
  return in.answer("cli-explanation", to_json_object(*why), text_of(*why, *view));
}

constexpr const char* naming =
  "Specify a node by its name, or by its id, as in id:3 or 3. For a name that is a number, "
  "write name:3. JSON's form of an id, n3, is accepted only if no member has such a name.";

std::vector<option> with(std::vector<option> a, const std::vector<option>& b) {
  a.insert(a.end(), b.begin(), b.end());
  return a;
}

option old_becomes() {
  option x;
  x.name = "old-becomes";
  x.value = "STATE";
  x.help = "the new state of OLD: standby, auto_join or removed; default standby";
  return x;
}

option allow_even() {
  option x;
  x.name = "allow-even";
  x.help = "allow an even target, which tolerates no more failures than the next lower number";
  return x;
}

void add_parking(verb_table& to) {
  to.push_back(
    {"node park",
     "NODE",
     1,
     1,
     "park a node, so that automation leaves it out",
     std::string{
       "The node becomes standby. If it is a member, a caught-up spare replaces it in the "
       "same change, if one is available. "}
       + naming,
     {{"node park n3", "park n3"}, {"node park gamma --dry-run", "show what would change"}},
     with_intent(with({force_option()}, wait_options("the node is standby"))),
     park});
  to.push_back(
    {"node activate",
     "NODE",
     1,
     1,
     "let a parked node join again",
     std::string{"The node becomes auto_join, and the controller admits it when there is capacity. "
                 "The command waits until the node is a learner, a member or a spare, or else "
                 "reports why it isn't. "}
       + naming,
     {{"node activate n3", "activate n3, and wait until it has joined"}},
     with_intent(wait_options("the node is a learner, a member or a spare")),
     activate});
}

void add_replacing(verb_table& to) {
  to.push_back(
    {"node remove",
     "NODE",
     1,
     1,
     "remove a node permanently",
     std::string{"Its id and its data directory can never rejoin. "} + naming,
     {{"node remove n3", "remove n3"}, {"node remove n3 --force", "even below min_members"}},
     with_intent(with({force_option()}, wait_options("the node is removed"))),
     remove});
  to.push_back(
    {"node replace",
     "OLD NEW",
     2,
     2,
     "replace a member with another server",
     std::string{
       "Uses one joint consensus change, so the number of voters never drops. If NEW isn't "
       "a learner yet, it first takes the place of a warm spare, and the command waits "
       "until NEW has caught up. "}
       + naming,
     {{"node replace n1 n4", "n4 becomes a member, n1 standby"},
      {"node replace n1 n4 --old-becomes removed", "also remove n1"}},
     with_intent(with({old_becomes()}, wait_options("both nodes have their new states"))),
     replace});
}

} // namespace

void add_node_verbs(verb_table& table) {
  add_node_status_subcommands(table);
  table.push_back(
    {"node explain",
     "NODE",
     1,
     1,
     "explain a node's state",
     std::string{"Shows what the node waits for, and every guard with its current value. "}
       + naming,
     {{"node explain n3", "why n3 isn't a member"}},
     with_connection(),
     explain});
  add_parking(table);
  add_replacing(table);
  table.push_back(
    {"target",
     "N",
     1,
     1,
     "set the target number of members, 1 to 9",
     "The controller adds or releases members, one change at a time. The command waits for that "
     "only with --wait.",
     {{"target 5", "grow or shrink to five members"},
      {"target 5 --wait=5m", "also wait until there are five"}},
     with_intent(with({allow_even()}, wait_options("the cluster has that many members"))),
     target});
}

} // namespace quorate::app
