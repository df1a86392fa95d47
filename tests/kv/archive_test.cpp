// Compares a node's on-disk history with a reference store that keeps all history in memory.
#include "runtime/kv/archive/archive.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/archive/chunk_search.hpp"
#include "runtime/kv/archive/past_range.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/watches.hpp"
#include "tests/kv/archive_in_memory.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::kv {
namespace {

constexpr fingerprint test_cluster{1, 2};
constexpr archive_settings small_chunk_settings{60'000, 200};

struct store_with_archive {
  explicit store_with_archive(std::uint64_t seed = 1) : rng(seed) {
    reference_store.enable_history();
    compacted_store.enable_history();
    compacted_store.execute(archiving{});
    restart_archive();
  }

  /// Simulates a node restart that keeps the store's current state and the disk.
  void restart_archive(const fingerprint& cluster = test_cluster) {
    local_archive = archive{small_chunk_settings};
    local_archive.open(disk.list());
    local_archive.start(compacted_store, cluster);
    flush_archive();
  }

  void flush_archive() {
    while (local_archive.is_chunk_due(compacted_store))
      local_archive.write_chunk(compacted_store, now_ms, true);
    compacted_store.pin_events_for_archive(local_archive.first_unarchived_event());
    local_archive.delete_old_chunks(compacted_store, now_ms);
    for (const auto& each : local_archive.take_disk_requests())
      disk.execute(each);
  }

  std::string random_key() {
    return std::to_string(rng.below(30));
  }
  key_range random_range() {
    return rng.chance(20)
             ? single_key(random_key())
             : key_range{rng.chance(50) ? "" : random_key(), rng.chance(50) ? "" : random_key()};
  }

  /// Applies random transactions to both stores. Some transactions produce more events than fit
  /// into one chunk.
  void write_random_revisions(int revisions) {
    for (; revisions > 0; --revisions) {
      txn_block block;
      if (rng.chance(10))
        block.then.emplace_back(erase_step{random_range(), false});
      else
        for (auto i = rng.below(30); i < 30; i += rng.between(1, 20))
          block.then.emplace_back(put_step{std::to_string(i), std::to_string(rng.below(1'000))});
      reference_store.execute(txn{{block}});
      compacted_store.execute(txn{{block}});
      if (rng.chance(30))
        compacted_store.execute(
          housekeeping{compacted_store.compaction_target(rng.below(3'000)), {}});
      flush_archive();
    }
  }

  result<chunk> chunk_at(const history_position& position) {
    const auto* name = local_archive.find_chunk(position);
    return chunk::parse(name != nullptr ? disk.read(*name) : shared_bytes{});
  }

  range_query random_query() {
    range_query out;
    out.keys = random_range();
    out.at_revision = revision{
      rng.between(1, compacted_store.oldest_revision_in_memory().value - 1)};
    out.limit = rng.chance(50) ? 0 : rng.between(1, 8);
    out.sort_by = static_cast<sort_target>(rng.chance(60) ? 1 : rng.between(1, 5));
    out.descending = rng.chance(40);
    out.keys_only = rng.chance(20);
    out.count_only = rng.chance(10);
    out.with_count = rng.chance(50);
    for (auto* bound : {&out.min_mod_revision, &out.max_mod_revision, &out.max_create_revision})
      *bound = revision{rng.chance(15) ? rng.below(reference_store.current_revision().value) : 0};
    return out;
  }

  /// Runs a watch until it is idle, and returns its encoded events.
  std::vector<std::string> collect_watch_events(const store& source, const watch_begin& spec,
                                                std::size_t per_scan) {
    watches registry{per_scan};
    registry.start(watcher_id{1}, spec, source);
    std::vector<std::string> out;
    for (revision promised; registry.has_work();) {
      registry.scan(source);
      for (const auto& each : registry.take_chunk_requests())
        registry.on_chunk_found(std::make_shared<const chunk>(chunk_at(each).value()));
      for (const auto& notification : registry.take_updates())
        if (const auto* batch = std::get_if<watch_batch>(&notification.update)) {
          EXPECT_TRUE(!promised || batch->events.at(0).current.mod_revision == promised);
          promised = batch->is_revision_complete ? revision{} : batch->next_revision;
          for (const auto& each : batch->events)
            out.push_back(base::encode(each));
          registry.acknowledge_batch(watcher_id{1}, spec.id);
        }
    }
    return out;
  }

  base::random rng;
  store reference_store;
  store compacted_store;
  archive_in_memory disk;
  archive local_archive{small_chunk_settings};
  std::uint64_t now_ms = 0;
};

TEST(archive, ranges_match_in_memory_history_during_writes) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    store_with_archive node{seed};
    node.write_random_revisions(60);
    for (int i = 0; i < 40; ++i) {
      const auto query = node.random_query();
      const std::size_t page_bytes = node.rng.chance(50) ? node.rng.between(1, 300) : 100'000;
      ASSERT_TRUE(past_range::needs_archive(query, node.compacted_store));
      past_range read{query, page_bytes};
      while (!read.is_complete(node.compacted_store)) {
        node.write_random_revisions(node.rng.chance(3) ? 1 : 0);
        read.add_chunk(node.chunk_at(read.next_event_position()).value(), node.compacted_store);
      }
      ASSERT_EQ(base::encode(read
                               .merge(node.compacted_store
                                        .range(read.query_for_unchanged_keys(node.compacted_store),
                                               read.page_bytes())
                                        .value())
                               .value()),
                base::encode(node.reference_store.range(query, page_bytes).value()))
        << "seed " << seed << ", query " << i;
    }
  }
}

TEST(archive, watch_events_match_in_memory_history) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    store_with_archive node{seed};
    node.write_random_revisions(80);
    ASSERT_LT(node.compacted_store.events().end_event_number()
                - node.compacted_store.events().first_event_number(),
              node.reference_store.events().end_event_number() / 2);
    for (int i = 0; i < 10; ++i) {
      watch_begin spec{watch_id{1}, node.random_range(), revision{node.rng.between(1, 40)},
                       node.rng.chance(50)};
      spec.include_puts = node.rng.chance(80);
      ASSERT_EQ(node.collect_watch_events(node.compacted_store, spec, node.rng.between(1, 9)),
                node.collect_watch_events(node.reference_store, spec, 10'000))
        << "seed " << seed << ", watch " << i;
    }
  }
}

TEST(archive, rewrites_no_chunk_after_a_restart) {
  store_with_archive node;
  node.write_random_revisions(50);
  const auto before = node.disk.write_count;
  node.compacted_store = store::load(base::encode(node.compacted_store)).value();
  node.restart_archive();
  EXPECT_EQ(node.disk.write_count, before);
  node.write_random_revisions(50);
  const watch_begin all{watch_id{1}, {}, revision{1}};
  EXPECT_EQ(node.collect_watch_events(node.compacted_store, all, 100),
            node.collect_watch_events(node.reference_store, all, 100));
}

TEST(archive, drops_compacted_expired_excess_and_foreign_chunks) {
  store_with_archive node;
  node.write_random_revisions(100);
  ASSERT_EQ(node.compacted_store.execute(compaction{revision{50}}).outcome, errc::none);
  node.flush_archive();
  EXPECT_EQ(node.local_archive.find_chunk({revision{30}, 0}), nullptr);
  EXPECT_NE(node.local_archive.find_chunk({revision{50}, 0}), nullptr);
  EXPECT_EQ(node.compacted_store.execute(compaction{revision{50}}).outcome, errc::compacted);

  EXPECT_FALSE(node.local_archive.compaction_target(60'000));
  EXPECT_GT(node.local_archive.compaction_target(60'001), revision{90});

  node.disk.quota_bytes = node.disk.total_file_bytes() / 2;
  node.restart_archive();
  EXPECT_LE(node.disk.total_file_bytes(), node.disk.quota_bytes);
  EXPECT_GT(node.disk.total_file_bytes(), node.disk.quota_bytes / 2);
  EXPECT_EQ(node.local_archive.used_bytes(), node.disk.total_file_bytes());
  EXPECT_GT(node.local_archive.compaction_target(0), revision{60}) << "a leader leaves some room";

  node.restart_archive(fingerprint{3, 4});
  for (const auto& [where, each] : node.disk.files)
    EXPECT_EQ(each.descriptor.cluster, (fingerprint{3, 4}));
}

TEST(chunks, are_refused_if_truncated_or_modified) {
  store_with_archive x;
  x.write_random_revisions(20);
  const std::string good{x.disk.files.begin()->second.content.view()};
  ASSERT_TRUE(chunk::parse(good));
  for (std::size_t i = 0; i < good.size(); ++i) {
    auto changed = good;
    changed[i] ^= 1;
    EXPECT_FALSE(chunk::parse(changed)) << i;
    EXPECT_FALSE(chunk::parse(good.substr(0, i))) << i;
  }
}

TEST(chunk_search, tries_each_peer_for_a_locally_corrupt_chunk) {
  store_with_archive node;
  node.write_random_revisions(30);
  const history_position first{revision{2}, 0};
  const auto name = *node.local_archive.find_chunk(first);
  const std::vector peers{node_id{2}, node_id{3}, node_id{4}};
  chunk_search search{node.local_archive, test_cluster, 1'000};
  const auto peer_queried_at = [&](std::uint64_t now_ms) {
    search.advance_searches(peers, now_ms);
    const auto messages = search.take_results().outgoing_messages;
    return messages.empty() ? node_id{} : messages.front().recipient;
  };
  search.fetch(first);
  EXPECT_EQ(peer_queried_at(0), node_id{});
  search.on(chunk_read_result{name, "damaged"});
  EXPECT_EQ(peer_queried_at(0), node_id{2});
  EXPECT_EQ(peer_queried_at(999), node_id{});
  EXPECT_EQ(peer_queried_at(1'000), node_id{3}) << "the first is silent";
  search.on(node_id{3}, chunk_reply{first, {}});
  EXPECT_EQ(peer_queried_at(1'001), node_id{4});
  search.on(node_id{4}, chunk_reply{first, node.disk.read(name)});
  EXPECT_EQ(search.take_results().found_chunks.size(), 1U);
  EXPECT_TRUE(search.is_idle());

  search.fetch(first);
  EXPECT_EQ(peer_queried_at(2'000), node_id{4}) << "it has helped before";
  EXPECT_EQ(peer_queried_at(3'000), node_id{2});
  EXPECT_EQ(peer_queried_at(4'000), node_id{3});
  search.advance_searches(peers, 5'000);
  EXPECT_EQ(search.take_results().missing_positions, std::vector{first});
}

} // namespace
} // namespace quorate::kv
