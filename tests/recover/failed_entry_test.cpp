// Tests how a failing entry is named, and the recovery of the state before such an entry.
#include "runtime/recover/failed_entry.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/recover/forced.hpp"
#include "runtime/recover/losses.hpp"
#include "tests/recover/left_disk.hpp"
#include "tests/recover/snapshot_in_memory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace quorate::recover {
namespace {

using testing::Contains;
using testing::HasSubstr;

void append_unapplied_command(left_disk& disk, shared_bytes payload) {
  disk.found.entries.push_back({log_index{disk.found.entries.back().index.value + 1}, term{6},
                                raft::entry_kind::command, std::move(payload)});
}

/// Entry 52 writes a key, 53 is a membership change, and 54
/// writes another key. Applying entry 55 aborts, because the store has no history. Entry 56 is an
/// auth change, and the only entry that isn't known to be committed.
left_disk disk_with_aborting_entry() {
  left_disk out{membership::situations::written_cluster{}.members({1, 2, 3}).feature_level(2)};
  const auto session = out.open_session();
  out.put(session, 1, "a", "1");
  membership::proposal proposal;
  proposal.event = lifecycle_event::set_target;
  proposal.initiated_by = initiator::operator_;
  proposal.policy = out.now.nodes().policy();
  proposal.policy->target_members = 5;
  out.change(membership::make_plan(out.now.nodes(), proposal, {}).value().change);
  out.put(session, 2, "b", "2");
  append_unapplied_command(out, kv::make_change_request({session, 3, 0, kv::txn{}}).command);
  append_unapplied_command(
    out, kv::make_auth_entry({session, 4, 0, {auth::operation::add_user, "ann"}}));
  out.commit(55);
  return out;
}

examined_disk examine_up_to(const left_disk& disk, std::uint64_t index) {
  replay_scope scope;
  scope.to_index = log_index{index};
  return examine_disk("d", disk.found, scope);
}

TEST(a_failing_entry, is_not_applied_by_an_inspection_without_replay) {
  replay_scope scope;
  scope.skips_commands = true;
  const auto summary = examine_disk("d", disk_with_aborting_entry().found, scope).summary;
  EXPECT_EQ(summary.unusable.code, errc::none) << to_string(summary.unusable);
  EXPECT_EQ(summary.last, log_index{56});
  EXPECT_EQ(summary.voters.size(), 3U);
  EXPECT_EQ(summary.keys, 0U);
  EXPECT_EQ(summary.store_index, log_index{50});
}

TEST(a_failing_entry, is_the_entry_after_the_progress_of_the_trial) {
  const auto disk = disk_with_aborting_entry();
  const replay_trial trial{progress_of(disk.now), failure_cause::killed, "killed"};
  const auto summary = summarize_trial("d", disk.found, trial);
  ASSERT_TRUE(summary.failure);
  EXPECT_EQ(summary.failure->index, log_index{55});
  EXPECT_EQ(summary.failure->entry_term, term{6});
  EXPECT_EQ(summary.failure->kind, "transaction");
  EXPECT_EQ(summary.failure->bytes, disk.found.entries[4].payload.size());
  EXPECT_EQ(summary.failure->cause, failure_cause::killed);
  EXPECT_EQ(summary.keys, 2U);
  EXPECT_EQ(summary.store_index, log_index{54});
  EXPECT_THAT(trial_error(disk.found, trial).message, HasSubstr("--to-index 54"));
}

TEST(a_failing_entry, is_not_blamed_for_a_snapshot_that_fails_to_load) {
  const auto summary = summarize_trial("d", disk_with_aborting_entry().found,
                                       {{}, failure_cause::out_of_memory, "no memory"});
  EXPECT_FALSE(summary.failure);
  EXPECT_THAT(summary.unusable.message, HasSubstr("loading the snapshot fails: no memory"));
  EXPECT_EQ(summary.last, log_index{56});
}

TEST(a_failing_entry, is_not_blamed_if_the_process_is_too_small_for_the_data) {
  const auto disk = disk_with_aborting_entry();
  replay_trial trial{progress_of(disk.now), failure_cause::killed, "killed", 400 << 20};
  trial.progress.data_memory_bytes = 350 << 20;
  const auto summary = summarize_trial("d", disk.found, trial);
  EXPECT_FALSE(summary.failure);
  EXPECT_THAT(summary.unusable.message, HasSubstr("at least 606 MiB"));
}

TEST(a_failing_entry, that_is_invalid_is_named_and_can_be_dropped) {
  auto disk = disk_with_aborting_entry();
  disk.found.entries[3].payload = shared_bytes{"no command"};
  const auto summary = examine_disk("d", disk.found).summary;
  ASSERT_TRUE(summary.failure);
  EXPECT_EQ(summary.failure->index, log_index{54});
  EXPECT_EQ(summary.failure->cause, failure_cause::invalid_entry);
  EXPECT_TRUE(examine_up_to(disk, 53).replayed_state);
}

TEST(a_recovery_to_an_index, states_what_it_drops) {
  const auto from = examine_up_to(disk_with_aborting_entry(), 52);
  const auto planned = make_recovery_plan(from);
  EXPECT_EQ(planned.dropped.first, log_index{53});
  EXPECT_EQ(planned.dropped.last, log_index{56});
  EXPECT_EQ(planned.dropped.committed, 3U);
  EXPECT_FALSE(planned.forced_first);
  for (const auto& losses : {planned.losses, describe_export_losses(from)})
    for (const auto* part : {"entries 53 to 56", "3 of these 4", "back to revision 1.",
                             "1 membership change.", "1 auth change,"})
      EXPECT_THAT(losses, Contains(HasSubstr(part)));
  EXPECT_THAT(planned.losses, Contains(HasSubstr("reuse the revisions")));
}

TEST(a_recovery_to_an_index, has_a_phrase_for_that_index_only) {
  const auto disk = disk_with_aborting_entry();
  EXPECT_NE(confirmation_phrase(examine_up_to(disk, 53)),
            confirmation_phrase(examine_up_to(disk, 54)));
}

TEST(a_recovery_to_an_index, reuses_no_index_term_version_or_node_id_and_keeps_no_session) {
  auto disk = disk_with_aborting_entry();
  auto& payload = disk.found.entries[2].payload;
  auto change = base::decode<membership::delta>(payload.view()).value();
  change.next_id = node_id{20};
  payload = shared_bytes{base::encode(change)};
  const auto
    image = make_recovery_batch(examine_up_to(disk, 52), fresh, snapshot_in_memory).value().image;
  EXPECT_EQ(image->last, (raft::log_position{log_index{57}, term{8}}));
  const auto state = machine::machine::load(image->image.view(), image->last).value();
  EXPECT_EQ(state.store().size(), 1U);
  EXPECT_GT(state.nodes().version(), change.version());
  EXPECT_EQ(state.nodes().next_id(), node_id{20});
  EXPECT_EQ(state.sessions().state_hash(), kv::sessions{}.state_hash());
}

TEST(a_recovery_to_an_index, is_refused_outside_the_log) {
  const auto disk = disk_with_aborting_entry();
  EXPECT_THAT(examine_up_to(disk, 49).summary.unusable.message, HasSubstr("before the snapshot"));
  EXPECT_THAT(examine_up_to(disk, 57).summary.unusable.message, HasSubstr("ends at entry 56"));
  EXPECT_TRUE(examine_up_to(disk, 50).replayed_state);
}

} // namespace
} // namespace quorate::recover
