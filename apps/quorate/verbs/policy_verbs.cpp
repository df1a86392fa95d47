// `policy …` and `bootstrap`: what the cluster wants of its membership, and its founding.
#include "quorate/endpoint.hpp"
#include "quorate/internal/addresses.hpp"
#include "quorate/option_list.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/change.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

namespace quorate::app {

namespace {

/// Parses assignments of the form `SETTING=VALUE`.
result<policy_change> change_from(const std::vector<std::string>& assignments) {
  policy_change change;
  for (const auto& each : assignments) {
    const auto equals = each.find('=');
    if (equals == std::string::npos)
      return make_error(errc::invalid_argument,
                        "'" + printable(each)
                          + "' isn't SETTING=VALUE, such as replace_after=10m.");
    if (auto turned = set_policy_value(change, each.substr(0, equals), each.substr(equals + 1));
        !turned)
      return turned.error();
  }
  return change;
}

/// A line for each knob: its name, its value, and what it is for.
std::vector<std::vector<std::string>> knob_rows(const membership_policy& policy) {
  std::vector<std::vector<std::string>> rows;
  for (const auto& each : settings_of(policy))
    rows.push_back({std::string{each.name}, each.text, std::string{each.help}});
  return rows;
}

int show(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  const auto view = table_for(membership);
  if (!view)
    return in.fail(view.error());
  auto rows = knob_rows(view->policy);
  rows.insert(rows.begin(), {"SETTING", "VALUE", "MEANING"});
  return in.answer(
    "cli-policy",
    {{"version", view->version.value}, {"policy", service::policy_object(view->policy)}},
    table_text(rows));
}

int set(call& in) {
  const auto change = change_from(in.given().operands);
  if (!change)
    return in.fail(change.error());
  intent what;
  what.done = "the policy is set";
  what.already = "the policy is unchanged";
  what.ask = [&](auto& to, op_id op) { return to.set_policy(*change, op); };
  what.preview = [&](auto& to) { return to.set_policy(*change); };
  return carry_out(in, what);
}

/// `done` is what a retry finds, too.
int tell_founding(call& in, cluster_access& cluster, const std::string& address,
                  const membership_change& change) {
  json_object body{{"changed", change.changed}, {"version", change.version.value}};
  auto name = std::string{"the cluster"};
  body["cluster"] = nullptr;
  body["fingerprint"] = nullptr;
  // A courtesy: the founding is done whether the node still answers or not.
  if (const auto seen = cluster.status(address); seen && seen->cluster) {
    body["cluster"] = seen->cluster_name;
    body["fingerprint"] = to_string(seen->cluster);
    name += ' ' + printable(seen->cluster_name) + " (" + to_string(seen->cluster) + ')';
  }
  const auto text = change.changed ? name + " is bootstrapped (version "
                                       + std::to_string(change.version.value) + ").\n"
                                   : name + " is already bootstrapped.\n";
  return in.answer("cli-provision", std::move(body), text);
}

/// What the node says of itself tells what a founding would do.
int preview_founding(call& in, cluster_access& cluster, const std::string& address) {
  const auto seen = cluster.status(address);
  if (!seen)
    return in.fail(seen.error());
  if (seen->halted.code != errc::none)
    return in.fail(seen->halted);
  const bool founded = static_cast<bool>(seen->cluster);
  if (const auto& reason = seen->waits_for;
      !founded && !in.given().has("force")
      && (reason.code == errc::initial_nodes_missing || reason.code == errc::initial_nodes_differ))
    return in.fail(reason);
  json_object body{{"changed", !founded}, {"version", seen->version.value}};
  body["cluster"] = founded ? json_object(seen->cluster_name) : json_object{};
  body["fingerprint"] = founded ? json_object(to_string(seen->cluster)) : json_object{};
  body["dry_run"] = true;
  return in.answer("cli-provision", std::move(body),
                   printable(seen->name)
                     + (founded ? " already belongs to " + printable(seen->cluster_name) + ".\n"
                                : " would bootstrap a cluster.\n"));
}

int provision(call& in) {
  const auto change = change_from(in.given().values("set"));
  if (!change)
    return in.fail(change.error());
  const auto policy = policy_of(in.given(), in.around().environment);
  if (!policy)
    return in.fail(policy.error());
  const auto& known = in.connection();
  if (!known)
    return in.fail(known.error());
  // It is for one node, so which one is no matter of chance.
  const auto addresses = in.given().operands.empty() ? known->addresses : in.given().operands;
  if (addresses.size() != 1)
    return in.misuse("a cluster is bootstrapped on one node: give exactly one address.");
  const auto address = without_url_scheme(addresses.front());
  auto reached = in.cluster(addresses.front());
  if (!reached)
    return in.fail(reached.error());
  if (in.given().has("dry-run"))
    return preview_founding(in, **reached, address);
  const auto done = (*reached)->provision(address, change->applied_to(*policy),
                                          in.given().has("force"));
  if (!done)
    return in.fail(done.error());
  return tell_founding(in, **reached, address, *done);
}

std::string knob_list() {
  auto rows = knob_rows({});
  for (auto& row : rows)
    row[0] = "  " + row[0];
  return table_text(rows);
}

} // namespace

void add_policy_verbs(verb_table& table) {
  table.push_back({"policy show",
                   "",
                   0,
                   0,
                   "show the membership policy",
                   "",
                   {{"policy show", "all settings"}},
                   with_connection(),
                   show});
  table.push_back(
    {"policy set",
     "SETTING=VALUE...",
     1,
     32,
     "change settings of the membership policy",
     "Other settings keep their values. Defaults:\n\n" + knob_list(),
     {{"policy set replace_after=10m", "replace members that have been dead for 10 minutes"},
      {"policy set replace_after=off warm_spares=2", "two settings at once"}},
     with_intent(),
     set});
}

void add_provision(verb_table& table) {
  auto own = policy_options();
  own.push_back(with_value("set", "SETTING=VALUE", "a policy setting, as in 'policy set'"));
  own.back().repeatable = true;
  own.push_back(with_value("dry-run", "",
                           "check whether the node can bootstrap a cluster, and change nothing"));
  own.push_back(with_value(
    "force", "", "assert that unresponsive initial nodes are permanently lost and hold no data"));
  table.push_back(
    {"bootstrap",
     "[ADDRESS]",
     0,
     1,
     "bootstrap a cluster on one node",
     "Run it once, on one node; the other nodes join through their seeds. Repeating it on the "
     "same node changes nothing. Two nodes that are bootstrapped separately form two clusters, "
     "which never merge. Nodes with --initial-nodes bootstrap automatically. If one of them is "
     "permanently lost before the bootstrap, --force bootstraps with the others, which must be a "
     "majority.",
     {{"bootstrap db1:7400", "bootstrap on db1"},
      {"bootstrap db1:7400 --target 5", "with a target of five members"},
      {"bootstrap db2:7400 --force", "db1 of --initial-nodes is lost"}},
     with_connection(std::move(own)),
     provision});
}

} // namespace quorate::app
