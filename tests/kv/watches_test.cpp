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

watch_begin make_watch_request(std::uint64_t id, key_range keys, std::uint64_t from) {
  watch_begin out;
  out.id = watch_id{id};
  out.keys = std::move(keys);
  out.start_revision = revision{from};
  return out;
}

/// A received or expected event: its revision, key and value. The value "-" means a deletion.
using event_tuple = std::tuple<std::uint64_t, std::string, std::string>;

class store_with_watches : public testing::Test {
public:
  store_with_watches() {
    kv_store.enable_history();
  }

  void put_or_erase(const std::string& key, const std::string& value) {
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
    watch_registry.scan(kv_store);
    kv_store.pin_future_events(watch_registry.size() > 0);
    for (auto& x : watch_registry.take_updates()) {
      if (auto* batch = std::get_if<watch_batch>(&x.update))
        receive_batch(*batch);
      else if (auto* over = std::get_if<watch_ended>(&x.update))
        cancel_reasons[over->id.value] = over->reason.code;
    }
  }

  void receive_batch(const watch_batch& batch) {
    EXPECT_FALSE(has_unacked_batch[batch.id.value]) << "one batch at a time";
    has_unacked_batch[batch.id.value] = true;
    resume_revisions[batch.id.value] = std::max(resume_revisions[batch.id.value],
                                                batch.next_revision.value);
    for (const auto& each : batch.events)
      received_events[batch.id.value].emplace_back(
        each.current.mod_revision.value, each.current.key,
        each.erased ? "-" : std::string{each.current.value.view()});
  }

  void acknowledge_batch(std::uint64_t id) {
    has_unacked_batch[id] = false;
    watch_registry.acknowledge_batch(test_watcher, watch_id{id});
  }

  std::vector<event_tuple> expected_events(const key_range& keys, std::uint64_t from) const {
    std::vector<event_tuple> out;
    for (const auto& x : all_changes)
      if (std::get<0>(x) >= from && in_range(keys, std::get<1>(x)))
        out.push_back(x);
    return out;
  }

  store kv_store;
  watches watch_registry;
  std::vector<event_tuple> all_changes;
  std::map<std::uint64_t, std::vector<event_tuple>> received_events;
  std::map<std::uint64_t, bool> has_unacked_batch;
  std::map<std::uint64_t, errc> cancel_reasons;
  /// For each watch id, the highest resume revision that a batch has reported.
  std::map<std::uint64_t, std::uint64_t> resume_revisions;
};

TEST_F(store_with_watches, delivers_writes_made_after_the_watch_started) {
  put_or_erase("a", "old");
  watch_registry.start(
    test_watcher, make_watch_request(1, single_key("a"), kv_store.current_revision().value + 1),
    kv_store);
  put_or_erase("a", "1");
  put_or_erase("b", "1");
  put_or_erase("a", "-");
  scan_and_deliver();
  EXPECT_EQ(received_events[1], (std::vector<event_tuple>{{3, "a", "1"}, {5, "a", "-"}}));
}

TEST_F(store_with_watches, catches_up_a_slow_watch_from_the_history) {
  watch_registry.start(test_watcher, make_watch_request(1, prefix_range("a"), 2), kv_store);
  watch_registry.start(test_watcher, make_watch_request(2, single_key("b"), 2), kv_store);
  put_or_erase("a1", "1");
  put_or_erase("b", "1");
  scan_and_deliver();
  for (int i = 0; i < 100; ++i) {
    put_or_erase("a" + std::to_string(i % 7), std::to_string(i));
    put_or_erase("b", std::to_string(i));
    scan_and_deliver();
  }
  EXPECT_EQ(received_events[1].size(), 1u);
  acknowledge_batch(1);
  acknowledge_batch(2);
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(prefix_range("a"), 0));
  EXPECT_EQ(received_events[2], expected_events(single_key("b"), 0));
}

TEST_F(store_with_watches, keeps_no_position_in_events_that_may_be_freed) {
  for (int i = 0; i < 10'500; ++i) // More than one scan reads, as after a restart.
    put_or_erase("a", std::to_string(i));
  const auto next = kv_store.current_revision().value + 1;
  watch_registry.start(test_watcher, make_watch_request(1, single_key("b"), next), kv_store);
  scan_and_deliver();
  ASSERT_FALSE(watch_registry.has_unscanned_events());
  kv_store.execute(compaction{kv_store.current_revision()});
  kv_store.free_compacted_events(SIZE_MAX);
  put_or_erase("b", "1");
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(single_key("b"), next));
}

