// Change hooks and indexes: in virtual time, and on a cluster with each storage.
#include "quorate/durable/rewrite.hpp"
#include "quorate/internal/durable.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/durable_set.hpp"
#include "quorate/testing/memory_database.hpp"
#include "runtime/base/random.hpp"
#include "tests/durable/single_node.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <ranges>
#include <set>
#include <sstream>

namespace indexes_test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using quorate::code_of;
using quorate::errc;
using quorate::result;
using testing::ElementsAre;
using testing::HasSubstr;

struct task {
  std::string owner{}; ///< Without one, the task has no entry.
  int rank = 0;
  QUORATE_SCHEMA("task", 1, owner, rank)
};
struct assign {
  task next{};
  QUORATE_SCHEMA("assign", 1, next)
};
struct finish {
  std::chrono::milliseconds delay{};
  QUORATE_SCHEMA("finish", 1, delay)
};

using task_key = std::pair<std::string, int>;
constexpr quorate::entity_set<task, assign, finish> tasks{"tasks"};
constexpr quorate::entity_index<task_key> by_owner{tasks, "by_owner"};
constexpr quorate::table<int, task> notes{"notes"};

quorate::durable_behavior<task> plain_tasks() {
  return quorate::durable_behavior<task>{}
    .on<assign>([](auto& self, const assign& x) { self.state() = x.next; })
    .on<finish>([](auto& self, const finish& x) {
      x.delay == 0ms ? self.erase() : self.erase_after(x.delay);
    });
}

quorate::durable_behavior<task> indexed_tasks() {
  return plain_tasks().index(by_owner, [](const task& x) {
    return x.owner.empty() ? std::nullopt : std::optional{task_key{x.owner, x.rank}};
  });
}

std::string describe_change(const task* before, const task* after) {
  return (before != nullptr ? before->owner : "-") + '>' + (after != nullptr ? after->owner : "-");
}

TEST(change_hook, sees_each_change_of_a_state_and_nothing_else) {
  quorate::testing::durable_set subject{
    tasks, plain_tasks().on_change([](auto& self, const task* before, const task* after) {
      self.log(describe_change(before, after));
    })};
  for (const auto* owner : {"a", "a", "b"})
    ASSERT_TRUE(subject.request("t", assign{{owner}}));
  ASSERT_TRUE(subject.request("t", finish{1h}));
  const auto start = subject.now();
  subject.advance(1h);
  EXPECT_EQ(subject.now(), start + 1h);
  ASSERT_TRUE(subject.request("t", finish{}));
  ASSERT_TRUE(subject.request("t", assign{{"c"}}));
  ASSERT_TRUE(subject.request("t", finish{}));
  EXPECT_THAT(subject.log(), ElementsAre("->a", "a>b", "b>-", "->c", "c>-"));
}

TEST(change_hook, fails_its_change_and_may_not_write_rows) {
  quorate::testing::durable_set subject{
    tasks, plain_tasks().use(notes).on_change([](auto& self, const task*, const task* after) {
      if (after->rank == 1)
        self[notes].put(1, *after);
      return after->rank == 2 ? quorate::refuse("no") : result<void>{};
    })};
  EXPECT_EQ(code_of(subject.request("t", assign{{"a", 1}})), errc::invalid_argument);
  EXPECT_EQ(code_of(subject.request("t", assign{{"a", 2}})), errc::refused);
  EXPECT_FALSE(subject.state("t"));
}

TEST(change_hook, that_fails_delays_an_expiry_without_serving_the_expired_state) {
  bool is_broken = true;
  quorate::testing::durable_set subject{
    tasks, plain_tasks().on_change([&](auto&, const task*, const task* after) {
      if (after == nullptr && is_broken)
        throw std::runtime_error{"broken"};
    })};
  ASSERT_TRUE(subject.request("t", assign{{"a"}}));
  ASSERT_TRUE(subject.request("t", finish{1h}));
  subject.advance(1h);
  EXPECT_THAT(subject.problems().at(0).message, HasSubstr("broken"));
  EXPECT_EQ(code_of(subject.request("t", assign{{"b"}})), errc::overloaded);
  is_broken = false;
  ASSERT_TRUE(subject.request("t", finish{1h}));
  EXPECT_FALSE(subject.state("t"));
}

template <class Set>
std::vector<std::string> list_all(Set& set, const quorate::index_range<task_key>& range,
                                  quorate::page_options options = {}) {
  std::vector<std::string> out;
  do {
    const auto page = set.list(range, options).value();
    EXPECT_TRUE(page.next.empty() || page.entities.size() == options.limit);
    out.append_range(page.entities);
    options.cursor = page.next;
  } while (!options.cursor.empty());
  return out;
}

