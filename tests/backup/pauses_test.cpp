// Tests the pauses in the first state of a restored cluster.
#include "runtime/backup/pauses.hpp"

#include "runtime/base/succession.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/queues/keys.hpp"
#include "tests/backup/sample_backup.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace quorate::backup {
namespace {

using testing::ElementsAre;

class a_copy : public testing::Test {
protected:
  void put(std::string key, std::string value = "x") {
    original.state_machine.put_initial_key({std::move(key), std::move(value), {}});
  }
  /// Returns the state in the copy's first snapshot.
  machine::machine restore_copy() {
    plan = plan_pauses(original.state_machine.store(), true);
    first_node_options node;
    node.name = "n1";
    node.address = "10.0.0.1:7400";
    node.storage = storage_id{31, 32};
    node.cluster = restored_cluster_fingerprint;
    node.boot_nonce = 33;
    node.initial_writes = plan.writes;
    node.is_copy = true;
    const auto batch = make_restore_batch(original.header(), original.snapshot_bytes(), node);
    return machine::machine::load(batch.value().image->image.view(), batch->image->last).value();
  }
  static durable::control_record control_of(const machine::machine& state, const char* set) {
    const auto stored = state.store().get(durable::set_keys{set}.control()).value;
    return durable::read_record<durable::control_record>(stored.value().view()).value();
  }

  sample_backup original;
  pause_plan plan;
};

TEST_F(a_copy, starts_with_its_marker_and_pauses_each_queue_that_has_a_key) {
  put(queues::queue_keys{"mails"}.waiting_key("1"));
  put(queues::queue_keys{"mails"}.paused_key(), "");
  put(queues::queue_keys{"mails/eu"}.schedule_key("daily"));
  put(queues::queue_keys{"empty"}.concurrency_limit_key(), "1");
  put("_quorate/1/jobs/foreign");
  const auto state = restore_copy();
  EXPECT_TRUE(has_copy_marker(state.store()));
  EXPECT_FALSE(has_copy_marker(original.state_machine.store()));
  EXPECT_THAT(plan.queues, ElementsAre("empty", "mails", "mails/eu"));
  for (const auto& queue : plan.queues)
    EXPECT_EQ(state.store().get(queues::queue_keys{queue}.paused_key()).value.value().view(),
              queues::pause_with_schedules);
}

TEST_F(a_copy, pauses_each_set_and_keeps_its_attachment_and_its_other_keys) {
  const durable::set_keys evicted{"evicted"};
  durable::control_record control{false, {"removed", "removed"}, false, {}};
  control.database = {durable::attachment_phase{1}, fingerprint{1, 2}, 3, 4, 5};
  put(evicted.control(), durable::write_record(control));
  put(evicted.commit_marker(0));
  put(evicted.markers_prefix() + "horizon");
  put(durable::set_keys{"without control"}.key(durable::folder::inbox, "ada", "1"));
  const auto state = restore_copy();
  EXPECT_THAT(plan.sets, ElementsAre("evicted", "without control"));
  EXPECT_TRUE(control_of(state, "without control").is_paused);
  control.is_paused = true;
  control.edited.clear();
  EXPECT_EQ(durable::write_record(control_of(state, "evicted")), durable::write_record(control));
  original.state_machine.store().for_each([&](const std::string& key, auto, revision modified) {
    EXPECT_EQ(state.store().get(key).at == modified, key != evicted.control()) << key;
  });
}

TEST_F(a_copy, pauses_a_set_whose_control_record_is_damaged) {
  put(durable::set_keys{"orders"}.control(), "damaged");
  EXPECT_TRUE(control_of(restore_copy(), "orders").is_paused);
}

TEST_F(a_copy, waits_for_the_same_resume_when_it_is_restored_again) {
  put(queues::queue_keys{"mails"}.waiting_key("1"));
  put(durable::set_keys{"orders"}.commit_marker(0));
  put(durable::set_keys{"paused"}.control(),
      durable::write_record(durable::control_record{true, {}, false, {}}));
  const auto again = plan_pauses(restore_copy().store(), false);
  EXPECT_THAT(again.queues, ElementsAre("mails"));
  EXPECT_THAT(again.sets, ElementsAre("orders"));
  EXPECT_TRUE(again.writes.empty());
}

TEST(a_restore, writes_nothing_to_a_store_without_queues_and_sets) {
  EXPECT_TRUE(plan_pauses(sample_backup{}.state_machine.store(), false).writes.empty());
}

TEST_F(a_copy, joins_other_copies_but_no_replacement_from_the_same_backup) {
  const auto backup_id = base::backup_hash_of(restore_copy().nodes().history().front().op);
  for (const bool as_copy : {false, true})
    EXPECT_EQ(
      base::is_restored_from(new_cluster_fingerprint(original.header(), 7, as_copy), backup_id),
      as_copy);
}

} // namespace
} // namespace quorate::backup
