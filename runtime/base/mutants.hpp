// Planted bugs: the tests have to find them. Each is a word at the rule that it breaks,
// `mutated(mutant::...)`, or a lifecycle table that lacks a guard (`table_in_force` in
// runtime/membership/transitions.cpp). Outside checked builds the word is constant false and costs
// nothing.
//
// In checked builds the planted bug is one process-wide value, set before the code under test runs;
// it isn't meant to be changed while other threads run that code.
//
// Source files of the runtime and tests include this, and no other header does: actors are compiled
// once for both builds, and would disagree with the checked runtime on what `mutated` is. So do the
// pure files of etcd/calls/watches, of which the simulator compiles its own copy.
#pragma once

#include <cstdint>

namespace quorate::base {

/// Their numbers are for command lines; tests/sim/planted_bugs.cpp says what each breaks.
enum class mutant : std::uint8_t {
  none = 0,
  commit_without_own_term,
  vote_without_log_check,
  vote_before_durable,
  append_acked_before_durable,
  self_match_before_durable,
  commit_beyond_verified,
  truncate_without_conflict,
  joint_counts_one_half,
  change_before_own_term,
  second_change_in_flight,
  read_before_own_term,
  read_without_round,
  snapshot_of_active_config,
  floor_grants,
  floor_campaigns,
  park_the_unnamed,
  last_member_unguarded,
  session_executes_again,
  sessions_not_in_snapshot,
  trust_the_joiner,
  live_quorum_unchecked,
  old_boot_accepted,
  match_moves_down,
  apply_before_durable,
  leader_grants_pre_votes,
  pre_vote_resets_timer,
  window_not_freed,
  log_compacted_beyond_snapshot,
  vote_disturbs_followers,
  old_vote_counts,
  half_is_a_majority,
  learner_campaigns,
  candidate_asks_before_durable,
  term_said_before_durable,
  quorum_contact_unchecked,
  conflict_kept,
  heartbeat_commits_all,
  image_acked_before_durable,
  image_wipes_longer_log,
  durable_ignores_truncation,
  late_write_counts,
  config_survives_truncation,
  restart_forgets_new_config,
  old_answers_count,
  handover_without_catch_up,
  read_joins_old_round,
  answers_by_index_alone,
  unknown_called_refused,
  callers_forgotten,
  read_before_applied,
  speaks_before_durable,
  boot_number_reused,
  stamps_own_clock,
  removed_node_goes_on,
  vote_dropped_with_log,
  joins_confirmed_unread,
  outdated_answer_retires,
  registration_retry_refused,
  catch_up_unchecked,
  eviction_budget_unchecked,
  silence_not_waited_for,
  unsettled_leader_replaces,
  room_unchecked,
  target_exceeded,
  min_members_unchecked,
  leader_released,
  op_executed_again,
  intent_answered_early,
  lost_intent_called_refused,
  version_condition_ignored,
  id_used_again,
  retry_forgets_answer,
  log_time_falls,
  condition_ignored,
  erase_keeps_value,
  refusal_takes_revision,
  low_water_not_in_snapshot,
  sync_leaves_one_out,
  disk_keeps_dropped_log,
  snapshot_labelled_early,
  client_renumbers_retries,
  copies_go_on,
  client_says_not_sent,
  client_acknowledges_unanswered,
  client_gives_up_on_unknown,
  image_of_no_moment,
  torn_below_durable_mark,
  live_name_taken_over,
  wiped_standby_joins,
  lost_voter_counts_live,
  lost_storage_votes,
  old_life_moves_row,
  feature_level_unchecked,
  goodbye_trusted_for_ever,
  leader_stops_at_once,
  stops_before_durable,
  policy_applied_unvalidated,
  pause_ignored,
  paused_operator_refused,
  confirms_against_admission,
  full_leader_proposes,
  full_follower_stores,
  room_never_returns,
  released_image_sent,
  log_freed_under_image,
  uncommitted_removal_silences,
  promise_ends_with_a_restart,
  verdict_forgotten,
  hung_disk_leads,
  session_ends_in_use,
  comparison_ignored,
  range_reads_the_present,
  watch_misses_while_busy,
  watch_mark_runs_ahead,
  watch_repeats_a_batch,
  watch_begins_at_what_is_applied,
  watch_survives_isolation,
  events_not_in_snapshot,
  compaction_goes_too_far,
  txn_partly_done,
  range_without_round,
  range_erasure_leaves_one,
  changes_below_their_level,
  history_begins_with_an_image,
  lease_kept_without_round,
  lease_age_inherited,
  lease_end_outlives_leadership,
  lease_takes_what_left_it,
  lease_never_ends,
  lease_counts_standstill,
  lease_ends_before_waiting_mail,
  lease_not_in_snapshot,
  lease_ends_a_tick_early,
  founded_by_a_majority,
  forced_founding_given_up,
  watch_ends_only_once_begun,
  watch_attempts_share_an_id,
  held_shard_taken,
  held_shard_adopted,
  shard_free_before_its_end,
  lease_believed_for_ever,
  plan_of_outdated_copy,
  plan_takes_one_too_many,
  newcomer_gets_nothing,
  dead_process_keeps_shards,
  lost_holder_answers,
  call_repeated,
  refused_call_overtaken,
  call_begins_at_a_former_holder,
  read_requests_count_anew,
  procedure_answer_not_kept,
  procedure_builds_on_refused_writes,
  procedure_answers_without_entry,
  refused_procedure_not_in_snapshot,
  procedure_never_waits,
  procedure_overlooks_lease_end,
  procedure_guesses_revisions,
  job_recorded_without_claim,
  job_leaves_when_claimed,
  turn_taken_unseen,
  unknown_claim_stays,
  rights_judged_before_the_log_only,
  stream_progress_overlooks_newcomer,
  stream_progress_steps_back,
  stream_progress_awaits_a_batch,
  stream_reports_before_created,
  stream_reports_the_future,
  stream_resumes_behind_a_gap,
  stream_resumes_at_its_last_event,
  stream_cuts_a_revision,
  count, ///< How many there are.
};

#ifdef QUORATE_CHECKED

/// Whether the bug is in. One at a time.
bool mutated(mutant m) noexcept;
void set_mutant(mutant m) noexcept;

#else

constexpr bool mutated(mutant) noexcept {
  return false;
}

#endif

} // namespace quorate::base

namespace quorate {

using base::mutant;
using base::mutated;

} // namespace quorate
