// Tests that each watch receives every change of its keys once and in order, or fails with
// `compacted`.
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

constexpr watcher_id test_watcher{1};

watch_begin watch_of(std::uint64_t id, key_range keys, std::uint64_t from) {
  watch_begin out;
  out.id = watch_id{id};
  out.keys = std::move(keys);
  out.start_revision = revision{from};
  return out;
}

/// A received or expected event.
/// Revision, key, value or "-".
using change = std::tuple<std::uint64_t, std::string, std::string>;

class watched_store : public testing::Test {
public:
  watched_store() {
    kv_store.enable_history();
  }

  void write(const std::string& key, const std::string& value) {
    if (value == "-") {
      if (!kv_store.get(key).value)
        return;
      kv_store.apply(erase{key, {}});
    } else {
      kv_store.apply(kv::put{key, value, {}});
    }
    all_changes.emplace_back(kv_store.current_revision().value, key, value);
  }

  void scan_and_deliver() {
    registry.scan(kv_store);
    kv_store.pin_future_events(registry.size() > 0);
    for (auto& x : registry.take_updates()) {
      if (auto* batch = std::get_if<watch_batch>(&x.update))
        receive_batch(*batch);
      else if (auto* over = std::get_if<watch_ended>(&x.update))
        end_reasons[over->id.value] = over->reason.code;
    }
  }

  void receive_batch(const watch_batch& batch) {
    EXPECT_FALSE(in_flight[batch.id.value]) << "one batch at a time";
    in_flight[batch.id.value] = true;
    reported_next[batch.id.value] = std::max(reported_next[batch.id.value],
                                             batch.next_revision.value);
    for (const auto& each : batch.events)
      received[batch.id.value].emplace_back(each.current.mod_revision.value, each.current.key,
                                            each.erased ? "-"
                                                        : std::string{each.current.value.view()});
  }

  void acknowledge(std::uint64_t id) {
    in_flight[id] = false;
    registry.acknowledge_batch(test_watcher, watch_id{id});
  }

  std::vector<change> expected(const key_range& keys, std::uint64_t from) const {
    std::vector<change> out;
    for (const auto& x : all_changes)
      if (std::get<0>(x) >= from && in_range(keys, std::get<1>(x)))
        out.push_back(x);
    return out;
  }

  store kv_store;
  watches registry;
  std::vector<change> all_changes;
  std::map<std::uint64_t, std::vector<change>> received;
  std::map<std::uint64_t, bool> in_flight;
  std::map<std::uint64_t, errc> end_reasons;
  std::map<std::uint64_t, std::uint64_t> reported_next; ///< The highest `next` revision per watch.
};

TEST_F(watched_store, delivers_writes_made_after_the_watch_started) {
  write("a", "old");
  registry.start(test_watcher, watch_of(1, single_key("a"), kv_store.current_revision().value + 1),
                 kv_store);
  write("a", "1");
  write("b", "1");
  write("a", "-");
  scan_and_deliver();
  EXPECT_EQ(received[1], (std::vector<change>{{3, "a", "1"}, {5, "a", "-"}}));
}

TEST_F(watched_store, catches_up_a_slow_watch_from_the_history) {
  registry.start(test_watcher, watch_of(1, prefix_range("a"), 2), kv_store);
  registry.start(test_watcher, watch_of(2, single_key("b"), 2), kv_store);
  write("a1", "1");
  write("b", "1");
  scan_and_deliver();
  for (int i = 0; i < 100; ++i) {
    write("a" + std::to_string(i % 7), std::to_string(i));
    write("b", std::to_string(i));
    scan_and_deliver();
  }
  EXPECT_EQ(received[1].size(), 1u);
  acknowledge(1);
  acknowledge(2);
  scan_and_deliver();
  EXPECT_EQ(received[1], expected(prefix_range("a"), 0));
  EXPECT_EQ(received[2], expected(single_key("b"), 0));
}

