// `controller …`: what automation does.
#include "quorate/internal/options.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/change.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"
#include "apps/quorate/verbs/verbs.hpp"

namespace quorate::app {

namespace {

int plan(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  const auto found = membership.plan();
  if (!found)
    return in.fail(found.error());
  const auto subjects = found->nearest ? found->nearest->nodes : std::vector<node_id>{};
  const auto view = table_with(membership, {subjects.begin(), subjects.end()});
  if (!view)
    return in.fail(view.error());
  return in.answer("cli-plan", to_json_object(*found), text_of(*found, *view));
}

int pause(call& in) {
  const auto lasts = parse_duration(in.given().value("for").value_or("1h"));
  if (!lasts)
    return in.misuse("--for: " + lasts.error().message);
  const auto who = in.given().value("by").value_or("");
  intent what;
  what.done = "automation is paused for " + duration_text(*lasts);
  what.already = "automation is already paused";
  what.ask = [&](auto& to, op_id op) { return to.pause(*lasts, who, op); };
  what.preview = [&](auto& to) { return to.pause(*lasts, who); };
  return carry_out(in, what);
}

int resume(call& in) {
  intent what;
  what.done = "automation is resumed";
  what.already = "automation isn't paused";
  what.ask = [](auto& to, op_id op) { return to.resume(op); };
  what.preview = [](auto& to) { return to.resume(); };
  return carry_out(in, what);
}

} // namespace

void add_controller_verbs(verb_table& table) {
  option lasts;
  lasts.name = "for";
  lasts.value = "DURATION";
  lasts.help = "the duration, 1ms to 24h; default 1h";
  option by;
  by.name = "by";
  by.value = "WORDS";
  by.help = "the requester or the reason, shown by status and plan";
  table.push_back({"controller plan",
                   "",
                   0,
                   0,
                   "show what automation does next, or what it waits for",
                   "Shows the next transition, or the transition that is closest to possible, with "
                   "all its guards; the change in flight; and the queued operator requests.",
                   {{"controller plan", "find out why membership does or doesn't change"}},
                   with_connection(),
                   plan});
  table.push_back(
    {"controller pause",
     "",
     0,
     0,
     "pause membership automation",
     "No node is admitted, promoted, replaced, released or given up automatically. "
     "Operator requests and registrations continue. The pause expires automatically.",
     {{"controller pause --for 30m --by 'rack 7 is moved'", "for a maintenance window"}},
     with_intent({lasts, by}),
     pause});
  table.push_back({"controller resume",
                   "",
                   0,
                   0,
                   "resume membership automation",
                   "",
                   {{"controller resume", "go on"}},
                   with_intent(),
                   resume});
}

} // namespace quorate::app
