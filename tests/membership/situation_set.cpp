// Situations with what follows from them, worked out once.
#include "tests/membership/table_situations.hpp"

#include <utility>

namespace quorate::membership::situations {

situation_set::situation_set(std::vector<situation> from) {
  for (auto& what : from) {
    auto config = what.founding ? nodes_config{} : what.cluster.config();
    auto seen = see(config, what.seen);
    all_.push_back({std::move(what), std::move(config), std::move(seen)});
  }
}

guard_context situation_set::context_of(const ready& x) {
  guard_context context;
  context.config = &x.config;
  context.moves = &x.what.moves;
  context.op = &x.what.op;
  context.new_rows = &x.what.rows;
  context.new_policy = x.what.policy ? &*x.what.policy : nullptr;
  context.new_pause = x.what.pause ? &*x.what.pause : nullptr;
  context.leader_observations = &x.seen;
  context.request = x.what.request ? &*x.what.request : nullptr;
  compute_members_and_learners(x.config, x.what.moves, context.members_after,
                               context.learners_after);
  if (x.what.members_after)
    context.members_after = *x.what.members_after;
  return context;
}

void situation_set::for_each(const visitor& visit) const {
  for (const auto& x : all_)
    visit(x.what, context_of(x));
}

errc situation_set::verdict(const ready& x, transition_table_view table) {
  auto context = context_of(x);
  context.table = table;
  auto legal_now = check_moves(context);
  return legal_now ? errc::none : legal_now.error().code;
}

std::vector<std::string> situation_set::mismatches(transition_table_view table) const {
  std::vector<std::string> out;
  for (const auto& x : all_)
    if (const auto said = verdict(x, table); said != x.what.expected)
      out.push_back(name_of(x.what) + ", and the table says " + std::string{to_string(said)});
  return out;
}

} // namespace quorate::membership::situations