TEST_F(watched_store, delivers_compacted_events_to_an_up_to_date_watch) {
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  scan_and_deliver();
  write("a", "1");
  kv_store.execute(compaction{kv_store.current_revision()});
  write("a", "2");
  kv_store.execute(compaction{kv_store.current_revision()});
  while (kv_store.free_compacted_events(10)) {
    // Free all events that aren't pinned.
  }
  scan_and_deliver();
  EXPECT_EQ(received[1], expected(single_key("a"), 0));
}

TEST_F(watched_store, reports_the_oldest_revision_to_a_compacted_watch) {
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  write("a", "1");
  scan_and_deliver();
  write("a", "2"); // A batch is in flight, so the watch starts to lag.
  scan_and_deliver();
  write("a", "3");
  kv_store.execute(compaction{kv_store.current_revision()});
  acknowledge(1);
  registry.scan(kv_store);
  const auto updates = registry.take_updates();
  ASSERT_EQ(updates.size(), 1u);
  const auto& over = std::get<watch_ended>(updates[0].update);
  EXPECT_EQ(over.reason.code, errc::compacted);
  EXPECT_EQ(over.at_revision, kv_store.current_revision());
  registry.start(test_watcher, watch_of(2, single_key("a"), 3), kv_store);
  registry.start(test_watcher, watch_of(3, single_key("a"), over.at_revision.value), kv_store);
  scan_and_deliver();
  EXPECT_EQ(end_reasons[2], errc::compacted);
  EXPECT_EQ(received[3], (std::vector<change>{{4, "a", "3"}}));
}