TEST(entity_index, pages_like_a_sorted_scan_in_both_directions) {
  const std::vector owners{""s, "a"s, "a\0"s, "a\0b"s, "a\xFF"s, "ab"s};
  for (std::uint64_t seed = 0; seed < 10; ++seed) {
    quorate::base::random rng{seed};
    const auto draw = [&] {
      return task_key{owners[rng.below(owners.size())], static_cast<int>(rng.below(5)) - 2};
    };
    quorate::testing::durable_set subject{tasks, indexed_tasks()};
    std::map<std::string, task_key> model;
    for (int step = 0; step < 80; ++step) {
      const auto entity = owners[1 + rng.below(owners.size() - 1)] + std::to_string(rng.below(8));
      const auto [owner, rank] = model[entity] = rng.chance(15) ? task_key{} : draw();
      ASSERT_TRUE(owner.empty() && rank == 0 ? subject.request(entity, finish{})
                                             : subject.request(entity, assign{{owner, rank}}));
    }
    const auto expect = [&](const quorate::index_range<task_key>& range, const auto& is_selected) {
      std::set<std::pair<task_key, std::string>> sorted;
      for (const auto& [entity, key] : model)
        if (!key.first.empty() && is_selected(key))
          sorted.emplace(key, entity);
      auto expected = sorted | std::views::values | std::ranges::to<std::vector>();
      EXPECT_EQ(list_all(subject, range, {{}, rng.between(1, 9)}), expected) << seed;
      std::ranges::reverse(expected);
      EXPECT_EQ(list_all(subject, range, {{}, rng.between(1, 9), true}), expected) << seed;
    };
    const auto from = draw();
    const auto to = draw();
    expect(by_owner.all(), [](const task_key&) { return true; });
    expect(by_owner.where(from.first), [&](const task_key& x) { return x.first == from.first; });
    expect(by_owner.where(to.first, to.second), [&](const task_key& x) { return x == to; });
    expect(by_owner.between(from, to), [&](const task_key& x) { return from <= x && x < to; });
  }
}

