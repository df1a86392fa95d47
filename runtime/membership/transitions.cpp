#include "runtime/membership/transitions.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace quorate::membership {

std::string_view to_string(position x) noexcept {
  switch (x) {
  case position::no_cluster:
    return "unprovisioned";
  case position::unknown:
    return "unknown";
  case position::removed:
    return "removed";
  case position::auto_join_outsider:
    return "auto_join/outsider";
  case position::auto_join_learner:
    return "auto_join/learner";
  case position::member_voter:
    return "member/voter";
  case position::standby_outsider:
    return "standby/outsider";
  case position::auto_join_leaving:
    return "auto_join/leaving";
  case position::standby_leaving:
    return "standby/leaving";
  case position::removed_leaving:
    return "removed/leaving";
  case position::whole_cluster:
    return "cluster";
  }
  return "?";
}

namespace {

struct guard_name {
  guard id;
  std::string_view name;
  errc refusal;
};

constexpr guard_name guard_names[] = {
  {guard::none, "none", errc::none},
  {guard::protocol_overlaps, "protocol_overlaps", errc::protocol_unsupported},
  {guard::name_free, "name_free", errc::name_taken},
  {guard::storage_id_free, "storage_id_free", errc::storage_id_taken},
  {guard::named_by_operator, "named_by_operator", errc::not_named},
  {guard::one_for_one, "one_for_one", errc::not_one_for_one},
  {guard::room, "room", errc::no_room},
  {guard::feature_level, "feature_level", errc::feature_level_too_low},
  {guard::within_target, "within_target", errc::above_target},
  {guard::beyond_target, "beyond_target", errc::not_above_target},
  {guard::member_remains, "member_remains", errc::last_member},
  {guard::min_members, "min_members", errc::below_min_members},
  {guard::target_in_range, "target_in_range", errc::target_out_of_range},
  {guard::target_odd, "target_odd", errc::target_even},
  {guard::disk_lost, "disk_lost", errc::disk_not_lost},
  {guard::policy_in_range, "policy_in_range", errc::policy_out_of_range},
  {guard::lease_same, "lease_same", errc::lease_fixed},
  {guard::pause_in_range, "pause_in_range", errc::pause_out_of_range},
  {guard::storage_empty, "storage_empty", errc::storage_not_empty},
  {guard::no_cluster_known, "no_cluster_known", errc::peer_has_cluster},
  {guard::cluster_name_same, "cluster_name_same", errc::cluster_name_differs},
  {guard::fingerprint_same, "fingerprint_same", errc::foreign_cluster},
  {guard::stable, "stable", errc::not_stable},
  {guard::record_current, "record_current", errc::stale_record},
  {guard::caught_up, "caught_up", errc::not_caught_up},
  {guard::live_quorum, "live_quorum", errc::no_live_quorum},
  {guard::live_quorum_before, "live_quorum_before", errc::no_live_quorum},
  {guard::stuck, "stuck", errc::still_progressing},
  {guard::dead, "dead", errc::not_dead},
  {guard::replacement_on, "replacement_on", errc::replacement_off},
  {guard::leader_settled, "leader_settled", errc::leader_not_settled},
  {guard::budget_left, "budget_left", errc::budget_spent},
  {guard::not_the_leader, "not_the_leader", errc::is_leader},
  {guard::identity_silent, "identity_silent", errc::name_taken},
  {guard::not_paused, "not_paused", errc::controller_paused},
  {guard::long_gone, "long_gone", errc::not_dead},
  {guard::not_a_worker, "not_a_worker", errc::is_worker},
  {guard::durability_kept, "durability_kept", errc::not_durable},
};

const guard_name& entry_of(guard g) noexcept {
  for (const auto& entry : guard_names)
    if (entry.id == g)
      return entry;
  QUORATE_CHECK(false, "guard", static_cast<int>(g));
  return guard_names[0];
}

} // namespace

errc refusal_of(guard g) noexcept {
  return entry_of(g).refusal;
}

std::string_view to_string(guard g) noexcept {
  return entry_of(g).name;
}

// -- the active table -----------------------------------------------------------------------------

#ifndef QUORATE_CHECKED

table_view active_table() {
  return {};
}

#else

namespace {

using rules = std::vector<transition_rule>;

void drop(rules& from, guard g) {
  for (auto& row : from)
    std::replace(row.guards.begin(), row.guards.end(), g, guard::none);
}

/// A mutant that corrupts the table, and the function that applies it.
struct table_mutant {
  mutant bug = mutant::none;
  void (*mutate)(rules&) = nullptr;
};

constexpr table_mutant table_mutants[] = {
  {mutant::room_unchecked, [](rules& x) { drop(x, guard::room); }},
  {mutant::feature_level_unchecked, [](rules& x) { drop(x, guard::feature_level); }},
  {mutant::target_exceeded, [](rules& x) { drop(x, guard::within_target); }},
  {mutant::min_members_unchecked, [](rules& x) { drop(x, guard::min_members); }},
  {mutant::catch_up_unchecked, [](rules& x) { drop(x, guard::caught_up); }},
  {mutant::live_quorum_unchecked, [](rules& x) { drop(x, guard::live_quorum); }},
  {mutant::silence_not_waited_for, [](rules& x) { drop(x, guard::dead); }},
  {mutant::unsettled_leader_replaces, [](rules& x) { drop(x, guard::leader_settled); }},
  {mutant::eviction_budget_unchecked, [](rules& x) { drop(x, guard::budget_left); }},
  {mutant::leader_released, [](rules& x) { drop(x, guard::not_the_leader); }},
  {mutant::live_name_taken_over, [](rules& x) { drop(x, guard::identity_silent); }},
  {mutant::pause_ignored, [](rules& x) { drop(x, guard::not_paused); }},
  {mutant::worker_admitted, [](rules& x) { drop(x, guard::not_a_worker); }},
  {mutant::last_member_unguarded,
   [](rules& x) {
     drop(x, guard::member_remains);
     drop(x, guard::live_quorum); // An empty set has no quorum.
   }},
  {mutant::policy_applied_unvalidated,
   [](rules& x) {
     drop(x, guard::policy_in_range);
     drop(x, guard::lease_same);
   }},
  {mutant::paused_operator_refused,
   [](rules& x) {
     for (auto& row : x)
       if (row.allowed_initiators.has(initiator::operator_))
         row.guards.back() = guard::not_paused;
   }},
  {mutant::park_the_unnamed,
   [](rules& x) {
     for (auto from : {position::auto_join_outsider, position::auto_join_learner})
       x.push_back(
         {lifecycle_event::reconfigure, from, position::standby_outsider, table_words::op, 1, {}});
   }},
  {mutant::trust_the_joiner,
   [](rules& x) {
     drop(x, guard::record_current);
     x.push_back({lifecycle_event::admit,
                  position::standby_outsider,
                  position::auto_join_learner,
                  table_words::policy,
                  1,
                  {}});
   }},
};

} // namespace

table_view active_table() {
  static const auto tables = [] {
    std::vector<std::pair<mutant, rules>> out;
    for (const auto& wrong : table_mutants) {
      out.emplace_back(wrong.bug, rules{lifecycle_table.begin(), lifecycle_table.end()});
      wrong.mutate(out.back().second);
    }
    return out;
  }();
  for (const auto& [bug, table] : tables)
    if (mutated(bug))
      return {table.data(), table.size()};
  return {};
}

#endif

} // namespace quorate::membership
