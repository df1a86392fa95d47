// Who has its turn in a queue of keys, played on the store itself.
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

class a_queue : public ::testing::Test {
protected:
  a_queue() {
    store_.begin_history();
  }

  /// Of a holder whose lease is there.
  lock_queue_entry newcomer(std::uint64_t lease, const std::string& name = "job") {
    EXPECT_EQ(store_.execute(kv::lease_grant{lease_id{lease}, 9'000}).outcome, errc::none);
    return lock_queue_entry{name, lease_id{lease}};
  }

  lock_queue_entry::next_step enter(lock_queue_entry& who, const char* value = "") {
    const auto done = store_.execute(who.enqueue(value));
    EXPECT_EQ(done.outcome, errc::none);
    return until_clear(who, who.on_reply(done.results, done.at_revision));
  }

  lock_queue_entry::next_step ask(lock_queue_entry& who) {
    return until_clear(who, lock_queue_entry::query_again{});
  }

  lock_queue_entry::next_step until_clear(lock_queue_entry& who, lock_queue_entry::next_step next) {
    while (std::holds_alternative<lock_queue_entry::query_again>(next)) {
      const auto found = store_.range(who.predecessor_query());
      if (!found) {
        ADD_FAILURE() << to_string(found.error());
        return lock_queue_entry::lost{};
      }
      next = who.on_reply(*found, store_.current());
    }
    return next;
  }

  void end(std::uint64_t lease) {
    EXPECT_EQ(store_.execute(kv::lease_revocation{lease_id{lease}}).outcome, errc::none);
  }

  static std::string awaited(const lock_queue_entry::next_step& x) {
    const auto* predecessor = std::get_if<lock_queue_entry::predecessor>(&x);
    return predecessor != nullptr ? predecessor->key : "nobody";
  }

  kv::store store_;
};

TEST_F(a_queue, lets_the_first_one_come_at_once) {
  auto first = newcomer(0x1f);
  const auto next = enter(first);
  ASSERT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(next));
  EXPECT_EQ(first.key(), "job/1f");
  EXPECT_EQ(first.created(), store_.current());
  EXPECT_EQ(std::get<lock_queue_entry::lock_grant>(next).from.value, store_.current().value + 1);
}

TEST_F(a_queue, makes_each_one_wait_for_the_one_before) {
  auto first = newcomer(9);
  auto second = newcomer(3);
  auto third = newcomer(5);
  enter(first);
  EXPECT_EQ(awaited(enter(second)), first.key());
  EXPECT_EQ(awaited(enter(third)), second.key());
  end(3); // It gives up.
  EXPECT_EQ(awaited(ask(third)), first.key());
  end(9);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(ask(third)));
  EXPECT_GT(third.created(), first.created());
}

TEST_F(a_queue, takes_a_repeated_entry_for_the_same) {
  auto first = newcomer(1);
  auto second = newcomer(2);
  enter(first);
  static_cast<void>(store_.execute(second.enqueue(""))); // The answer is lost.
  const auto since = store_.current();
  auto third = newcomer(3);
  enter(third);
  EXPECT_EQ(awaited(enter(second)), first.key());
  EXPECT_EQ(second.created(), since);
}

TEST_F(a_queue, keeps_the_place_of_who_asks_again_with_another_value) {
  auto first = newcomer(1);
  enter(first, "one");
  auto second = newcomer(2);
  enter(second);
  const auto created = first.created();
  lock_queue_entry again{"job", lease_id{1}};
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(enter(again, "other")));
  EXPECT_EQ(again.created(), created);
  EXPECT_EQ(store_.get(again.key()).value, shared_bytes{"other"});
}

TEST_F(a_queue, tells_who_has_no_key_any_more) {
  auto first = newcomer(1);
  auto second = newcomer(2);
  enter(first);
  enter(second);
  end(2);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lost>(ask(second)));
}

TEST_F(a_queue, has_nothing_to_do_with_names_within_its_own) {
  for (std::uint64_t i = 1; i <= 30; ++i) {
    auto other = newcomer(i, "job/inner");
    enter(other);
  }
  static_cast<void>(store_.execute(kv::txn{{{{}, {kv::put_step{"job/config", "x", {}}}, {}}}}));
  auto first = newcomer(100);
  EXPECT_TRUE(std::holds_alternative<lock_queue_entry::lock_grant>(enter(first)));
  for (std::uint64_t i = 31; i <= 60; ++i) {
    auto other = newcomer(i, "job/inner");
    enter(other);
  }
  auto second = newcomer(101);
  EXPECT_EQ(awaited(enter(second)), first.key());
}

TEST_F(a_queue, never_lets_two_come_and_serves_them_in_order) {
  base::random rng{11};
  std::map<std::uint64_t, lock_queue_entry> all; // By lease, rising.
  std::uint64_t last = 0;
  revision highest{};
  int turns = 0;
  for (int step = 0; step < 3'000; ++step) {
    if (all.empty() || (all.size() < 12 && rng.chance(50))) {
      const auto id = ++last;
      enter(all.emplace(id, newcomer(id)).first->second);
      continue;
    }
    int come = 0;
    for (auto& [id, who] : all)
      if (std::holds_alternative<lock_queue_entry::lock_grant>(ask(who))) {
        ++come;
        EXPECT_EQ(id, all.begin()->first) << "whoever came first";
        EXPECT_GE(who.created(), highest);
        turns += who.created() > highest ? 1 : 0;
        highest = who.created();
      }
    ASSERT_EQ(come, 1);
    auto leaves = all.begin();
    std::advance(leaves, rng.chance(60) ? 0 : static_cast<int>(rng.below(all.size())));
    end(leaves->first);
    all.erase(leaves);
  }
  EXPECT_GT(turns, 300);
}

} // namespace
} // namespace quorate::client_side
