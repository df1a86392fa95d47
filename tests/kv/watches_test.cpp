// Watches on random histories: each hears every change of its keys once and in order, or that it is
// too late.
#include "runtime/kv/watches.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <vector>

namespace quorate::kv {
namespace {

constexpr watcher_id me{1};

watch_begin watch_of(std::uint64_t id, key_range keys, std::uint64_t from) {
  watch_begin out;
  out.id = watch_id{id};
  out.keys = std::move(keys);
  out.from = revision{from};
  return out;
}

/// What a watch has heard, and what it had to.
using change = std::tuple<std::uint64_t, std::string, std::string>; ///< When, key, value or "-".

class watched_store : public testing::Test {
public:
  watched_store() {
    s.begin_history();
  }

  void write(const std::string& key, const std::string& value) {
    if (value == "-") {
      if (!s.get(key).value)
        return;
      s.apply(erase{key, {}});
    } else {
      s.apply(kv::put{key, value, {}});
    }
    all.emplace_back(s.current().value, key, value);
  }

  void look() {
    w.scan(s);
    s.pin_events(w.size() > 0);
    for (auto& x : w.take_updates()) {
      if (auto* batch = std::get_if<watch_batch>(&x.update))
        hear(*batch);
      else if (auto* over = std::get_if<watch_ended>(&x.update))
        ended[over->id.value] = over->reason.code;
    }
  }

  void hear(const watch_batch& x) {
    EXPECT_FALSE(under_way[x.id.value]) << "one batch at a time";
    under_way[x.id.value] = true;
    told[x.id.value] = std::max(told[x.id.value], x.next.value);
    for (const auto& each : x.events)
      heard[x.id.value].emplace_back(each.current.modified.value, each.current.key,
                                     each.erased ? "-" : std::string{each.current.value.view()});
  }

  void take(std::uint64_t id) {
    under_way[id] = false;
    w.acknowledge(me, watch_id{id});
  }

  std::vector<change> expected(const key_range& keys, std::uint64_t from) const {
    std::vector<change> out;
    for (const auto& x : all)
      if (std::get<0>(x) >= from && in_range(keys, std::get<1>(x)))
        out.push_back(x);
    return out;
  }