TEST(entity_index, refuses_bad_cursors_limits_and_long_keys) {
  quorate::testing::durable_set subject{tasks, indexed_tasks()};
  for (const quorate::page_options& bad :
       {quorate::page_options{"junk"}, {"?"}, {{}, 0}, {{}, 1'001}})
    EXPECT_EQ(code_of(subject.list(by_owner.all(), bad)), errc::invalid_argument);
  EXPECT_EQ(code_of(subject.request("t", assign{{std::string(1'024, 'x')}})),
            errc::value_too_large);
  for (int i = 0; i < 8'100; ++i) // Each partition returns its largest reply.
    ASSERT_TRUE(subject.request(std::to_string(i), assign{{std::string(995, 'x')}}));
  EXPECT_EQ(subject.list(by_owner.all(), {{}, 1'000}).value().entities.size(), 1'000U);
}

TEST(entity_index, lets_a_handler_repair_a_state_for_which_its_function_throws) {
  std::size_t skipped = 0;
  quorate::testing::durable_set subject{tasks, plain_tasks().index(by_owner, [&](const task& x) {
                                          return task_key{x.owner.substr(skipped), 0};
                                        })};
  ASSERT_TRUE(subject.request("t", assign{{"a"}}));
  skipped = 2;
  EXPECT_EQ(code_of(subject.request("t", assign{{"b"}})), errc::handler_failed);
  ASSERT_TRUE(subject.request("t", assign{{"abc"}}));
  EXPECT_THAT(subject.list(by_owner.all()).value().keys, ElementsAre(task_key{"c", 0}));
}

class hosted_index : public testing::TestWithParam<bool> {
protected:
  hosted_index() {
    if (GetParam())
      options.database = quorate::testing::memory_database{}.handle();
  }

  void host(const quorate::durable_behavior<task>& behavior) {
    set.reset();
    set = quorate::durable_entities::join(store, tasks, behavior, options).value();
  }
  void put(const std::string& entity, const std::string& owner) const {
    ASSERT_TRUE(set->request(entity, assign{{owner}}));
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
  quorate::durable_options options;
  std::optional<quorate::durable_entities> set;
};

TEST_P(hosted_index, includes_each_change_that_precedes_the_list) {
  host(indexed_tasks());
  const auto caller = quorate::durable_entities::connect(store, "tasks").value();
  for (int round = 0; round < 20; ++round) {
    put("t", std::to_string(round));
    EXPECT_THAT(caller.list(by_owner.all()).value().keys,
                ElementsAre(task_key{std::to_string(round), 0}));
  }
}

TEST_P(hosted_index, is_filled_again_after_a_release_without_it) {
  host(plain_tasks());
  put("kept", "a");
  put("moved", "b");
  put("erased", "c");
  EXPECT_EQ(code_of(set->list(by_owner.all(), {.timeout = 10ms})), errc::not_ready);
  host(indexed_tasks());
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("kept", "moved", "erased"));
  host(plain_tasks());
  put("moved", "0");
  put("added", "d");
  ASSERT_TRUE(set->request("erased", finish{}));
  EXPECT_EQ(code_of(set->list(by_owner.all(), {.timeout = 10ms})), errc::not_ready);
  host(indexed_tasks());
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("moved", "kept", "added"));
}

TEST_P(hosted_index, follows_imports_removals_and_rewrites_like_a_hook) {
  host(indexed_tasks().on_change([](auto& self, const task* before, const task* after) {
    self.enqueue("changes", self.key() + describe_change(before, after), "");
  }));
  put("removed", "a");
  std::istringstream lines{R"({"key": "imported", "state": {"owner": "b"}})"};
  ASSERT_EQ(import_durable_entities(store, "tasks", lines).value().created, 1U);
  ASSERT_TRUE(remove_durable_entity(store, "tasks", "removed"));
  EXPECT_EQ(code_of(remove_durable_entity(store, "tasks", "removed")), errc::key_absent);
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("imported"));
  ASSERT_TRUE(rewrite_durable_set(store, "tasks"));
  for (const auto* change : {"removed->a", "imported->b", "removeda>-", "importedb>b"})
    EXPECT_TRUE(quorate::queue(store, "changes").find(change).value()) << change;

  host(plain_tasks().index(by_owner, [](const task& x) { return task_key{x.owner, 7}; }));
  ASSERT_TRUE(rewrite_durable_set(store, "tasks"));
  EXPECT_THAT(set->list(by_owner.all()).value().keys, ElementsAre(task_key{"b", 7}));
}

TEST_P(hosted_index, is_filled_again_after_an_operator_has_removed_a_partition) {
  host(indexed_tasks());
  put("t", "a");
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("t"));
  const auto row = list_durable_items(store, "tasks.by_owner", quorate::durable_item_kind::row);
  ASSERT_TRUE(remove_durable_entity(store, "tasks.by_owner", row.value().items.at(0).key));
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("t"));
}

TEST_P(hosted_index, is_removed_without_a_host_and_else_filled_again) {
  EXPECT_EQ(code_of(remove_durable_index(store, "tasks", "by_owner")), errc::key_absent);
  host(indexed_tasks());
  put("t", "a");
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("t"));
  ASSERT_TRUE(remove_durable_index(store, "tasks", "by_owner"));
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("t"));
  host(plain_tasks());
  ASSERT_TRUE(remove_durable_index(store, "tasks", "by_owner"));
  EXPECT_THAT(list_stored_durable_sets(store).value(), ElementsAre("tasks"));
  constexpr quorate::entity_index<int> by_rank{tasks, "by_owner"};
  host(plain_tasks().index(by_rank, [](const task& x) { return x.rank; }));
  EXPECT_THAT(set->list(by_rank.all()).value().entities, ElementsAre("t"));
}

TEST_P(hosted_index, is_updated_during_a_pause) {
  host(indexed_tasks());
  ASSERT_TRUE(pause_durable_set(store, "tasks.by_owner"));
  put("t", "a");
  EXPECT_THAT(list_all(*set, by_owner.all()), ElementsAre("t"));
}

TEST_P(hosted_index, fails_the_dry_run_of_an_import_that_it_would_fail) {
  host(indexed_tasks());
  const auto dry_run = [this](const std::string& owner) {
    std::istringstream lines{R"({"key": "t", "state": {"owner": ")" + owner + "\"}}"};
    return import_durable_entities(store, "tasks", lines, {.is_dry_run = true});
  };
  EXPECT_EQ(code_of(dry_run(std::string(2'000, 'x'))), errc::value_too_large);
  EXPECT_EQ(dry_run("a").value().created, 1U);
  EXPECT_TRUE(list_all(*set, by_owner.all()).empty());
}

TEST_P(hosted_index, refuses_another_key_type) {
  host(indexed_tasks());
  EXPECT_TRUE(list_all(*set, by_owner.all()).empty());
  constexpr quorate::entity_index<int> by_rank{tasks, "by_owner"};
  EXPECT_EQ(code_of(set->list(by_rank.all())), errc::invalid_argument);
  set.reset();
  const auto joined = quorate::durable_entities::join(
    store, tasks, plain_tasks().index(by_rank, [](const task& x) { return x.rank; }), options);
  EXPECT_THAT(joined.error().message, HasSubstr("give the index a new name"));
}

INSTANTIATE_TEST_SUITE_P(storages, hosted_index, testing::Bool(),
                         [](const auto& x) { return x.param ? "sql" : "store"; });

} // namespace
} // namespace indexes_test
