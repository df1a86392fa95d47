// Tests the state of a cluster that is restored from a backup.
#include "runtime/backup/restored.hpp"

#include "runtime/driver/snapshots/blocking_io.hpp"
#include "tests/backup/sample_backup.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <utility>

namespace quorate::backup {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t an_hour_ms = 3'600'000;

first_node_options make_first_node() {
  first_node_options out;
  out.name = "n1";
  out.address = "10.0.0.1:7400";
  out.storage = storage_id{31, 32};
  out.cluster = restored_cluster_fingerprint;
  out.boot_nonce = 33;
  out.now_ms = backup_created_ms + an_hour_ms;
  return out;
}

storage::recovered disk_after_batch(const storage::write_batch& batch) {
  storage::recovered out;
  out.identity = batch.identity;
  out.state = *batch.state;
  out.image = batch.image;
  return out;
}

machine::machine load_machine_from_batch(const storage::write_batch& batch) {
  auto out = machine::machine::load(batch.image->image.view(), batch.image->last);
  EXPECT_TRUE(out) << to_string(out.error());
  return std::move(out).value();
}

kv::record read_key_record(const machine::machine& in, const std::string& key) {
  kv::range_query query;
  query.keys = {key, key + '\0'};
  const auto found = in.store().range(query);
  EXPECT_TRUE(found && found->records.size() == 1) << key;
  return found && !found->records.empty() ? found->records[0] : kv::record{};
}

/// Returns the process's peak resident memory since the last reset.
std::size_t peak_resident_bytes() {
  std::ifstream status{"/proc/self/status"};
  std::string word;
  while (status >> word && word != "VmHWM:") {}
  std::size_t kibibytes = 0;
  status >> kibibytes;
  return kibibytes << 10;
}

TEST(a_restore, holds_only_pieces_of_its_new_snapshot) {
  constexpr std::size_t value_bytes = std::size_t{1} << 20;
  constexpr std::size_t value_count = 48;
  kv::store store;
  store.enable_history();
  for (std::size_t i = 0; i < value_count; ++i) {
    kv::put_step put;
    put.key = std::to_string(i);
    put.value = shared_bytes{std::string(value_bytes, 'x')};
    store.execute(kv::change{kv::txn{{kv::txn_block{{}, {std::move(put)}, {}}}}});
  }
  machine::machine state{std::move(store), {}};
  const auto header = sample_backup{}.header();
  if (!(std::ofstream{"/proc/self/clear_refs"} << '5' << std::flush))
    GTEST_SKIP() << "the peak of resident memory can't be reset";
  const auto before = peak_resident_bytes();
  std::size_t written_bytes = 0;
  const auto batch = make_restore_batch(header, state, make_first_node(), [&](raft::snapshot&) {
    return driver::for_each_snapshot_piece(state, [&](const std::string& piece, bool) {
      written_bytes += piece.size();
      return result<void>{};
    });
  });
  ASSERT_TRUE(batch) << to_string(batch.error());
  EXPECT_GT(written_bytes, value_count * value_bytes);
  EXPECT_LT(peak_resident_bytes(), before + value_count * value_bytes);
}

TEST(a_restored_cluster, has_the_same_keys_revisions_versions_and_leases) {
  const sample_backup from;
  const auto batch = make_restore_batch(from.header(), from.snapshot_bytes(), make_first_node());
  ASSERT_TRUE(batch) << to_string(batch.error());
  const auto state = load_machine_from_batch(*batch);
  EXPECT_EQ(state.store().size(), 3U);
  for (const auto* key : {"a", "b", "held"}) {
    const auto was = read_key_record(from.state_machine, key);
    const auto is = read_key_record(state, key);
    EXPECT_EQ(is.value, was.value);
    EXPECT_EQ(is.create_revision, was.create_revision);
    EXPECT_EQ(is.mod_revision, was.mod_revision);
    EXPECT_EQ(is.version, was.version);
    EXPECT_EQ(is.lease, was.lease);
  }
  EXPECT_EQ(state.store().leases().size(), 1U);
  EXPECT_EQ(state.log_time_ms(), from.state_machine.log_time_ms());
}

TEST(a_restored_cluster, has_a_new_fingerprint_and_one_member) {
  const sample_backup from;
  const auto batch = make_restore_batch(from.header(), from.snapshot_bytes(), make_first_node());
  ASSERT_TRUE(batch);
  EXPECT_EQ(batch->identity->cluster, restored_cluster_fingerprint);
  EXPECT_EQ(batch->identity->storage, (storage_id{31, 32}));
  EXPECT_EQ(batch->identity->id, node_id{1});
  const auto nodes = load_machine_from_batch(*batch).nodes();
  EXPECT_EQ(nodes.identity().cluster, restored_cluster_fingerprint);
  EXPECT_EQ(nodes.identity().name, "home");
  ASSERT_EQ(nodes.rows().size(), 1U);
  EXPECT_EQ(nodes.find(node_id{1})->address, "10.0.0.1:7400");
  EXPECT_EQ(batch->image->config, nodes.configuration());
  EXPECT_EQ(nodes.policy(), from.state_machine.nodes().policy());
  ASSERT_EQ(from.header().source_metadata.feature_level, 3U);
  EXPECT_EQ(nodes.feature_level(), membership::feature_level_min);
  EXPECT_THAT(nodes.history().back().why, HasSubstr("restored from a backup of cluster home"));
  auto named = make_first_node();
  named.cluster_name = "staging";
  EXPECT_EQ(
    load_machine_from_batch(*make_restore_batch(from.header(), from.snapshot_bytes(), named))
      .nodes()
      .identity()
      .name,
    "staging");
}

TEST(a_restored_cluster, raises_its_target_to_the_initial_node_count) {
  const sample_backup from;
  for (const auto& [count, target] : {std::pair{1U, 3U}, {4U, 5U}, {5U, 5U}}) {
    auto first = make_first_node();
    first.initial_node_count = count;
    const auto state = load_machine_from_batch(
      *make_restore_batch(from.header(), from.snapshot_bytes(), first));
    EXPECT_EQ(state.nodes().policy().target_members, target);
  }
}

/// Clients that saw writes after the backup must not confuse them with the new cluster's writes.
TEST(a_restored_cluster, starts_above_any_revision_that_clients_may_have_seen) {
  const sample_backup from;
  const auto batch = make_restore_batch(from.header(), from.snapshot_bytes(), make_first_node());
  const auto state = load_machine_from_batch(*batch);
  EXPECT_EQ(state.store().current_revision(),
            revision_after_restore(from.header(), make_first_node()));
  EXPECT_GT(state.store().current_revision().value,
            from.state_machine.store().current_revision().value + an_hour_ms * 1'000);
  EXPECT_EQ(state.store().oldest_revision_in_memory(), state.store().current_revision());
  EXPECT_GT(batch->image->last.index.value, from.state_machine.applied().index.value + an_hour_ms);
  EXPECT_EQ(state.sessions().size(), 0U);
  auto later = make_first_node();
  later.now_ms += 1;
  EXPECT_GT(revision_after_restore(from.header(), later), state.store().current_revision());
  auto early = make_first_node();
  early.now_ms = 0; // A clock that isn't set.
  EXPECT_GT(revision_after_restore(from.header(), early).value,
            from.state_machine.store().current_revision().value + 1'000'000);
}

TEST(a_restored_cluster, keeps_revisions_and_history_without_later_writes) {
  const sample_backup from;
  auto node = make_first_node();
  node.no_writes_since_backup = true;
  const auto state = load_machine_from_batch(
    *make_restore_batch(from.header(), from.snapshot_bytes(), node));
  EXPECT_EQ(state.store().current_revision(), from.state_machine.store().current_revision());
  EXPECT_EQ(state.store().oldest_revision_in_memory(),
            from.state_machine.store().oldest_revision_in_memory());
  EXPECT_EQ(state.store().state_hash(), from.state_machine.store().state_hash());
  EXPECT_EQ(state.store().history_bytes(), from.state_machine.store().history_bytes());
}

TEST(a_backup, is_recognized_on_a_disk_that_was_restored_from_it) {
  const sample_backup from;
  auto disk = disk_after_batch(
    *make_restore_batch(from.header(), from.snapshot_bytes(), make_first_node()));
  auto found = find_earlier_restoration(from.header(), disk);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->cluster_name, "home");
  EXPECT_FALSE(found->has_writes_since_restore);
  disk.state.current_term = term{2};
  EXPECT_TRUE(find_earlier_restoration(from.header(), disk)->has_writes_since_restore);
  auto another = from.header();
  ++another.created_ms;
  EXPECT_FALSE(find_earlier_restoration(another, disk));
  EXPECT_FALSE(find_earlier_restoration(from.header(), {}));
}

TEST(a_backup, is_refused_if_its_content_does_not_match_its_header) {
  const sample_backup from;
  auto about = from.header();
  ++about.source_metadata.state_hash;
  const auto other = make_restore_batch(about, from.snapshot_bytes(), make_first_node());
  ASSERT_FALSE(other);
  EXPECT_EQ(other.error().code, errc::malformed);
  EXPECT_FALSE(make_restore_batch(from.header(), "no image", make_first_node()));
  about = from.header();
  about.source_metadata.feature_level = 99;
  EXPECT_EQ(make_restore_batch(about, from.snapshot_bytes(), make_first_node()).error().code,
            errc::feature_level_too_low);
  auto nameless = make_first_node();
  nameless.name.clear();
  EXPECT_EQ(make_restore_batch(from.header(), from.snapshot_bytes(), nameless).error().code,
            errc::invalid_argument);
}

} // namespace
} // namespace quorate::backup