  store s;
  watches w;
  std::vector<change> all;
  std::map<std::uint64_t, std::vector<change>> heard;
  std::map<std::uint64_t, bool> under_way;
  std::map<std::uint64_t, errc> ended;
  std::map<std::uint64_t, std::uint64_t> told; ///< Behind what it has looked at, by its own word.
};

TEST_F(watched_store, tells_what_is_written_after_a_watch_has_begun) {
  write("a", "old");
  w.start(me, watch_of(1, single_key("a"), s.current().value + 1), s);
  write("a", "1");
  write("b", "1");
  write("a", "-");
  look();
  EXPECT_EQ(heard[1], (std::vector<change>{{3, "a", "1"}, {5, "a", "-"}}));
}

TEST_F(watched_store, tells_a_slow_watch_from_the_history_what_it_missed) {
  w.start(me, watch_of(1, prefix_range("a"), 2), s);
  w.start(me, watch_of(2, single_key("b"), 2), s);
  write("a1", "1");
  write("b", "1");
  look();
  for (int i = 0; i < 100; ++i) {
    write("a" + std::to_string(i % 7), std::to_string(i));
    write("b", std::to_string(i));
    look();
  }
  EXPECT_EQ(heard[1].size(), 1u);
  take(1);
  take(2);
  look();
  EXPECT_EQ(heard[1], expected(prefix_range("a"), 0));
  EXPECT_EQ(heard[2], expected(single_key("b"), 0));
}

TEST_F(watched_store, tells_one_who_is_up_to_date_what_is_compacted_at_once) {
  w.start(me, watch_of(1, single_key("a"), 2), s);
  look();
  write("a", "1");
  s.execute(compaction{s.current()});
  write("a", "2");
  s.execute(compaction{s.current()});
  while (s.free_compacted(10)) {
    // All that it may.
  }
  look();
  EXPECT_EQ(heard[1], expected(single_key("a"), 0));
}

TEST_F(watched_store, says_where_history_begins_to_those_who_are_too_late) {
  w.start(me, watch_of(1, single_key("a"), 2), s);
  write("a", "1");
  look();
  write("a", "2"); // One batch is under way, so this is missed.
  look();
  write("a", "3");
  s.execute(compaction{s.current()});
  take(1);
  w.scan(s);
  const auto news = w.take_updates();
  ASSERT_EQ(news.size(), 1u);
  const auto& over = std::get<watch_ended>(news[0].update);
  EXPECT_EQ(over.reason.code, errc::compacted);
  EXPECT_EQ(over.at_revision, s.current());
  w.start(me, watch_of(2, single_key("a"), 3), s);
  w.start(me, watch_of(3, single_key("a"), over.at_revision.value), s);
  look();
  EXPECT_EQ(ended[2], errc::compacted);
  EXPECT_EQ(heard[3], (std::vector<change>{{4, "a", "3"}}));
}

TEST_F(watched_store, cuts_a_large_revision_into_batches_without_gap_or_repeat) {
  txn what;
  what.blocks.emplace_back();
  const std::string large(100'000, 'v');
  for (int i = 0; i < 50; ++i)
    what.blocks[0].then.emplace_back(
      put_step{"k" + std::to_string(100 + i), large, {}, false, false, false});
  w.start(me, watch_of(1, prefix_range("k"), 2), s);
  s.execute(what);
  look();
  const auto first = heard[1].size();
  EXPECT_LT(first, 20u);
  for (int i = 0; i < 10; ++i) {
    take(1);
    look();
  }
  ASSERT_EQ(heard[1].size(), 50u);
  for (int i = 0; i < 50; ++i)
    EXPECT_EQ(std::get<1>(heard[1][static_cast<std::size_t>(i)]), "k" + std::to_string(100 + i));
}

TEST_F(watched_store, gives_others_the_room_of_a_watch_that_ends_with_its_batch_under_way) {
  constexpr std::uint64_t count = limits::watcher_bytes_max / limits::value_bytes_max;
  for (std::uint64_t id = 1; id <= count + 1; ++id)
    w.start(me, watch_of(id, single_key("a"), 2), s);
  write("a", std::string(limits::value_bytes_max, 'x'));
  look();
  ASSERT_EQ(heard.size(), count);
  w.cancel(me, watch_id{heard.begin()->first});
  look();
  EXPECT_EQ(heard.size(), count + 1);
}

TEST_F(watched_store, marks_how_far_all_have_come_but_those_who_are_late) {
  w.start(me, watch_of(1, single_key("a"), 2), s);
  w.start(me, watch_of(2, single_key("b"), 2), s);
  write("a", "1");
  look();
  write("a", "2");
  look();
  w.notify_progress();
  const auto news = w.take_updates();
  ASSERT_EQ(news.size(), 1u);
  const auto& mark = std::get<watch_mark>(news[0].update);
  EXPECT_EQ(mark.next.value, s.current().value + 1);
  EXPECT_EQ(mark.lagging, std::vector<watch_id>{watch_id{1}});
  w.notify_progress();
  EXPECT_TRUE(w.take_updates().empty()) << "nothing is new";
}

TEST_F(watched_store, says_that_a_quiet_watch_has_come_so_far) {
  w.start(me, watch_of(1, single_key("a"), 2), s);
  w.request_progress(me, watch_id{1}, revision{3});
  write("b", "1");
  look();
  EXPECT_FALSE(under_way[1]) << "the store hasn't";
  write("b", "2");
  look();
  EXPECT_TRUE(under_way[1] && heard[1].empty());
  take(1);
  look();
  EXPECT_FALSE(under_way[1]) << "it is said once";
  w.request_progress(me, watch_id{1}, revision{2});
  look();
  EXPECT_TRUE(under_way[1]) << "it had come so far before";
}

TEST_F(watched_store, says_that_a_slow_watch_has_come_so_far_when_it_has) {
  w.start(me, watch_of(1, single_key("a"), 2), s);
  write("a", "1");
  look();
  write("a", "2");
  write("b", "1");
  look();
  w.request_progress(me, watch_id{1}, s.current());
  look();
  EXPECT_EQ(heard[1].size(), 1u);
  take(1);
  look();
  EXPECT_EQ(heard[1].size(), 2u);
  take(1);
  look();
  EXPECT_FALSE(under_way[1]) << "the last batch has said it";
}

TEST_F(watched_store, goes_on_behind_a_snapshot) {
  w.start(me, watch_of(1, prefix_range(""), 2), s);
  write("a", "1");
  look();
  take(1);
  write("b", "2");
  auto other = store::load(base::encode(s)).value();
  s = std::move(other);
  write("c", "3");
  look();
  EXPECT_EQ(heard[1], expected(prefix_range(""), 0));
  take(1);
  write("d", "4");
  write("e", "5");
  s.execute(compaction{s.current()});
  s = store::load(base::encode(s)).value();
  look();
  EXPECT_EQ(ended[1], errc::compacted);
}

/// Its node has dropped its log, and gets it again.
TEST_F(watched_store, tells_what_another_one_had_that_went_further) {
  for (const auto* value : {"1", "2", "3"})
    write("a", value);
  look();
  s = store{};
  s.begin_history();
  all.clear();
  w.start(me, watch_of(1, single_key("a"), 2), s);
  look();
  write("a", "4");
  look();
  EXPECT_EQ(heard[1], expected(single_key("a"), 2));
  EXPECT_EQ(heard[1].size(), 1U);
}

/// Its node asks the leader first how far the store has come.
class awaited_watches : public watched_store {
public:
  pending_watch await(std::uint64_t from) {
    return w.add_pending(me, watch_of(1, single_key("a"), from)).value();
  }
};

TEST_F(awaited_watches, end_before_they_have_begun_and_make_room_for_the_next) {
  const auto first = await(2);
  w.cancel(me, watch_id{1});
  const auto second = await(2);
  w.start(first, s);
  EXPECT_EQ(w.size(), 0U) << "it has ended";
  w.refuse(first, make_error(errc::no_leader));
  w.start(second, s);
  write("a", "1");
  look();
  EXPECT_TRUE(ended.empty());
  EXPECT_EQ(heard[1], expected(single_key("a"), 2));
}

TEST_F(awaited_watches, see_what_is_written_after_they_have_begun) {
  const auto waits = await(0);
  write("a", "early");
  w.request_progress(me, watch_id{1}, revision{4});
  w.start(waits, s);
  write("a", "1");
  look();
  EXPECT_EQ(heard[1], expected(single_key("a"), 3));
  take(1);
  write("b", "1");
  look();
  EXPECT_EQ(told[1], 5U) << "it was asked before it had begun";
}

TEST_F(awaited_watches, hear_that_their_node_is_cut_off_or_that_their_id_is_taken) {
  const auto waits = await(2);
  EXPECT_FALSE(w.add_pending(me, watch_of(1, single_key("b"), 2)));
  look();
  EXPECT_EQ(ended[1], errc::invalid_argument);
  w.cancel_all(make_error(errc::no_leader));
  look();
  EXPECT_EQ(ended[1], errc::no_leader);
  w.start(waits, s);
  EXPECT_EQ(w.size(), 0U);
}

TEST_F(watched_store, has_nothing_left_to_do_for_watches_that_have_ended) {
  write("a", "1");
  w.start(me, watch_of(1, single_key("a"), 1), s);
  EXPECT_TRUE(w.has_work()) << "it reads the history first";
  w.cancel_all(make_error(errc::no_leader));
  w.take_updates();
  EXPECT_FALSE(w.has_work()) << "a node without a log would never look, and never rest";
}

TEST_F(awaited_watches, go_with_their_watcher) {
  const auto waits = await(2);
  w.remove_watcher(me);
  w.start(waits, s);
  look();
  EXPECT_EQ(w.size(), 0U);
}

TEST_F(watched_store, has_no_gap_and_no_repeat_whatever_comes_between) {
  const std::vector<key_range> ranges{single_key("a"),    single_key("b"), prefix_range("a"),
                                      prefix_range(""),   {"ab", "b"},     {"aa", ""},
                                      prefix_range("bb"), {"b", "a"}};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::random draw{seed};
    s = store{};
    s.begin_history();
    w = watches{};
    all.clear();
    heard.clear();
    under_way.clear();
    ended.clear();
    told.clear();
    std::map<std::uint64_t, std::pair<std::size_t, std::uint64_t>> began;
    std::map<std::uint64_t, std::uint64_t> asked;
    std::uint64_t next_id = 0;
    for (int i = 0; i < 300; ++i) {
      const auto dice = draw.below(20);
      if (dice < 10) {
        write(std::string(draw.between(1, 2), static_cast<char>('a' + draw.below(2))),
              draw.chance(30) ? "-" : std::to_string(i));
      } else if (dice < 12) {
        const auto range = draw.below(ranges.size());
        const auto from = draw.between(s.events_from().value, s.current().value + 2);
        w.start(me, watch_of(++next_id, ranges[range], from), s);
        began[next_id] = {range, from};
      } else if (dice < 15 && next_id > 0) {
        if (const auto id = draw.between(1, next_id); under_way[id])
          take(id);
      } else if (dice == 17 && next_id > 0) {
        const auto id = draw.between(1, next_id);
        asked[id] = std::max(asked[id], draw.between(1, s.current().value + 2));
        w.request_progress(me, watch_id{id}, revision{asked[id]});
      } else if (dice == 15 && draw.chance(20)) {
        s.execute(compaction{revision{draw.between(1, s.current().value)}});
      } else if (dice == 16 && draw.chance(30)) {
        s = store::load(base::encode(s)).value();
      } else {
        look();
      }
    }
    for (int i = 0; i < 5; ++i) {
      look();
      for (std::uint64_t id = 1; id <= next_id; ++id)
        if (under_way[id])
          take(id);
    }
    for (const auto& [id, reached] : asked) {
      const bool is_due = ended.count(id) == 0 && reached <= s.current().value;
      ASSERT_TRUE(!is_due || told[id] > reached) << "watch " << id;
    }
    for (const auto& [id, what] : began) {
      const auto wanted = expected(ranges[what.first], what.second);
      if (ended.count(id) == 0)
        ASSERT_EQ(heard[id], wanted) << "watch " << id;
      else
        ASSERT_EQ(heard[id], std::vector<change>(
                               wanted.begin(),
                               wanted.begin() + static_cast<std::ptrdiff_t>(heard[id].size())));
    }
  }
}

} // namespace
} // namespace quorate::kv