TEST_F(watched_store, splits_a_large_revision_without_gaps_or_duplicates) {
  txn transaction;
  transaction.blocks.emplace_back();
  const std::string large(100'000, 'v');
  for (int i = 0; i < 50; ++i)
    transaction.blocks[0].then.emplace_back(
      put_step{"k" + std::to_string(100 + i), large, {}, false, false, false});
  registry.start(test_watcher, watch_of(1, prefix_range("k"), 2), kv_store);
  kv_store.execute(transaction);
  scan_and_deliver();
  const auto first = received[1].size();
  EXPECT_LT(first, 20u);
  for (int i = 0; i < 10; ++i) {
    acknowledge(1);
    scan_and_deliver();
  }
  ASSERT_EQ(received[1].size(), 50u);
  for (int i = 0; i < 50; ++i)
    EXPECT_EQ(std::get<1>(received[1][static_cast<std::size_t>(i)]), "k" + std::to_string(100 + i));
}

TEST_F(watched_store, releases_the_in_flight_bytes_of_a_cancelled_watch) {
  constexpr std::uint64_t count = limits::watcher_inflight_bytes_max / limits::value_bytes_max;
  for (std::uint64_t id = 1; id <= count + 1; ++id)
    registry.start(test_watcher, watch_of(id, single_key("a"), 2), kv_store);
  write("a", std::string(limits::value_bytes_max, 'x'));
  scan_and_deliver();
  ASSERT_EQ(received.size(), count);
  registry.cancel(test_watcher, watch_id{received.begin()->first});
  scan_and_deliver();
  EXPECT_EQ(received.size(), count + 1);
}

TEST_F(watched_store, excludes_lagging_watches_from_progress_notifications) {
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  registry.start(test_watcher, watch_of(2, single_key("b"), 2), kv_store);
  write("a", "1");
  scan_and_deliver();
  write("a", "2");
  scan_and_deliver();
  registry.notify_progress();
  const auto updates = registry.take_updates();
  ASSERT_EQ(updates.size(), 1u);
  const auto& mark = std::get<watch_mark>(updates[0].update);
  EXPECT_EQ(mark.next_revision.value, kv_store.current_revision().value + 1);
  EXPECT_EQ(mark.lagging_watches, std::vector<watch_id>{watch_id{1}});
  registry.notify_progress();
  EXPECT_TRUE(registry.take_updates().empty()) << "nothing is new";
}

TEST_F(watched_store, reports_requested_progress_of_an_idle_watch) {
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  registry.request_progress(test_watcher, watch_id{1}, revision{3});
  write("b", "1");
  scan_and_deliver();
  EXPECT_FALSE(in_flight[1]) << "the store hasn't";
  write("b", "2");
  scan_and_deliver();
  EXPECT_TRUE(in_flight[1] && received[1].empty());
  acknowledge(1);
  scan_and_deliver();
  EXPECT_FALSE(in_flight[1]) << "it is said once";
  registry.request_progress(test_watcher, watch_id{1}, revision{2});
  scan_and_deliver();
  EXPECT_TRUE(in_flight[1]) << "it had come so far before";
}

TEST_F(watched_store, reports_progress_of_a_slow_watch_after_it_catches_up) {
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  write("a", "1");
  scan_and_deliver();
  write("a", "2");
  write("b", "1");
  scan_and_deliver();
  registry.request_progress(test_watcher, watch_id{1}, kv_store.current_revision());
  scan_and_deliver();
  EXPECT_EQ(received[1].size(), 1u);
  acknowledge(1);
  scan_and_deliver();
  EXPECT_EQ(received[1].size(), 2u);
  acknowledge(1);
  scan_and_deliver();
  EXPECT_FALSE(in_flight[1]) << "the last batch has said it";
}

TEST_F(watched_store, resumes_watches_after_a_snapshot_is_installed) {
  registry.start(test_watcher, watch_of(1, prefix_range(""), 2), kv_store);
  write("a", "1");
  scan_and_deliver();
  acknowledge(1);
  write("b", "2");
  auto other = store::load(base::encode(kv_store)).value();
  kv_store = std::move(other);
  write("c", "3");
  scan_and_deliver();
  EXPECT_EQ(received[1], expected(prefix_range(""), 0));
  acknowledge(1);
  write("d", "4");
  write("e", "5");
  kv_store.execute(compaction{kv_store.current_revision()});
  kv_store = store::load(base::encode(kv_store)).value();
  scan_and_deliver();
  EXPECT_EQ(end_reasons[1], errc::compacted);
}

/// Models a node that dropped its log and is receiving it again.
TEST_F(watched_store, delivers_events_after_a_reset_to_a_lower_revision) {
  for (const auto* value : {"1", "2", "3"})
    write("a", value);
  scan_and_deliver();
  kv_store = store{};
  kv_store.enable_history();
  all_changes.clear();
  registry.start(test_watcher, watch_of(1, single_key("a"), 2), kv_store);
  scan_and_deliver();
  write("a", "4");
  scan_and_deliver();
  EXPECT_EQ(received[1], expected(single_key("a"), 2));
  EXPECT_EQ(received[1].size(), 1U);
}

/// Tests watches that can't start until their node has queried the leader.
class pending_watches : public watched_store {
public:
  pending_watch add_pending(std::uint64_t from) {
    return registry.add_pending(test_watcher, watch_of(1, single_key("a"), from)).value();
  }
};

TEST_F(pending_watches, can_be_cancelled_and_their_id_reused) {
  const auto first = add_pending(2);
  registry.cancel(test_watcher, watch_id{1});
  const auto second = add_pending(2);
  registry.start(first, kv_store);
  EXPECT_EQ(registry.size(), 0U) << "it has ended";
  registry.refuse(first, make_error(errc::no_leader));
  registry.start(second, kv_store);
  write("a", "1");
  scan_and_deliver();
  EXPECT_TRUE(end_reasons.empty());
  EXPECT_EQ(received[1], expected(single_key("a"), 2));
}

TEST_F(pending_watches, receive_only_writes_made_after_they_start) {
  const auto pending = add_pending(0);
  write("a", "early");
  registry.request_progress(test_watcher, watch_id{1}, revision{4});
  registry.start(pending, kv_store);
  write("a", "1");
  scan_and_deliver();
  EXPECT_EQ(received[1], expected(single_key("a"), 3));
  acknowledge(1);
  write("b", "1");
  scan_and_deliver();
  EXPECT_EQ(reported_next[1], 5U) << "it was asked before it had begun";
}

TEST_F(pending_watches, fail_on_leader_loss_or_a_duplicate_id) {
  const auto pending = add_pending(2);
  EXPECT_FALSE(registry.add_pending(test_watcher, watch_of(1, single_key("b"), 2)));
  scan_and_deliver();
  EXPECT_EQ(end_reasons[1], errc::invalid_argument);
  registry.cancel_all(make_error(errc::no_leader));
  scan_and_deliver();
  EXPECT_EQ(end_reasons[1], errc::no_leader);
  registry.start(pending, kv_store);
  EXPECT_EQ(registry.size(), 0U);
}

TEST_F(watched_store, has_no_work_after_all_watches_are_cancelled) {
  write("a", "1");
  registry.start(test_watcher, watch_of(1, single_key("a"), 1), kv_store);
  EXPECT_TRUE(registry.has_work()) << "it reads the history first";
  registry.cancel_all(make_error(errc::no_leader));
  registry.take_updates();
  EXPECT_FALSE(registry.has_work()) << "a node without a log would never look, and never rest";
}

TEST_F(pending_watches, are_removed_with_their_watcher) {
  const auto pending = add_pending(2);
  registry.remove_watcher(test_watcher);
  registry.start(pending, kv_store);
  scan_and_deliver();
  EXPECT_EQ(registry.size(), 0U);
}

TEST_F(watched_store, has_no_gaps_or_duplicates_under_random_operations) {
  const std::vector<key_range> ranges{single_key("a"),    single_key("b"), prefix_range("a"),
                                      prefix_range(""),   {"ab", "b"},     {"aa", ""},
                                      prefix_range("bb"), {"b", "a"}};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::random rng{seed};
    kv_store = store{};
    kv_store.enable_history();
    registry = watches{};
    all_changes.clear();
    received.clear();
    in_flight.clear();
    end_reasons.clear();
    reported_next.clear();
    std::map<std::uint64_t, std::pair<std::size_t, std::uint64_t>> began;
    std::map<std::uint64_t, std::uint64_t> requested;
    std::uint64_t next_id = 0;
    for (int i = 0; i < 300; ++i) {
      const auto dice = rng.below(20);
      if (dice < 10) {
        write(std::string(rng.between(1, 2), static_cast<char>('a' + rng.below(2))),
              rng.chance(30) ? "-" : std::to_string(i));
      } else if (dice < 12) {
        const auto range = rng.below(ranges.size());
        const auto from = rng.between(kv_store.oldest_event_revision().value,
                                      kv_store.current_revision().value + 2);
        registry.start(test_watcher, watch_of(++next_id, ranges[range], from), kv_store);
        began[next_id] = {range, from};
      } else if (dice < 15 && next_id > 0) {
        if (const auto id = rng.between(1, next_id); in_flight[id])
          acknowledge(id);
      } else if (dice == 17 && next_id > 0) {
        const auto id = rng.between(1, next_id);
        requested[id] = std::max(requested[id],
                                 rng.between(1, kv_store.current_revision().value + 2));
        registry.request_progress(test_watcher, watch_id{id}, revision{requested[id]});
      } else if (dice == 15 && rng.chance(20)) {
        kv_store.execute(compaction{revision{rng.between(1, kv_store.current_revision().value)}});
      } else if (dice == 16 && rng.chance(30)) {
        kv_store = store::load(base::encode(kv_store)).value();
      } else {
        scan_and_deliver();
      }
    }
    for (int i = 0; i < 5; ++i) {
      scan_and_deliver();
      for (std::uint64_t id = 1; id <= next_id; ++id)
        if (in_flight[id])
          acknowledge(id);
    }
    for (const auto& [id, reached] : requested) {
      const bool is_due = end_reasons.count(id) == 0
                          && reached <= kv_store.current_revision().value;
      ASSERT_TRUE(!is_due || reported_next[id] > reached) << "watch " << id;
    }
    for (const auto& [id, what] : began) {
      const auto wanted = expected(ranges[what.first], what.second);
      if (end_reasons.count(id) == 0)
        ASSERT_EQ(received[id], wanted) << "watch " << id;
      else
        ASSERT_EQ(received[id], std::vector<change>(wanted.begin(), wanted.begin()
                                                                      + static_cast<std::ptrdiff_t>(
                                                                        received[id].size())));
    }
  }
}

} // namespace
} // namespace quorate::kv
