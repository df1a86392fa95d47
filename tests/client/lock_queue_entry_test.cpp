// Tests the lock queue against a real store.
#include "runtime/client/lock_queue_entry.hpp"

#include "runtime/base/random.hpp"
#include "runtime/kv/store.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <variant>

namespace quorate::client_side {
namespace {

class lock_queue_test : public ::testing::Test {
protected:
  lock_queue_test() {
    store_.enable_history();
  }

  /// Grants a lease, and returns a queue entry for it.
  lock_queue_entry make_entry(std::uint64_t lease, const std::string& name = "job") {
    EXPECT_EQ(store_.execute(kv::lease_grant{lease_id{lease}, 9'000}).outcome, errc::none);
    return lock_queue_entry{name, lease_id{lease}};
  }

  lock_queue_entry::next_step join_queue(lock_queue_entry& entry, const char* value = "") {
    const auto done = store_.execute(entry.make_enqueue_txn(value));
    EXPECT_EQ(done.outcome, errc::none);
    return query_until_position_known(entry, entry.on_reply(done.results, done.at_revision));
  }

  lock_queue_entry::next_step query_position(lock_queue_entry& entry) {
    return query_until_position_known(entry, lock_queue_entry::query_again{});
  }

  lock_queue_entry::next_step query_until_position_known(lock_queue_entry& entry,
                                                         lock_queue_entry::next_step next) {
    while (std::holds_alternative<lock_queue_entry::query_again>(next)) {
      const auto found = store_.range(entry.predecessor_query());
      if (!found) {
        ADD_FAILURE() << to_string(found.error());
        return lock_queue_entry::entry_lost{};
      }
      next = entry.on_reply(*found, store_.current_revision());
    }
    return next;
  }

  void revoke_lease(std::uint64_t lease) {
    EXPECT_EQ(store_.execute(kv::lease_revocation{lease_id{lease}}).outcome, errc::none);
  }

  static std::string predecessor_key(const lock_queue_entry::next_step& x) {
    const auto* predecessor = std::get_if<lock_queue_entry::predecessor>(&x);
    return predecessor != nullptr ? predecessor->key : "nobody";
  }

  kv::store store_;
};

TEST_F(lock_queue_test, grants_the_lock_to_the_first_entry) {
  auto first = make_entry(0x1f);
  const auto next = join_queue(first);
  ASSERT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(next));
  EXPECT_EQ(first.key(), "job/1f");
  EXPECT_EQ(first.create_revision(), store_.current_revision());
  EXPECT_EQ(std::get<lock_queue_entry::lock_grant>(next).watch_from_revision.value,
            store_.current_revision().value + 1);
}

TEST_F(lock_queue_test, makes_each_entry_wait_for_its_predecessor) {
  auto first = make_entry(9);
  auto second = make_entry(3);
  auto third = make_entry(5);
  join_queue(first);
  EXPECT_EQ(predecessor_key(join_queue(second)), first.key());
  EXPECT_EQ(predecessor_key(join_queue(third)), second.key());
  revoke_lease(3); // The second waiter gives up.
  EXPECT_EQ(predecessor_key(query_position(third)), first.key());
  revoke_lease(9);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(query_position(third)));
  EXPECT_GT(third.create_revision(), first.create_revision());
}

TEST_F(lock_queue_test, enqueues_idempotently) {
  auto first = make_entry(1);
  auto second = make_entry(2);
  join_queue(first);
  static_cast<void>(store_.execute(second.make_enqueue_txn(""))); // The reply is lost.
  const auto since = store_.current_revision();
  auto third = make_entry(3);
  join_queue(third);
  EXPECT_EQ(predecessor_key(join_queue(second)), first.key());
  EXPECT_EQ(second.create_revision(), since);
}

TEST_F(lock_queue_test, keeps_the_position_when_the_value_changes) {
  auto first = make_entry(1);
  join_queue(first, "one");
  auto second = make_entry(2);
  join_queue(second);
  const auto created = first.create_revision();
  lock_queue_entry again{"job", lease_id{1}};
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(join_queue(again, "other")));
  EXPECT_EQ(again.create_revision(), created);
  EXPECT_EQ(store_.get(again.key()).value, shared_bytes{"other"});
}

TEST_F(lock_queue_test, reports_a_deleted_entry_as_lost) {
  auto first = make_entry(1);
  auto second = make_entry(2);
  join_queue(first);
  join_queue(second);
  revoke_lease(2);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::entry_lost>(query_position(second)));
}

TEST_F(lock_queue_test, ignores_locks_with_nested_names) {
  for (std::uint64_t i = 1; i <= 30; ++i) {
    auto other = make_entry(i, "job/inner");
    join_queue(other);
  }
  static_cast<void>(store_.execute(kv::txn{{{{}, {kv::put_step{"job/config", "x", {}}}, {}}}}));
  auto first = make_entry(100);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(join_queue(first)));
  for (std::uint64_t i = 31; i <= 60; ++i) {
    auto other = make_entry(i, "job/inner");
    join_queue(other);
  }
  auto second = make_entry(101);
  EXPECT_EQ(predecessor_key(join_queue(second)), first.key());
}

TEST_F(lock_queue_test, grants_the_lock_exclusively_and_in_order) {
  base::random rng{11};
  std::map<std::uint64_t, lock_queue_entry> entries; // By lease id, which is the order of arrival.
  std::uint64_t last = 0;
  revision highest{};
  int grants = 0;
  for (int step = 0; step < 3'000; ++step) {
    if (entries.empty() || (entries.size() < 12 && rng.chance(50))) {
      const auto id = ++last;
      join_queue(entries.emplace(id, make_entry(id)).first->second);
      continue;
    }
    int holders = 0;
    for (auto& [id, entry] : entries)
      if (std::holds_alternative<lock_queue_entry::lock_grant>(query_position(entry))) {
        ++holders;
        EXPECT_EQ(id, entries.begin()->first) << "whoever came first";
        EXPECT_GE(entry.create_revision(), highest);
        grants += entry.create_revision() > highest ? 1 : 0;
        highest = entry.create_revision();
      }
    ASSERT_EQ(holders, 1);
    auto leaves = entries.begin();
    std::advance(leaves, rng.chance(60) ? 0 : static_cast<int>(rng.below(entries.size())));
    revoke_lease(leaves->first);
    entries.erase(leaves);
  }
  EXPECT_GT(grants, 300);
}

} // namespace
} // namespace quorate::client_side
