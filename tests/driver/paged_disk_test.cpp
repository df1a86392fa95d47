// Tests nodes that stream their snapshots and read their logs in pages.
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"
#include "tests/driver/cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

class paged_disks : public testing::Test {
protected:
  paged_disks() {
    c.defaults.consensus.has_paged_disk = true;
    c.defaults.consensus.retained_entries = 0;
    c.defaults.consensus.snapshot_chunk_bytes = 1'000;
    c.defaults.snapshot_entries = 100'000;
    c.defaults.snapshot_log_ratio = 0;
    c.defaults.log_memory_bytes_min = 2'000;
    c.defaults.disk_piece_bytes = 1'000;
    c.policy.replace_after_ms = 0;
  }

  void put_keys(int count) {
    for (int i = 0; i < count; ++i)
      c.put("key " + std::to_string(i), std::string(500, 'v'));
  }
  const driver& node(std::size_t i) {
    return *c.world.at(i).node;
  }
  std::uint64_t counter_of(std::size_t i, const std::string& name) {
    for (const auto& each : node(i).status().counters)
      if (each.name == name)
        return each.value;
    ADD_FAILURE() << "there is no counter " << name;
    return 0;
  }
  /// Restarts the node, and stalls its disk once it is online, before it has loaded its state.
  void restart_and_stall(std::size_t i) {
    c.restart(i);
    ASSERT_TRUE(c.comes_true([&] { return node(i).is_online(); }));
    c.world.hang(i, true);
    ASSERT_TRUE(node(i).is_loading());
  }
  errc local_read_error(std::size_t i) {
    const auto reply = c.ask<kv::reply>(
      i, kv::request{kv::read_request{"key 0", kv::consistency::local}});
    const auto* refusal = std::get_if<error>(&reply.value());
    return refusal != nullptr ? refusal->code : errc::none;
  }
  /// Downloads a snapshot, and returns its number of keys.
  result<std::size_t> download(std::size_t i, std::uint64_t id) {
    for (;; c.world.run_for(sim::ms(10))) {
      const auto reply = c.ask<kv::store_reply>(
        i, kv::store_request{kv::image_request{kv::image_id{id}, "", 0}});
      if (const auto* refusal = std::get_if<kv::refusal>(&reply.value()))
        return refusal->reason;
      if (const auto& part = std::get<kv::image_part>(*reply); part.image_bytes != 0)
        return machine::machine::load(part.content.view(), {}).value().store().size();
    }
  }

  cluster c;
};

