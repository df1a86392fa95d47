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

struct guard_info {
  guard id;
  std::string_view name;
  errc refusal;
};

constexpr guard_info guard_infos[] = {
  {guard::none, "none", errc::none},
  {guard::protocol_overlaps, "protocol_overlaps", errc::protocol_unsupported},
  {guard::node_name_unused, "name_free", errc::name_taken},
  {guard::storage_id_unused, "storage_id_free", errc::storage_id_taken},
  {guard::named_by_operator, "named_by_operator", errc::not_named},
  {guard::member_count_unchanged, "one_for_one", errc::not_one_for_one},
  {guard::room_for_learner, "room", errc::no_room},
  {guard::feature_level, "feature_level", errc::feature_level_too_low},
  {guard::at_most_target_size, "within_target", errc::above_target},
  {guard::at_least_target_size, "beyond_target", errc::not_above_target},
  {guard::member_remains, "member_remains", errc::last_member},
  {guard::min_members, "min_members", errc::below_min_members},
  {guard::target_in_range, "target_in_range", errc::target_out_of_range},
  {guard::target_odd, "target_odd", errc::target_even},
  {guard::disk_lost, "disk_lost", errc::disk_not_lost},
  {guard::policy_in_range, "policy_in_range", errc::policy_out_of_range},
  {guard::lease_duration_unchanged, "lease_same", errc::lease_fixed},
  {guard::pause_in_range, "pause_in_range", errc::pause_out_of_range},
  {guard::storage_empty, "storage_empty", errc::storage_not_empty},
  {guard::no_cluster_known, "no_cluster_known", errc::peer_has_cluster},
  {guard::cluster_name_same, "cluster_name_same", errc::cluster_name_differs},
  {guard::fingerprint_same, "fingerprint_same", errc::foreign_cluster},
  {guard::node_stable, "stable", errc::not_stable},
  {guard::node_knows_latest_record, "record_current", errc::stale_record},
  {guard::caught_up, "caught_up", errc::not_caught_up},
  {guard::live_quorum, "live_quorum", errc::no_live_quorum},
  {guard::live_quorum_before, "live_quorum_before", errc::no_live_quorum},
  {guard::learner_stuck, "stuck", errc::still_progressing},
  {guard::member_replaceable, "dead", errc::not_dead},
  {guard::member_yields, "yields", errc::not_dead},
  {guard::replacement_on, "replacement_on", errc::replacement_off},
  {guard::leader_settled, "leader_settled", errc::leader_not_settled},
  {guard::eviction_budget_left, "budget_left", errc::budget_spent},
  {guard::not_the_leader, "not_the_leader", errc::is_leader},
  {guard::old_identity_dead, "identity_silent", errc::name_taken},
  {guard::not_paused, "not_paused", errc::controller_paused},
  {guard::outsider_expired, "long_gone", errc::not_dead},
  {guard::not_a_worker, "not_a_worker", errc::is_worker},
  {guard::memory_fits, "memory_fits", errc::memory_full},
  {guard::durable_voters_preserved, "durability_kept", errc::not_durable},
  {guard::kind_matches, "kind_matches", errc::name_taken},
};

const guard_info& guard_info_of(guard g) noexcept {
  for (const auto& entry : guard_infos)
    if (entry.id == g)
      return entry;
  QUORATE_CHECK(false, "guard", static_cast<int>(g));
  return guard_infos[0];
}

} // namespace

errc refusal_code_of(guard g) noexcept {
  return guard_info_of(g).refusal;
}

std::string_view to_string(guard g) noexcept {
  return guard_info_of(g).name;
}

// -- the active table -----------------------------------------------------------------------------

#ifndef QUORATE_CHECKED

transition_table_view active_transition_table() {
  return {};
}

#else

namespace {

using rules = std::vector<transition_rule>;

void remove_guard(rules& from, guard g) {
  for (auto& row : from)
    std::replace(row.guards.begin(), row.guards.end(), g, guard::none);
}

/// An injected bug for mutation testing, and the function that introduces it into the transition
/// table.
struct table_mutant {
  mutant bug = mutant::none;
  void (*mutate)(rules&) = nullptr;
};

constexpr table_mutant table_mutants[] = {
  {mutant::room_unchecked, [](rules& x) { remove_guard(x, guard::room_for_learner); }},
  {mutant::feature_level_unchecked, [](rules& x) { remove_guard(x, guard::feature_level); }},
  {mutant::target_exceeded, [](rules& x) { remove_guard(x, guard::at_most_target_size); }},
  {mutant::min_members_unchecked, [](rules& x) { remove_guard(x, guard::min_members); }},
  {mutant::catch_up_unchecked, [](rules& x) { remove_guard(x, guard::caught_up); }},
  {mutant::live_quorum_unchecked, [](rules& x) { remove_guard(x, guard::live_quorum); }},
  {mutant::silence_not_waited_for, [](rules& x) { remove_guard(x, guard::member_replaceable); }},
  {mutant::unsettled_leader_replaces, [](rules& x) { remove_guard(x, guard::leader_settled); }},
  {mutant::eviction_budget_unchecked,
   [](rules& x) { remove_guard(x, guard::eviction_budget_left); }},
  {mutant::leader_released, [](rules& x) { remove_guard(x, guard::not_the_leader); }},
  {mutant::live_name_taken_over, [](rules& x) { remove_guard(x, guard::old_identity_dead); }},
  {mutant::other_kind_takes_name, [](rules& x) { remove_guard(x, guard::kind_matches); }},
  {mutant::pause_ignored, [](rules& x) { remove_guard(x, guard::not_paused); }},
  {mutant::worker_admitted, [](rules& x) { remove_guard(x, guard::not_a_worker); }},
  {mutant::last_member_unguarded,
   [](rules& x) {
     remove_guard(x, guard::member_remains);
     // This guard would also reject an empty member set, and so hide the injected bug.
     remove_guard(x, guard::live_quorum);
   }},
  {mutant::policy_applied_unvalidated,
   [](rules& x) {
     remove_guard(x, guard::policy_in_range);
     remove_guard(x, guard::lease_duration_unchanged);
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
     remove_guard(x, guard::node_knows_latest_record);
     x.push_back({lifecycle_event::admit,
                  position::standby_outsider,
                  position::auto_join_learner,
                  table_words::policy,
                  1,
                  {}});
   }},
};

} // namespace

transition_table_view active_transition_table() {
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
