#include "tests/sim/runner/mutant_table.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>

namespace quorate::sim {

namespace {

struct planted_bug {
  mutant id = mutant::none;
  std::string_view name;
  std::string_view description;
};

#define PLANTED(name, description)                                                                 \
  planted_bug {                                                                                    \
    mutant::name, #name, description                                                               \
  }

// clang-format off
constexpr planted_bug mutant_table[] = {
  PLANTED(none, "Nothing."),
  PLANTED(commit_without_own_term, "Raft's figure 8."),
  PLANTED(vote_without_log_check, "Grants whoever asks."),
  PLANTED(vote_before_durable, "A grant leaves before it is on disk."),
  PLANTED(append_acked_before_durable, "An acknowledgement leaves before the entries are on disk."),
  PLANTED(self_match_before_durable, "The leader counts its own unsynced log."),
  PLANTED(commit_beyond_verified, "A follower commits what the message didn't verify."),
  PLANTED(truncate_without_conflict, "A reordered old append shortens the log."),
  PLANTED(joint_counts_one_half, "Only the incoming voters decide."),
  PLANTED(change_before_own_term, "The single-server bug of 2015."),
  PLANTED(second_change_in_flight, "Two uncommitted changes."),
  PLANTED(read_before_own_term, "ReadIndex at a leader that doesn't know what is committed."),
  PLANTED(read_without_round, "ReadIndex without asking a quorum."),
  PLANTED(snapshot_of_active_config, "A snapshot says which config is active, not which was in effect."),
  PLANTED(floor_grants, "A node below its floor grants votes and acknowledges."),
  PLANTED(floor_campaigns, "A node that was taken in again campaigns with its old prefix."),
  PLANTED(park_the_unnamed, "A reconfiguration parks whoever isn't in the new set."),
  PLANTED(last_member_unguarded, "The last member can be parked."),
  PLANTED(session_executes_again, "A retry is executed twice."),
  PLANTED(sessions_not_in_snapshot, "A snapshot forgets the sessions."),
  PLANTED(trust_the_joiner, "The leader believes what a joiner says of itself."),
  PLANTED(live_quorum_unchecked, "A change may leave a voter set that can't commit."),
  PLANTED(old_boot_accepted, "Messages of a sender's or receiver's previous life count."),
  PLANTED(match_moves_down, "A stale rejection lowers what is known to match."),
  PLANTED(apply_before_durable, "The machine runs ahead of its own disk."),
  PLANTED(leader_grants_pre_votes, "A leader that hears its quorum helps to depose itself."),
  PLANTED(pre_vote_resets_timer, "A hopeless candidate keeps everybody else from campaigning."),
  PLANTED(window_not_freed, "A rejection leaves the window of unanswered appends full."),
  PLANTED(log_compacted_beyond_snapshot, "The log goes up to what is applied, not up to the snapshot."),
  PLANTED(vote_disturbs_followers, "A vote request counts although its receiver hears a leader."),
  PLANTED(old_vote_counts, "A grant of an earlier term counts in this one."),
  PLANTED(half_is_a_majority, "Two of four decide."),
  PLANTED(learner_campaigns, "Whoever has a log may become leader."),
  PLANTED(candidate_asks_before_durable, "A vote request leaves before its own vote is on disk."),
  PLANTED(term_said_before_durable, "A message leaves before its term is on disk."),
  PLANTED(quorum_contact_unchecked, "A leader without followers goes on leading."),
  PLANTED(conflict_kept, "An entry that conflicts with the leader's stays."),
  PLANTED(heartbeat_commits_all, "A heartbeat tells the commit index to who hasn't the entries."),
  PLANTED(image_acked_before_durable, "A received snapshot is acknowledged before it is on disk."),
  PLANTED(image_wipes_longer_log, "A snapshot replaces a log that has all of it, and more."),
  PLANTED(durable_ignores_truncation, "Overwritten entries still count as durable."),
  PLANTED(late_write_counts, "A write that is overwritten by a later one under way counts as durable."),
  PLANTED(config_survives_truncation, "An uncommitted config outlives its entry."),
  PLANTED(restart_forgets_new_config, "After a restart an uncommitted config doesn't count."),
  PLANTED(old_answers_count, "Answers to a peer's earlier record count for the present one."),
  PLANTED(handover_without_catch_up, "Leadership is handed to who lacks entries."),
  PLANTED(read_joins_old_round, "Reads share the round that was sent before they were asked."),
  PLANTED(answers_by_index_alone, "Another leader's entry at the same index answers a write."),
  PLANTED(unknown_called_refused, "A deposed leader says that its writes never happen."),
  PLANTED(callers_forgotten, "A deposed leader leaves its callers waiting."),
  PLANTED(read_before_applied, "A confirmed read is served before its index is applied."),
  PLANTED(speaks_before_durable, "A node speaks before its identity and boot are on disk."),
  PLANTED(boot_number_reused, "A restarted node speaks with the boot number that it had."),
  PLANTED(stamps_own_clock, "A leader stamps entries with its own clock."),
  PLANTED(removed_node_goes_on, "A node that was removed doesn't stop."),
  PLANTED(vote_dropped_with_log, "Who drops its log forgets term and vote, too."),
  PLANTED(joins_confirmed_unread, "A leader confirms who is out without asking a quorum."),
  PLANTED(outdated_answer_retires, "A node drops its log on an answer older than its admission."),
  PLANTED(registration_retry_refused, "A registration whose answer was lost is refused for ever."),
  PLANTED(catch_up_unchecked, "A learner becomes a voter before it has the log."),
  PLANTED(eviction_budget_unchecked, "The policy replaces as many members as it likes."),
  PLANTED(silence_not_waited_for, "A member is replaced as soon as it is silent."),
  PLANTED(unsettled_leader_replaces, "A new leader replaces members that it hasn't had time to hear."),
  PLANTED(room_unchecked, "More learners are admitted than there is room for."),
  PLANTED(target_exceeded, "The policy promotes beyond the target."),
  PLANTED(min_members_unchecked, "Members fall below the minimum without being forced."),
  PLANTED(leader_released, "The policy takes the leader out."),
  PLANTED(op_executed_again, "A retried intent is carried out twice."),
  PLANTED(intent_answered_early, "An intent is answered when it is proposed, not when it is applied."),
  PLANTED(lost_intent_called_refused, "A deposed leader says that its intent never happens."),
  PLANTED(version_condition_ignored, "An intent for one version changes another."),
  PLANTED(id_used_again, "A new node gets a removed node's id."),
  PLANTED(retry_forgets_answer, "A write acknowledges itself, so its retry finds no answer."),
  PLANTED(log_time_falls, "An old stamp turns log time back."),
  PLANTED(condition_ignored, "A write that expects a revision overwrites another one."),
  PLANTED(erase_keeps_value, "An erased key keeps its value."),
  PLANTED(refusal_takes_revision, "A failed precondition moves the store's revision."),
  PLANTED(low_water_not_in_snapshot, "A snapshot forgets which answers were acknowledged."),
  PLANTED(sync_leaves_one_out, "A sync says that the last write is durable, and it isn't."),
  PLANTED(disk_keeps_dropped_log, "A dropped log is found again after a restart."),
  PLANTED(snapshot_labelled_early, "A snapshot names the index before its state's."),
  PLANTED(client_renumbers_retries, "The client repeats a write under another sequence number."),
  PLANTED(copies_go_on, "A node goes on although another process runs on a copy of its disk."),
  PLANTED(client_says_not_sent, "The client says that nothing was sent, although something was."),
  PLANTED(client_acknowledges_unanswered, "The client acknowledges writes that it has no answer to."),
  PLANTED(client_gives_up_on_unknown, "The client gives up when a node says that the outcome is unknown."),
  PLANTED(image_of_no_moment, "A snapshot that is taken in steps mixes before and after."),
  PLANTED(torn_below_durable_mark, "A node that lost what was durable goes on without it."),
  PLANTED(live_name_taken_over, "A node takes over the name of one that lives."),
  PLANTED(wiped_standby_joins, "A parked node that lost its disk joins by itself."),
  PLANTED(lost_voter_counts_live, "A member whose disk is lost counts as live."),
  PLANTED(lost_storage_votes, "A storage that was given up as lost goes on voting."),
  PLANTED(old_life_moves_row, "Late mail of an earlier life moves a node back to its old address."),
  PLANTED(feature_level_unchecked, "A node that is too old is admitted, and the feature level falls."),
  PLANTED(goodbye_trusted_for_ever, "A node that said goodbye and is back still counts as gone."),
  PLANTED(leader_stops_at_once, "A leader that stops in order leaves without a successor."),
  PLANTED(stops_before_durable, "A node that stops in order doesn't wait for its disk."),
  PLANTED(policy_applied_unvalidated, "A policy is taken whatever its knobs say."),
  PLANTED(pause_ignored, "Automation goes on in a pause."),
  PLANTED(paused_operator_refused, "A pause holds up operators, too."),
  PLANTED(confirms_against_admission, "A leader says to a node that it is out, and is taking it in."),
  PLANTED(full_leader_proposes, "A leader takes writes although disks are almost full."),
  PLANTED(full_follower_stores, "A follower takes entries although its disk is almost full."),
  PLANTED(room_never_returns, "A node doesn't hear that its disk has room again."),
  PLANTED(released_image_sent, "A snapshot is sent whose bytes are gone from memory."),
  PLANTED(log_freed_under_image, "While a snapshot is taken, the log goes on beyond it, and can't continue it."),
  PLANTED(uncommitted_removal_silences, "A node is told that it is out before that is committed."),
  PLANTED(promise_ends_with_a_restart, "A restarted voter has forgotten what it promised to a lease."),
  PLANTED(verdict_forgotten, "A node that was told that its disk was rolled back votes after a restart."),
  PLANTED(hung_disk_leads, "A leader whose disk hangs goes on leading."),
  PLANTED(session_ends_in_use, "A session ends an hour after it began, however busy it is."),
  PLANTED(comparison_ignored, "A transaction takes its first branch whatever it has compared."),
  PLANTED(range_reads_the_present, "A range at an old revision finds what is there now."),
  PLANTED(watch_misses_while_busy, "A watch doesn't see what is written while a batch is under way."),
  PLANTED(watch_mark_runs_ahead, "A mark counts what a slow watch hasn't seen yet."),
  PLANTED(watch_repeats_a_batch, "A revision that takes several batches begins anew with each."),
  PLANTED(watch_begins_at_what_is_applied, "A new watch begins where a late replica stands."),
  PLANTED(watch_survives_isolation, "A replica that is cut off lets watches wait for ever."),
  PLANTED(events_not_in_snapshot, "A snapshot forgets the history."),
  PLANTED(compaction_goes_too_far, "A compaction takes an event that can still be read."),
  PLANTED(txn_partly_done, "Of each branch of a transaction, only the first step is taken."),
  PLANTED(range_without_round, "A linearizable range is answered without asking a quorum."),
  PLANTED(range_erasure_leaves_one, "The last key of an erased range stays."),
  PLANTED(lease_kept_without_round, "A deposed leader says that it keeps leases alive."),
  PLANTED(lease_age_inherited, "A new leader doesn't give leases their full time again."),
  PLANTED(lease_end_outlives_leadership, "A leader goes on counting leases where it stopped last time."),
  PLANTED(lease_takes_what_left_it, "A key that was put without its lease still goes with it."),
  PLANTED(lease_never_ends, "A lease whose time is over stays."),
  PLANTED(lease_counts_standstill, "Leases end because their leader stood still."),
  PLANTED(lease_ends_before_waiting_mail, "A leader that stood still ends leases before it reads its mail."),
  PLANTED(lease_not_in_snapshot, "A snapshot forgets the leases."),
  PLANTED(lease_ends_a_tick_early, "A lease ends up to a tick before its holder counts it as lost."),
  PLANTED(founded_by_a_majority, "A majority of the initial nodes founds the cluster without the others."),
  PLANTED(forced_founding_given_up, "A member of a forced founding agrees to another one."),
  PLANTED(watch_ends_only_once_begun, "A watch that ends while its node asks the leader begins all the same."),
  PLANTED(watch_attempts_share_an_id, "A client takes a node's word on its last attempt for one on the present."),
  PLANTED(held_shard_taken, "A process takes a shard without looking whether another one holds it."),
  PLANTED(held_shard_adopted, "A process takes the shard of another one for its own."),
  PLANTED(shard_free_before_its_end, "A shard is given back before its user has ended it."),
  PLANTED(lease_believed_for_ever, "A process that hears nothing goes on when its lease is over."),
  PLANTED(plan_of_outdated_copy, "Shards are planned without a look at the last change of the plan."),
  PLANTED(plan_takes_one_too_many, "To make room for a process, each of the others gives up one shard too many."),
  PLANTED(newcomer_gets_nothing, "Shards aren't taken from whoever has too many."),
  PLANTED(dead_process_keeps_shards, "The shards of a process that has died stay its own."),
  PLANTED(lost_holder_answers, "A call is answered by who has lost the shard meanwhile."),
  PLANTED(call_repeated, "A call whose connection has ended is sent to the next holder."),
  PLANTED(refused_call_overtaken, "A call begins although one before it was refused."),
  PLANTED(call_begins_at_a_former_holder, "A process that stood still handles calls for what it had before."),
  PLANTED(expired_call_handled, "A call starts after its deadline."),
  PLANTED(silent_call_blocks_hand_off, "A hand-off waits for an unanswered call without a deadline."),
  PLANTED(nested_call_waits_for_its_caller, "A nested call waits for the thread of the handler that made it."),
  PLANTED(drain_refuses_nested_calls, "A draining shard refuses the calls that its own handlers wait for."),
  PLANTED(exit_handler_awaits_hand_off, "An exit handler's request waits for the hand-off that waits for the handler."),
  PLANTED(unread_call_in_doubt, "A call that a stopping owner never read fails with outcome_unknown."),
  PLANTED(entity_restarts_before_termination, "A key's next actor starts while the previous actor is stopping."),
  PLANTED(entity_mailbox_lost, "The mailbox of an entity that quits is dropped."),
  PLANTED(entity_mailbox_reordered, "An unhandled message is requeued after later messages."),
  PLANTED(entity_never_killed, "An exit handler has no deadline."),
  PLANTED(entity_outlives_its_shard, "A shard is released while its entities run."),
  PLANTED(entity_limit_ignored, "A process activates more entities than actors_max."),
  PLANTED(durable_reply_before_commit, "A durable entity replies with state that is only staged."),
  PLANTED(durable_message_repeated, "A commit in doubt is repeated, and with it its messages."),
  PLANTED(durable_former_owner_writes, "A durable entity's commit has no fencing token."),
  PLANTED(durable_reminder_lost, "A shard's new owner ignores the stored reminders."),
  PLANTED(durable_edit_overwritten, "A durable entity's commit ignores an operator's edit."),
  PLANTED(durable_read_unfenced, "A former owner answers a read from its cache."),
  PLANTED(durable_reply_shared, "A caller gets the stored reply of another caller."),
  PLANTED(durable_suspects_run_together, "Deliveries that are suspected of a crash run together."),
  PLANTED(durable_dead_letter_outlives_cancel, "A cancelled reminder keeps its dead letter."),
  PLANTED(durable_unknown_type_uses_attempts, "A message of an unknown type uses up attempts."),
  PLANTED(durable_timer_overtakes, "A reminder runs before a message that was sent in time."),
  PLANTED(durable_expired_state_served, "A request overtakes an overdue expiry."),
  PLANTED(durable_request_overtakes_reminder, "A request overtakes a reminder that was due."),
  PLANTED(durable_failure_ends_retries, "Without a limit, a delivery is dead-lettered after ten attempts."),
  PLANTED(durable_expiry_overtakes_failure, "An expiry deletes a failing reminder."),
  PLANTED(durable_reply_reaches_successor, "An erased entity's questions stay open for the next entity."),
  PLANTED(durable_retention_restarts, "Each leader restarts the retention of stored replies."),
  PLANTED(durable_request_not_woken, "A rollback or an operator's edit wakes no waiting request."),
  PLANTED(durable_question_not_woken, "A shard's new owner doesn't repeat the waiting questions."),
  PLANTED(durable_line_stalls, "A waiter that leaves a line doesn't wake the next waiter."),
  PLANTED(durable_row_outlives_entity, "An entity's erasure leaves its rows."),
  PLANTED(durable_dropped_row_returns, "A shard's new owner doesn't finish a deletion of rows."),
  PLANTED(durable_refused_row_stays, "A row, such as a permit, survives the refusal of its commit."),
  PLANTED(durable_waiter_outlives_asker, "An erased entity's parked questions aren't withdrawn."),
  PLANTED(durable_erasure_inferred, "An entity that loses its last row counts as erased."),
  PLANTED(durable_erasure_ends_no_wait, "Requests go on waiting for an erased entity."),
  PLANTED(durable_request_overtakes_question, "Woken requests run before older parked questions."),
  PLANTED(durable_denied_request_runs, "A wait ends, but the other attempts with its key go on."),
  PLANTED(durable_lost_caller_waits, "A request goes on waiting after its caller has left."),
  PLANTED(durable_wrong_clock_trusted, "A host uses its wall clock, although the cluster's time differs."),
  PLANTED(durable_leader_trusts_own_clock, "A leader takes its wall clock for the cluster's time."),
  PLANTED(durable_message_passes_failure, "A failing message doesn't hold up the later messages."),
  PLANTED(durable_refused_message_dropped, "A refused one-way message leaves no dead letter."),
  PLANTED(durable_deferred_request_repeated, "The retry of a request whose reply is deferred runs again."),
  PLANTED(durable_deferred_reply_unheld, "A retry misses a deferred reply that isn't committed yet."),
  PLANTED(durable_abandoned_request_waits, "A deferred reply outlasts the last of its questions."),
  PLANTED(durable_index_keeps_old_entry, "An index keeps an entity's entry when its key changes."),
  PLANTED(durable_index_misses_erasure, "An entity that loses its key sends its index no update."),
  PLANTED(durable_stale_inbox_delivered, "An inbox is read from a replica that lags."),
  PLANTED(sql_reply_before_apply, "A caller gets its reply before the database has the change."),
  PLANTED(sql_position_unchecked, "A load trusts a database that has lost changes."),
  PLANTED(sql_pruned_early, "The journal drops records that a replication slot hasn't received."),
  PLANTED(sql_load_fenced, "A load from the database counts as a proof of the shard's ownership."),
  PLANTED(read_requests_count_anew, "A node that is taken in again takes an old answer for that to a new read."),
  PLANTED(procedure_answer_not_kept, "A repeated call of a procedure takes effect again."),
  PLANTED(procedure_builds_on_refused_writes, "A run counts that has seen writes which never happened."),
  PLANTED(procedure_answers_without_entry, "A run that writes nothing is answered at once, by writes that may never happen."),
  PLANTED(refused_procedure_not_in_snapshot, "A snapshot forgets which procedure's entry was refused last."),
  PLANTED(procedure_never_waits, "A procedure overlooks the puts and transactions before it in the log."),
  PLANTED(procedure_overlooks_lease_end, "A procedure reads a key whose lease ends before its own entry."),
  PLANTED(procedure_guesses_revisions, "A procedure compares the revisions of writes that have none yet."),
  PLANTED(job_recorded_without_claim, "A job is recorded by who has lost its claim."),
  PLANTED(job_leaves_when_claimed, "A job is taken out of its queue when it is claimed, and goes with its worker."),
  PLANTED(occurrence_fired_unchecked, "An occurrence is written without a check that its schedule is unchanged."),
  PLANTED(busy_worker_blocks_queue, "No job is dispatched while some worker has no free slot."),
  PLANTED(refused_results_repeated, "A worker sends a permanently refused batch of results again."),
  PLANTED(rights_judged_before_the_log_only, "A write is done whose right was taken away by an entry before it."),
  PLANTED(stream_progress_overlooks_newcomer, "A stream tells its progress without a watch that began after the request."),
  PLANTED(stream_progress_steps_back, "A stream tells a progress that is behind events which it has sent."),
  PLANTED(stream_progress_awaits_a_batch, "A stream's progress waits for a word of a new watch that has nothing to say."),
  PLANTED(stream_reports_before_created, "A watch reports its progress while its creation waits for another one."),
  PLANTED(stream_reports_the_future, "A watch from a revision to come reports that as its progress."),
  PLANTED(stream_resumes_behind_a_gap, "A watch that paused for its client leaves out the revision that it had dropped."),
  PLANTED(stream_resumes_at_its_last_event, "A watch that paused for its client needs all history since its last event."),
  PLANTED(stream_cuts_a_revision, "The events of a large write are sent in several responses."),
  PLANTED(oversized_entry_appended, "A transaction that no frame can carry is appended to the log."),
  PLANTED(restart_forgets_auth_change, "A restarted node serves local reads before it has replayed its auth changes."),
  PLANTED(new_replica_authorizes_early, "A new replica serves local reads from the time before auth was enabled."),
  PLANTED(watch_outlives_permission, "A watch continues after its user has lost the permission."),
  PLANTED(diskless_node_takes_vote, "Automation treats an in-memory node as a durable one."),
  PLANTED(worker_admitted, "A worker is admitted as a learner."),
  PLANTED(chunk_misnumbers_events, "A chunk that ends inside a revision names the wrong position."),
  PLANTED(chunk_omits_an_event, "The archive leaves out some deletions."),
  PLANTED(past_range_takes_later_value, "A range from the archive includes values that were written later."),
  PLANTED(past_range_miscounts, "A range from the archive counts the keys of a later revision."),
  PLANTED(scan_ignores_budget, "A range is scanned in one step, however many keys it has."),
  PLANTED(merged_segment_loses_keys, "The index of counts forgets the keys of a merged segment."),
  PLANTED(sliced_read_pins_nothing, "Compaction frees the events that an unfinished read needs."),
  PLANTED(snapshot_ignores_log_bytes, "Only the number of entries makes a snapshot due."),
  PLANTED(memory_limit_ignores_pending_writes, "Any number of writes may be pending just below the memory limit."),
  PLANTED(ready_once_registered, "A server is ready as soon as it is registered and knows a leader."),
  PLANTED(loading_replica_is_ready, "A replica doesn't report that it loads its snapshot."),
  PLANTED(doubled_memory_unchecked, "A learner is admitted although the data doesn't fit if it counts twice."),
  PLANTED(lost_vote_waits_for_budget, "The replacement of a voter whose disk is lost waits for the eviction budget."),
  PLANTED(rebalancing_spends_budget, "An exchange that spreads the voters over zones needs and spends the eviction budget."),
  PLANTED(paged_log_forgets_configs, "A restart ignores the membership entries that stay on disk."),
  PLANTED(other_kind_takes_name, "A worker takes the name of a stopped server, whose disk is then invalid."),
  PLANTED(witness_of_any_term, "A follower of a newer leader confirms a read at the old leader."),
  PLANTED(witness_is_a_quorum, "A witness confirms a read, although it forms no quorum with the leader."),
  PLANTED(witness_before_own_term, "A witness confirms a read before the new leader knows the commit index."),
  PLANTED(learner_blocks_election, "A learner whose newer log blocks an election never campaigns."),
  PLANTED(member_exits_before_handover, "A stopping member exits before a waiting node has its vote."),
  PLANTED(new_leader_permits_stop, "A new leader lets a member exit before it has heard from the waiting nodes."),
  PLANTED(lagging_replica_serves, "A follower that takes no entries keeps serving."),
  PLANTED(new_leader_strands_outsiders, "After hand-overs, outsiders only know members that have exited."),
  PLANTED(types_rename_undeclared, "A field that replaces another field inherits its values."),
  PLANTED(types_default_follows_release, "A changed default changes the stored values that lack the field."),
  PLANTED(types_unknown_field_ignored, "A host ignores a message's field that it lacks."),
  PLANTED(types_oneof_unchecked, "A host assigns a oneof that has a field which the host lacks."),
  PLANTED(types_bytes_become_text, "An export of bytes is imported as text."),
  PLANTED(types_removed_field_printed, "JSON shows the value of a removed field."),
  PLANTED(types_query_omits_defaults, "JSON for queries lacks the fields that have their defaults."),
  PLANTED(types_sent_alternative_unchecked, "A host takes a message with a field of a oneof that the host lacks."),
  PLANTED(types_name_changes_number, "A protobuf field's name moves to another number and type."),
  PLANTED(types_default_holds_message, "A message waits for a field that has its default."),
  PLANTED(types_import_lacks_recorded_fields, "An import refuses the fields that its host lacks."),
};
// clang-format on

#undef PLANTED

constexpr bool is_mutant_table_ordered() {
  std::size_t i = 0;
  for (const auto& bug : mutant_table)
    if (static_cast<std::size_t>(bug.id) != i++)
      return false;
  return true;
}
static_assert(is_mutant_table_ordered() && std::size(mutant_table) == std::size_t(mutant::count),
              "each mutant has a row, where its number says");

} // namespace

std::vector<base::mutant> all_mutants() {
  std::vector<base::mutant> out;
  for (const auto& bug : mutant_table)
    if (bug.id != mutant::none)
      out.push_back(bug.id);
  return out;
}

std::vector<base::mutant> quickly_found_mutants() {
  constexpr mutant out_of_reach[] = {
    // Covered by tests/driver/rare_situations_test.cpp.
    mutant::eviction_budget_unchecked,
    mutant::id_used_again,
    mutant::lease_kept_without_round,
    mutant::log_freed_under_image,
    mutant::old_life_moves_row,
    mutant::outdated_answer_retires,
    mutant::read_requests_count_anew,
    // Covered by their features' tests in tests/driver and tests/raft
    mutant::confirms_against_admission,
    mutant::floor_campaigns,
    mutant::image_wipes_longer_log,
    mutant::late_write_counts,
    mutant::learner_blocks_election,
    mutant::lost_storage_votes,
    mutant::lost_voter_counts_live,
    mutant::memory_limit_ignores_pending_writes,
    mutant::paged_log_forgets_configs,
    mutant::sliced_read_pins_nothing,
    mutant::witness_is_a_quorum,
    // Covered by tests/scenarios/mutants_test.cpp.
    mutant::commit_beyond_verified,
    mutant::old_answers_count,
    mutant::promise_ends_with_a_restart,
    mutant::uncommitted_removal_silences,
    // Covered by tests/sim/bootstrap_simulation_test.cpp.
    mutant::forced_founding_given_up,
    mutant::founded_by_a_majority,
  };
  auto out = all_mutants();
  out.erase(std::remove_if(out.begin(), out.end(),
                           [&](mutant x) {
                             // Covered by the evolution tests in tests/durable.
                             if (x >= mutant::types_rename_undeclared
                                 && x <= mutant::types_import_lacks_recorded_fields)
                               return true;
                             return std::find(std::begin(out_of_reach), std::end(out_of_reach), x)
                                    != std::end(out_of_reach);
                           }),
            out.end());
  return out;
}

bool needs_durable_workload(base::mutant m) {
  return m >= mutant::durable_reply_before_commit && m <= mutant::durable_stale_inbox_delivered;
}

bool needs_sql_workload(base::mutant m) {
  return m >= mutant::sql_reply_before_apply && m <= mutant::sql_load_fenced;
}

bool needs_calls_workload(base::mutant m) {
  return m >= mutant::nested_call_waits_for_its_caller && m <= mutant::unread_call_in_doubt;
}

std::optional<base::mutant> find_mutant(const std::string& text) {
  for (const auto& bug : mutant_table)
    if (text == bug.name || text == std::to_string(static_cast<unsigned>(bug.id)))
      return bug.id;
  return std::nullopt;
}

std::string name_of(base::mutant m) {
  return std::string{mutant_table[static_cast<std::size_t>(m)].name};
}

std::string_view mutant_description(base::mutant m) {
  return mutant_table[static_cast<std::size_t>(m)].description;
}

} // namespace quorate::sim