TEST_F(paged_disks, a_late_follower_gets_the_log_from_disk) {
  c.found(3);
  const auto late = c.follower();
  c.world.crash(late, true);
  put_keys(60);
  EXPECT_LT(c.world.at(c.leader()).core()->entries().held_bytes(), 10'000U);
  c.world.start(late);
  ASSERT_TRUE(c.settles());
  EXPECT_GT(c.times(sim::situation::log_sent_from_disk), 10U);
  EXPECT_EQ(c.times(sim::situation::snapshot_installed), 0U);
}

TEST_F(paged_disks, a_restart_replays_the_log_in_pages) {
  c.found(1);
  put_keys(60);
  restart_and_stall(0);
  EXPECT_LT(c.world.at(0).core()->entries().held_bytes(), 5'000U);
  EXPECT_GT(counter_of(0, "load_remaining_entries"), 50U);
  EXPECT_THAT(node(0).describe_snapshot_wait().message, testing::HasSubstr("replaying its log"));
  EXPECT_EQ(local_read_error(0), errc::no_leader);
  c.world.hang(0, false);
  EXPECT_TRUE(c.get("key 59").value);
  EXPECT_EQ(counter_of(0, "load_remaining_entries"), 0U);
}

TEST_F(paged_disks, a_restart_needs_the_membership_entries_on_disk) {
  c.found(1);
  put_keys(60);
  const planted bug{mutant::paged_log_forgets_configs};
  c.world.watch_no_more();
  c.restart(0);
  EXPECT_FALSE(c.comes_true([&] { return c.world.leader().has_value(); }, sim::seconds(5)));
}

TEST_F(paged_disks, a_loading_member_redirects_clients_and_is_not_replaced) {
  c.defaults.snapshot_entries = 100;
  c.policy.replace_after_ms = 1'000;
  c.found(4);
  put_keys(160);
  const auto slow = c.follower();
  restart_and_stall(slow);
  for (int piece = 0; piece < 12; ++piece) {
    c.world.run_for(sim::ms(500));
    const auto remaining_bytes = counter_of(slow, "load_remaining_bytes");
    c.world.hang(slow, false);
    ASSERT_TRUE(c.world.run_until(
      [&] { return counter_of(slow, "load_remaining_bytes") < remaining_bytes; }, sim::seconds(1)));
    c.world.hang(slow, true);
  }
  EXPECT_TRUE(node(slow).is_loading_snapshot());
  EXPECT_EQ(c.nodes().members().count(c.id(slow)), 1U);
  EXPECT_EQ(local_read_error(slow), errc::not_leader);
  EXPECT_GT(counter_of(slow, "load_remaining_bytes"), 10'000U);
  EXPECT_THAT(node(slow).describe_snapshot_wait().message, testing::HasSubstr("% done"));
  c.world.hang(slow, false);
  ASSERT_TRUE(c.settles());
  EXPECT_EQ(local_read_error(slow), errc::none);
  EXPECT_EQ(node(slow).describe_snapshot_wait().code, errc::none);
}

TEST_F(paged_disks, a_member_whose_disk_hangs_during_its_load_is_replaced) {
  c.defaults.snapshot_entries = 100;
  c.policy.replace_after_ms = 1'000;
  c.found(4);
  put_keys(80);
  const auto hung = c.follower();
  restart_and_stall(hung);
  c.world.run_for(sim::seconds(10));
  EXPECT_EQ(c.nodes().members().count(c.id(hung)), 0U);
  EXPECT_EQ(c.nodes().members().size(), 3U);
}

TEST_F(paged_disks, a_transfer_that_outlasts_a_snapshot_interval_completes) {
  c.defaults.snapshot_entries = 100;
  c.defaults.consensus.snapshot_chunk_bytes = 20;
  c.defaults.consensus.snapshot_chunks_in_flight_max = 1;
  c.policy.target_members = 1;
  c.found(1);
  put_keys(60);
  const auto added = c.add();
  const auto& leader = *c.world.at(0).core();
  ASSERT_TRUE(c.comes_true([&] { return leader.counts().snapshots_sent == 1; }));
  const auto sent = leader.current_status().snapshot_index;
  while (leader.current_status().snapshot_index == sent)
    put_keys(1);
  c.world.run_for(sim::ms(100));
  ASSERT_EQ(c.times(sim::situation::snapshot_installed), 0U) << "the transfer was too fast";
  ASSERT_TRUE(c.settles());
  EXPECT_EQ(leader.counts().snapshots_sent, 1U);
  EXPECT_EQ(local_read_error(added), errc::none);
  c.world.run_for(sim::ms(200));
  EXPECT_GT(leader.current_status().first_index.value, sent.value + 1) << "the log is compacted";
  EXPECT_EQ(c.world.at(0).files.file_count(), 1U);
}

TEST_F(paged_disks, a_leader_replaces_a_damaged_snapshot) {
  c.defaults.snapshot_entries = 100;
  c.policy.target_members = 1;
  c.found(1);
  put_keys(60);
  c.world.conditions().file_fault_permille = 100;
  const auto added = c.add();
  ASSERT_TRUE(c.comes_true([&] { return counter_of(0, "storage_damage_total") != 0; }));
  c.world.conditions().file_fault_permille = 0;
  ASSERT_TRUE(c.settles(sim::seconds(60)));
  EXPECT_EQ(local_read_error(added), errc::none);
}

TEST_F(paged_disks, a_backup_reads_a_file_and_needs_no_disk_space_if_it_fits_into_memory) {
  c.defaults.memory_limit_bytes = 130'000;
  c.found(1);
  put_keys(10);
  EXPECT_EQ(download(0, 1).value(), 10U);
  EXPECT_TRUE(node(0).status().snapshot);
  c.world.run_for(sim::ms(snapshot_download::idle_timeout_ms + 100));
  c.world.conditions().refuses_files = true;
  EXPECT_EQ(download(0, 2).value(), 10U);
  EXPECT_EQ(node(0).describe_snapshot_wait().code, errc::storage_full);
  c.world.run_for(sim::ms(snapshot_download::idle_timeout_ms + 100));
  c.put("large", std::string(80'000, 'v'));
  EXPECT_EQ(download(0, 3).error().code, errc::storage_full);
  c.world.conditions().refuses_files = false;
  EXPECT_EQ(download(0, 4).value(), 11U);
  EXPECT_EQ(node(0).describe_snapshot_wait().code, errc::none);
}

TEST_F(paged_disks, writes_wait_for_a_snapshot_that_retains_too_many_values) {
  c.defaults.memory_limit_bytes = 200'000;
  c.defaults.consensus.unstored_snapshot_bytes_max = 1'000;
  c.defaults.snapshot_step_bytes = 1'000;
  c.found(1);
  put_keys(100);
  const auto session = std::get<kv::session_opened>(
    c.ask<kv::reply>(0, kv::request{kv::open_session_request{}}).value());
  c.world.at(0).files_busy_until = c.world.now() + sim::seconds(5); // Syncs stay fast.
  c.ask<kv::store_reply>(0, kv::store_request{kv::image_request{kv::image_id{1}, "", 0}});
  std::uint64_t sequence = 0;
  const auto is_accepted = [&] {
    ++sequence;
    const kv::session_write write{session.session, sequence, sequence,
                                  kv::put{"key 0", std::string(500, 'w'), {}}};
    const auto reply = c.ask<kv::reply>(0, kv::request{kv::make_write_request(write)});
    const auto* refusal = std::get_if<error>(&reply.value());
    EXPECT_TRUE(refusal == nullptr || refusal->code == errc::overloaded);
    return refusal == nullptr;
  };
  while (is_accepted())
    ASSERT_LT(sequence * 500, machine::snapshot_growth_bytes_max(200'000));
  EXPECT_GT(sequence, 3U);
  c.world.run_for(sim::seconds(6));
  EXPECT_TRUE(is_accepted());
}

TEST_F(paged_disks, the_data_counts_once_only_while_all_replicas_stream) {
  c.policy.target_members = 1;
  c.world.conditions().unpaged_nodes = 1 << 1;
  c.found(1);
  put_keys(20);
  const auto once = counter_of(0, "memory_bytes");
  EXPECT_EQ(node(0).state_machine()->counted_memory(), machine::memory_model::allocated);
  c.add();
  ASSERT_TRUE(c.settles());
  EXPECT_GT(counter_of(0, "memory_bytes"), once + 20 * 500);
}

TEST_F(paged_disks, a_node_reports_a_snapshot_that_exceeds_its_memory) {
  c.defaults.snapshot_entries = 100;
  c.policy.target_members = 1;
  c.found(1);
  put_keys(60);
  c.defaults.consensus.snapshot_bytes_max = 1'000;
  c.defaults.memory_limit_bytes = 10'000;
  const auto small = c.add();
  EXPECT_TRUE(
    c.comes_true([&] { return node(small).describe_snapshot_wait().code == errc::memory_full; }));
}

TEST(a_state_loader, finds_damage_that_still_decodes) {
  options settings;
  settings.disk_piece_bytes = 100;
  kv::store keys;
  keys.apply(kv::put{"k", std::string(1'000, 'v'), {}});
  auto image = machine::machine{std::move(keys), {}}.encode_snapshot();
  base::hasher sum;
  sum.add(image);
  const auto source = std::make_shared<const raft::snapshot>(
    raft::snapshot{{}, {}, {}, {1, image.size(), sum.value()}});
  image[500] = 'w';
  disk_io io;
  state_loader loader{source, settings, io};
  result<bool> is_complete = false;
  for (base::work_budget unlimited; is_complete && !*is_complete;) {
    is_complete = loader.advance(unlimited);
    for (const auto& request : io.take_requests()) {
      const auto& read = std::get<storage::read_piece>(request.operation);
      io.on_result({request.id, {}, image.substr(read.offset, read.bytes)});
    }
  }
  EXPECT_EQ(is_complete.error().code, errc::storage_corrupt);
}

TEST(paging_options, retain_the_entries_that_restrict_access) {
  const auto retains = [](auth::operation op) {
    const auto payload = kv::make_auth_entry({kv::session_id{1}, 1, 1, {op, "ann"}});
    return driver::paging_options({}).retains(
      {log_index{1}, term{1}, raft::entry_kind::command, payload});
  };
  EXPECT_TRUE(retains(auth::operation::enable));
  EXPECT_TRUE(retains(auth::operation::add_user));
  EXPECT_FALSE(retains(auth::operation::store_token));
}

} // namespace
} // namespace quorate::driver
