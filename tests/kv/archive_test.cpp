// One node's history on disk, compared with a store that keeps all of its own in memory.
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

constexpr fingerprint home{1, 2};
constexpr archive_settings small_chunks{60'000, 200};

struct archived_store {
  explicit archived_store(std::uint64_t seed = 1) : draw(seed) {
    whole.begin_history();
    brief.begin_history();
    brief.execute(archiving{});
    start();
  }

  /// A new life of the node, which has applied what `brief` has.
  void start(const fingerprint& cluster = home) {
    own = archive{small_chunks};
    own.open(disk.list());
    own.start(brief, cluster);
    settle();
  }

  void settle() {
    while (own.is_chunk_due(brief))
      own.write_chunk(brief, now_ms, true);
    brief.pin_for_archive(own.first_unarchived());
    own.trim(brief, now_ms);
    for (const auto& each : own.take_disk_requests())
      disk.execute(each);
  }

  std::string key() {
    return std::to_string(draw.below(30));
  }
  key_range keys() {
    return draw.chance(20) ? single_key(key())
                           : key_range{draw.chance(50) ? "" : key(), draw.chance(50) ? "" : key()};
  }

  /// Some revisions have more events than a chunk.
  void write(int revisions) {
    for (; revisions > 0; --revisions) {
      txn_block all;
      if (draw.chance(10))
        all.then.emplace_back(erase_step{keys(), false});
      else
        for (auto i = draw.below(30); i < 30; i += draw.between(1, 20))
          all.then.emplace_back(put_step{std::to_string(i), std::to_string(draw.below(1'000))});
      whole.execute(txn{{all}});
      brief.execute(txn{{all}});
      if (draw.chance(30))
        brief.execute(housekeeping{brief.compaction_target(draw.below(3'000)), {}});
      settle();
    }
  }

  result<chunk> chunk_at(const history_position& which) {
    const auto* name = own.find(which);
    return chunk::read(name != nullptr ? disk.read(*name) : shared_bytes{});
  }

  range_query any_query() {
    range_query out;
    out.keys = keys();
    out.at_revision = revision{draw.between(1, brief.readable_from().value - 1)};
    out.limit = draw.chance(50) ? 0 : draw.between(1, 8);
    out.sort_by = static_cast<ordering>(draw.chance(60) ? 1 : draw.between(1, 5));
    out.descending = draw.chance(40);
    out.keys_only = draw.chance(20);
    out.count_only = draw.chance(10);
    out.with_count = draw.chance(50);
    for (auto* bound : {&out.modified_min, &out.modified_max, &out.created_max})
      *bound = revision{draw.chance(15) ? draw.below(whole.current().value) : 0};
    return out;
  }

  /// What that watch hears, until nothing is left to do.
  std::vector<std::string> hear(const store& at, const watch_begin& what, std::size_t per_scan) {
    watches all{per_scan};
    all.start(watcher_id{1}, what, at);
    std::vector<std::string> out;
    for (revision promised; all.has_work();) {
      all.scan(at);
      for (const auto& each : all.take_chunk_requests())
        all.on_chunk_found(std::make_shared<const chunk>(chunk_at(each).value()));
      for (const auto& news : all.take_updates())
        if (const auto* batch = std::get_if<watch_batch>(&news.update)) {
          EXPECT_TRUE(!promised || batch->events.at(0).current.modified == promised);
          promised = batch->is_complete ? revision{} : batch->next;
          for (const auto& each : batch->events)
            out.push_back(base::encode(each));
          all.acknowledge(watcher_id{1}, what.id);
        }
    }
    return out;
  }

  base::random draw;
  store whole;
  store brief;
  archive_in_memory disk;
  archive own{small_chunks};
  std::uint64_t now_ms = 0;
};

TEST(archive, gives_ranges_as_the_memory_would_while_history_moves_on) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    archived_store x{seed};
    x.write(60);
    for (int i = 0; i < 40; ++i) {
      const auto query = x.any_query();
      const std::size_t page_bytes = x.draw.chance(50) ? x.draw.between(1, 300) : 100'000;
      ASSERT_TRUE(past_range::is_needed(query, x.brief));
      past_range read{query, page_bytes};
      while (!read.is_complete(x.brief)) {
        x.write(x.draw.chance(3) ? 1 : 0);
        read.add_chunk(x.chunk_at(read.next_position()).value(), x.brief);
      }
      ASSERT_EQ(base::encode(read.finish(x.brief).value()),
                base::encode(x.whole.range(query, page_bytes).value()))
        << "seed " << seed << ", query " << i;
    }
  }
}

TEST(archive, gives_watches_the_events_that_the_memory_would) {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    archived_store x{seed};
    x.write(80);
    ASSERT_LT(x.brief.events().end() - x.brief.events().first(), x.whole.events().end() / 2);
    for (int i = 0; i < 10; ++i) {
      watch_begin what{watch_id{1}, x.keys(), revision{x.draw.between(1, 40)}, x.draw.chance(50)};
      what.puts = x.draw.chance(80);
      ASSERT_EQ(x.hear(x.brief, what, x.draw.between(1, 9)), x.hear(x.whole, what, 10'000))
        << "seed " << seed << ", watch " << i;
    }
  }
}

TEST(archive, writes_nothing_twice_after_a_start) {
  archived_store x;
  x.write(50);
  const auto before = x.disk.written;
  x.brief = store::load(base::encode(x.brief)).value();
  x.start();
  EXPECT_EQ(x.disk.written, before);
  x.write(50);
  const watch_begin all{watch_id{1}, {}, revision{1}};
  EXPECT_EQ(x.hear(x.brief, all, 100), x.hear(x.whole, all, 100));
}

TEST(archive, drops_what_is_compacted_too_old_too_much_or_of_another_cluster) {
  archived_store x;
  x.write(100);
  ASSERT_EQ(x.brief.execute(compaction{revision{50}}).outcome, errc::none);
  x.settle();
  EXPECT_EQ(x.own.find({revision{30}, 0}), nullptr);
  EXPECT_NE(x.own.find({revision{50}, 0}), nullptr);
  EXPECT_EQ(x.brief.execute(compaction{revision{50}}).outcome, errc::compacted);

  EXPECT_FALSE(x.own.compaction_target(60'000));
  EXPECT_GT(x.own.compaction_target(60'001), revision{90});

  x.disk.bytes_max = x.disk.bytes() / 2;
  x.start();
  EXPECT_LE(x.disk.bytes(), x.disk.bytes_max);
  EXPECT_GT(x.disk.bytes(), x.disk.bytes_max / 2);
  EXPECT_EQ(x.own.bytes(), x.disk.bytes());
  EXPECT_GT(x.own.compaction_target(0), revision{60}) << "a leader leaves some room";

  x.start(fingerprint{3, 4});
  for (const auto& [where, each] : x.disk.files)
    EXPECT_EQ(each.name.cluster, (fingerprint{3, 4}));
}

TEST(chunks, that_are_cut_off_or_changed_are_refused) {
  archived_store x;
  x.write(20);
  const std::string good{x.disk.files.begin()->second.content.view()};
  ASSERT_TRUE(chunk::read(good));
  for (std::size_t i = 0; i < good.size(); ++i) {
    auto changed = good;
    changed[i] ^= 1;
    EXPECT_FALSE(chunk::read(changed)) << i;
    EXPECT_FALSE(chunk::read(good.substr(0, i))) << i;
  }
}

TEST(chunk_search, asks_one_member_after_the_other_for_what_its_own_disk_has_lost) {
  archived_store x;
  x.write(30);
  const history_position first{revision{2}, 0};
  const auto name = *x.own.find(first);
  const std::vector others{node_id{2}, node_id{3}, node_id{4}};
  chunk_search search{x.own, home, 1'000};
  const auto asked_at = [&](std::uint64_t now_ms) {
    search.advance(others, now_ms);
    const auto mail = search.take_results().to_members;
    return mail.empty() ? node_id{} : mail.front().recipient;
  };
  search.fetch(first);
  EXPECT_EQ(asked_at(0), node_id{});
  search.on(chunk_read{name, "damaged"});
  EXPECT_EQ(asked_at(0), node_id{2});
  EXPECT_EQ(asked_at(999), node_id{});
  EXPECT_EQ(asked_at(1'000), node_id{3}) << "the first is silent";
  search.on(node_id{3}, chunk_reply{first, {}});
  EXPECT_EQ(asked_at(1'001), node_id{4});
  search.on(node_id{4}, chunk_reply{first, x.disk.read(name)});
  EXPECT_EQ(search.take_results().found.size(), 1U);
  EXPECT_TRUE(search.is_idle());

  search.fetch(first);
  EXPECT_EQ(asked_at(2'000), node_id{4}) << "it has helped before";
  EXPECT_EQ(asked_at(3'000), node_id{2});
  EXPECT_EQ(asked_at(4'000), node_id{3});
  search.advance(others, 5'000);
  EXPECT_EQ(search.take_results().missing, std::vector{first});
}

} // namespace
} // namespace quorate::kv
