// `leader …`: who leads.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

namespace quorate::app {

namespace {

int transfer(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  const auto view = table_for(membership, in.given().operands);
  if (!view)
    return in.fail(view.error());
  node_id to;
  if (!in.given().operands.empty()) {
    const auto named = node_named(in.given().operands.front(), *view);
    if (!named)
      return in.fail(named.error());
    to = *named;
  }
  const bool dry = in.given().has("dry-run");
  const auto moved = dry ? membership.dry_run().transfer_leadership(to)
                         : membership.transfer_leadership(to);
  if (!moved)
    return in.fail(moved.error());
  nlohmann::ordered_json body;
  body["changed"] = moved->changed;
  body["leader"] = service::id_json(moved->leader);
  body["dry_run"] = dry;
  const auto leader = label_of(*view, moved->leader);
  const auto text = !moved->changed ? leader + " is already the leader"
                    : dry           ? leader + " would become the leader"
                                    : leader + " is now the leader";
  return in.answer("cli-leader", std::move(body), text + ".\n");
}

} // namespace

void add_leader_verbs(verb_table& to) {
  option dry;
  dry.name = "dry-run";
  dry.help = "show which node would become the leader, and change nothing";
  to.push_back({"leader transfer",
                "[NODE]",
                0,
                1,
                "transfer leadership to another member",
                "Transfers leadership to NODE, or to the most up-to-date member. Writes pause "
                "meanwhile, usually for less than an election timeout. If no member takes over "
                "within an election timeout, the leader stays.",
                {{"leader transfer", "before maintenance of the leader's machine"},
                 {"leader transfer n2", "n2 leads"}},
                with_connection({dry}),
                transfer});
}

} // namespace quorate::app