TEST_F(store_with_watches, delivers_compacted_events_to_an_up_to_date_watch) {
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  scan_and_deliver();
  put_or_erase("a", "1");
  kv_store.execute(compaction{kv_store.current_revision()});
  put_or_erase("a", "2");
  kv_store.execute(compaction{kv_store.current_revision()});
  while (kv_store.free_compacted_events(10)) {
    // Free all events that aren't pinned.
  }
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(single_key("a"), 0));
}

TEST_F(store_with_watches, reports_the_oldest_revision_to_a_compacted_watch) {
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  put_or_erase("a", "2"); // A batch is in flight, so the watch starts to lag.
  scan_and_deliver();
  put_or_erase("a", "3");
  kv_store.execute(compaction{kv_store.current_revision()});
  acknowledge_batch(1);
  watch_registry.scan(kv_store);
  const auto updates = watch_registry.take_updates();
  ASSERT_EQ(updates.size(), 1u);
  const auto& over = std::get<watch_ended>(updates[0].update);
  EXPECT_EQ(over.reason.code, errc::compacted);
  EXPECT_EQ(over.at_revision, kv_store.current_revision());
  watch_registry.start(test_watcher, make_watch_request(2, single_key("a"), 3), kv_store);
  watch_registry.start(test_watcher, make_watch_request(3, single_key("a"), over.at_revision.value),
                       kv_store);
  scan_and_deliver();
  EXPECT_EQ(cancel_reasons[2], errc::compacted);
  EXPECT_EQ(received_events[3], (std::vector<event_tuple>{{4, "a", "3"}}));
}

TEST_F(store_with_watches, splits_a_large_revision_without_gaps_or_duplicates) {
  txn transaction;
  transaction.blocks.emplace_back();
  const std::string large(100'000, 'v');
  for (int i = 0; i < 50; ++i)
    transaction.blocks[0].then.emplace_back(
      put_step{"k" + std::to_string(100 + i), large, {}, false, false, false});
  watch_registry.start(test_watcher, make_watch_request(1, prefix_range("k"), 2), kv_store);
  kv_store.execute(transaction);
  scan_and_deliver();
  const auto first = received_events[1].size();
  EXPECT_LT(first, 20u);
  for (int i = 0; i < 10; ++i) {
    acknowledge_batch(1);
    scan_and_deliver();
  }
  ASSERT_EQ(received_events[1].size(), 50u);
  for (int i = 0; i < 50; ++i)
    EXPECT_EQ(std::get<1>(received_events[1][static_cast<std::size_t>(i)]),
              "k" + std::to_string(100 + i));
}

TEST_F(store_with_watches, releases_the_in_flight_bytes_of_a_cancelled_watch) {
  constexpr std::uint64_t count = limits::watcher_inflight_bytes_max / limits::value_bytes_max;
  for (std::uint64_t id = 1; id <= count + 1; ++id)
    watch_registry.start(test_watcher, make_watch_request(id, single_key("a"), 2), kv_store);
  put_or_erase("a", std::string(limits::value_bytes_max, 'x'));
  scan_and_deliver();
  ASSERT_EQ(received_events.size(), count);
  watch_registry.cancel(test_watcher, watch_id{received_events.begin()->first});
  scan_and_deliver();
  EXPECT_EQ(received_events.size(), count + 1);
}

TEST_F(store_with_watches, excludes_lagging_watches_from_progress_notifications) {
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  watch_registry.start(test_watcher, make_watch_request(2, single_key("b"), 2), kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  put_or_erase("a", "2");
  scan_and_deliver();
  watch_registry.notify_progress();
  const auto updates = watch_registry.take_updates();
  ASSERT_EQ(updates.size(), 1u);
  const auto& mark = std::get<watch_mark>(updates[0].update);
  EXPECT_EQ(mark.next_revision.value, kv_store.current_revision().value + 1);
  EXPECT_EQ(mark.lagging_watches, std::vector<watch_id>{watch_id{1}});
  watch_registry.notify_progress();
  EXPECT_TRUE(watch_registry.take_updates().empty()) << "nothing is new";
}

TEST_F(store_with_watches, reports_requested_progress_of_an_idle_watch) {
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  watch_registry.request_progress(test_watcher, watch_id{1}, revision{3});
  put_or_erase("b", "1");
  scan_and_deliver();
  EXPECT_FALSE(has_unacked_batch[1]) << "the store hasn't";
  put_or_erase("b", "2");
  scan_and_deliver();
  EXPECT_TRUE(has_unacked_batch[1] && received_events[1].empty());
  acknowledge_batch(1);
  scan_and_deliver();
  EXPECT_FALSE(has_unacked_batch[1]) << "it is said once";
  watch_registry.request_progress(test_watcher, watch_id{1}, revision{2});
  scan_and_deliver();
  EXPECT_TRUE(has_unacked_batch[1]) << "it had come so far before";
}

TEST_F(store_with_watches, reports_progress_of_a_slow_watch_after_it_catches_up) {
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  put_or_erase("a", "2");
  put_or_erase("b", "1");
  scan_and_deliver();
  watch_registry.request_progress(test_watcher, watch_id{1}, kv_store.current_revision());
  scan_and_deliver();
  EXPECT_EQ(received_events[1].size(), 1u);
  acknowledge_batch(1);
  scan_and_deliver();
  EXPECT_EQ(received_events[1].size(), 2u);
  acknowledge_batch(1);
  scan_and_deliver();
  EXPECT_FALSE(has_unacked_batch[1]) << "the last batch has said it";
}

TEST_F(store_with_watches, resumes_watches_after_a_snapshot_is_installed) {
  watch_registry.start(test_watcher, make_watch_request(1, prefix_range(""), 2), kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  acknowledge_batch(1);
  put_or_erase("b", "2");
  auto other = store::load(base::encode(kv_store)).value();
  kv_store = std::move(other);
  put_or_erase("c", "3");
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(prefix_range(""), 0));
  acknowledge_batch(1);
  put_or_erase("d", "4");
  put_or_erase("e", "5");
  kv_store.execute(compaction{kv_store.current_revision()});
  kv_store = store::load(base::encode(kv_store)).value();
  scan_and_deliver();
  EXPECT_EQ(cancel_reasons[1], errc::compacted);
}

/// Models a node that dropped its log and is receiving it again.
TEST_F(store_with_watches, delivers_events_after_a_reset_to_a_lower_revision) {
  for (const auto* value : {"1", "2", "3"})
    put_or_erase("a", value);
  scan_and_deliver();
  kv_store = store{};
  kv_store.enable_history();
  all_changes.clear();
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 2), kv_store);
  scan_and_deliver();
  put_or_erase("a", "4");
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(single_key("a"), 2));
  EXPECT_EQ(received_events[1].size(), 1U);
}

/// Tests watches that can't start until their node has queried the leader.
class pending_watches : public store_with_watches {
public:
  pending_watch add_pending(std::uint64_t from) {
    return watch_registry.add_pending(test_watcher, make_watch_request(1, single_key("a"), from))
      .value();
  }
};

TEST_F(pending_watches, can_be_cancelled_and_their_id_reused) {
  const auto first = add_pending(2);
  watch_registry.cancel(test_watcher, watch_id{1});
  const auto second = add_pending(2);
  watch_registry.start(first, kv_store);
  EXPECT_EQ(watch_registry.size(), 0U) << "it has ended";
  watch_registry.refuse(first, make_error(errc::no_leader));
  watch_registry.start(second, kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  EXPECT_TRUE(cancel_reasons.empty());
  EXPECT_EQ(received_events[1], expected_events(single_key("a"), 2));
}

TEST_F(pending_watches, receive_only_writes_made_after_they_start) {
  const auto pending = add_pending(0);
  put_or_erase("a", "early");
  watch_registry.request_progress(test_watcher, watch_id{1}, revision{4});
  watch_registry.start(pending, kv_store);
  put_or_erase("a", "1");
  scan_and_deliver();
  EXPECT_EQ(received_events[1], expected_events(single_key("a"), 3));
  acknowledge_batch(1);
  put_or_erase("b", "1");
  scan_and_deliver();
  EXPECT_EQ(resume_revisions[1], 5U) << "it was asked before it had begun";
}

TEST_F(pending_watches, fail_on_leader_loss_or_a_duplicate_id) {
  const auto pending = add_pending(2);
  EXPECT_FALSE(watch_registry.add_pending(test_watcher, make_watch_request(1, single_key("b"), 2)));
  scan_and_deliver();
  EXPECT_EQ(cancel_reasons[1], errc::invalid_argument);
  watch_registry.cancel_all(make_error(errc::no_leader));
  scan_and_deliver();
  EXPECT_EQ(cancel_reasons[1], errc::no_leader);
  watch_registry.start(pending, kv_store);
  EXPECT_EQ(watch_registry.size(), 0U);
}

TEST_F(store_with_watches, has_no_work_after_all_watches_are_cancelled) {
  put_or_erase("a", "1");
  watch_registry.start(test_watcher, make_watch_request(1, single_key("a"), 1), kv_store);
  EXPECT_TRUE(watch_registry.has_work()) << "it reads the history first";
  watch_registry.cancel_all(make_error(errc::no_leader));
  watch_registry.take_updates();
  EXPECT_FALSE(watch_registry.has_work())
    << "a node without a log would never look, and never rest";
}

TEST_F(pending_watches, are_removed_with_their_watcher) {
  const auto pending = add_pending(2);
  watch_registry.remove_watcher(test_watcher);
  watch_registry.start(pending, kv_store);
  scan_and_deliver();
  EXPECT_EQ(watch_registry.size(), 0U);
}

TEST_F(store_with_watches, has_no_gaps_or_duplicates_under_random_operations) {
  const std::vector<key_range> ranges{single_key("a"),    single_key("b"), prefix_range("a"),
                                      prefix_range(""),   {"ab", "b"},     {"aa", ""},
                                      prefix_range("bb"), {"b", "a"}};
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    base::random rng{seed};
    kv_store = store{};
    kv_store.enable_history();
    watch_registry = watches{};
    all_changes.clear();
    received_events.clear();
    has_unacked_batch.clear();
    cancel_reasons.clear();
    resume_revisions.clear();
    std::map<std::uint64_t, std::pair<std::size_t, std::uint64_t>> began;
    std::map<std::uint64_t, std::uint64_t> requested;
    std::uint64_t next_id = 0;
    for (int i = 0; i < 300; ++i) {
      const auto dice = rng.below(20);
      if (dice < 10) {
        put_or_erase(std::string(rng.between(1, 2), static_cast<char>('a' + rng.below(2))),
                     rng.chance(30) ? "-" : std::to_string(i));
      } else if (dice < 12) {
        const auto range = rng.below(ranges.size());
        const auto from = rng.between(kv_store.oldest_event_revision().value,
                                      kv_store.current_revision().value + 2);
        watch_registry.start(test_watcher, make_watch_request(++next_id, ranges[range], from),
                             kv_store);
        began[next_id] = {range, from};
      } else if (dice < 15 && next_id > 0) {
        if (const auto id = rng.between(1, next_id); has_unacked_batch[id])
          acknowledge_batch(id);
      } else if (dice == 17 && next_id > 0) {
        const auto id = rng.between(1, next_id);
        requested[id] = std::max(requested[id],
                                 rng.between(1, kv_store.current_revision().value + 2));
        watch_registry.request_progress(test_watcher, watch_id{id}, revision{requested[id]});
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
        if (has_unacked_batch[id])
          acknowledge_batch(id);
    }
    for (const auto& [id, reached] : requested) {
      const bool is_due = cancel_reasons.count(id) == 0
                          && reached <= kv_store.current_revision().value;
      ASSERT_TRUE(!is_due || resume_revisions[id] > reached) << "watch " << id;
    }
    for (const auto& [id, what] : began) {
      const auto wanted = expected_events(ranges[what.first], what.second);
      if (cancel_reasons.count(id) == 0)
        ASSERT_EQ(received_events[id], wanted) << "watch " << id;
      else
        ASSERT_EQ(received_events[id],
                  std::vector<event_tuple>(
                    wanted.begin(),
                    wanted.begin() + static_cast<std::ptrdiff_t>(received_events[id].size())));
    }
  }
}

} // namespace
} // namespace quorate::kv
