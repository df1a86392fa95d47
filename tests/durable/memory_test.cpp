// The memory budget of a process, and how an engine keeps within its share.
#include "runtime/durable/memory_budget.hpp"
#include "tests/durable/engine_fixture.hpp"

#include <numeric>

namespace quorate::durable {

namespace {

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;

std::uint64_t budget_of(std::uint64_t resident_mib, const std::vector<std::uint64_t>& sets) {
  const auto shares = memory_shares({512 * mebibyte, resident_mib * mebibyte}, sets);
  return (std::accumulate(shares.begin(), shares.end(), std::uint64_t{0}) + sets.size()) / mebibyte;
}

TEST(memory_budget, is_what_the_rest_of_the_process_leaves) {
  EXPECT_EQ(budget_of(100, {0}), 348U);
  EXPECT_EQ(budget_of(300, {200 * mebibyte}), 348U);
  EXPECT_EQ(budget_of(500, {120 * mebibyte, 80 * mebibyte, 0}), 148U);
}

TEST(memory_budget, has_a_floor_in_a_service_that_uses_all_memory) {
  EXPECT_EQ(budget_of(600, {mebibyte, 0}), 32U);
}

TEST(memory_budget, goes_to_the_sets_that_need_it) {
  const auto shares = memory_shares({512 * mebibyte, 448 * mebibyte},
                                    {196 * mebibyte, 4 * mebibyte, 0});
  EXPECT_GT(shares[0], 180 * mebibyte);
  EXPECT_GT(shares[1], 5 * mebibyte);
  EXPECT_GT(shares[2], mebibyte);
}

TEST(memory_budget, is_divided_equally_among_sets_that_all_want_more) {
  std::vector<std::uint64_t> sets{200 * mebibyte, 0};
  for (int round = 0; round < 10; ++round) {
    const auto shares = memory_shares({512 * mebibyte, 448 * mebibyte}, sets);
    sets = shares;
  }
  EXPECT_EQ(sets[0] / mebibyte, 100U);
  EXPECT_EQ(sets[1] / mebibyte, 100U);
}

// -- the agenda -----------------------------------------------------------------------------------

TEST(durable_agenda, needs_less_than_a_quarter_of_the_stores_memory_for_a_reminder) {
  agenda times;
  for (std::uint32_t order = 0; order < 1'000; ++order)
    times.set_reminder({order % 4, "order-" + std::to_string(order)}, order);
  EXPECT_LT(times.bytes(), 1'000U * 256 / 4);
  for (std::uint32_t shard = 0; shard < 4; ++shard)
    times.remove_shard(shard);
  EXPECT_EQ(times.bytes(), 0U);
}

TEST(durable_agenda, returns_thousands_of_changed_reminders_in_order) {
  agenda times;
  std::map<address, std::uint64_t> expected;
  base::random rng{1};
  for (int step = 0; step < 20'000; ++step) {
    const address entity{static_cast<std::uint32_t>(rng.below(4)),
                         std::to_string(rng.below(2'000))};
    const auto wall_ms = rng.chance(20) ? never : rng.below(500);
    auto& known = expected.try_emplace(entity, never).first->second;
    const bool is_hint = rng.chance(50);
    is_hint ? times.hint_reminder(entity, wall_ms) : times.set_reminder(entity, wall_ms);
    known = is_hint ? std::min(known, wall_ms) : wall_ms;
  }
  times.remove_shard(2);
  std::set<std::pair<std::uint64_t, address>> ordered;
  for (const auto& [entity, wall_ms] : expected)
    if (wall_ms != never && entity.first != 2)
      ordered.emplace(wall_ms, entity);
  ASSERT_EQ(times.size(), ordered.size());
  for (const auto& [wall_ms, entity] : ordered) {
    ASSERT_EQ(times.due_in_ms({0, 0}), wall_ms);
    ASSERT_EQ(times.pop({500, 500}).entity, entity);
  }
  EXPECT_EQ(times.due_in_ms({0, 0}), never);
}

TEST(durable_agenda, wakes_an_entity_once_for_its_reminder_and_its_inbox) {
  agenda times;
  times.set_reminder({0, "a"}, 5);
  times.hint_deliveries({0, "a"}, 50, 3);
  times.hint_deliveries({0, "b"}, 50, 50);
  times.set_reminder({0, "b"}, 60);
  EXPECT_EQ(times.size(), 2U);
  const auto first = times.pop({10, 10});
  EXPECT_TRUE(first.reads_inbox);
  EXPECT_EQ(first.waiting_since_ms, 3U);
  times.set_reminder({0, "b"}, never);
  EXPECT_EQ(times.size(), 1U);
  EXPECT_TRUE(times.has_inbox({0, "b"}));
}

// -- the engine -----------------------------------------------------------------------------------

/// Ten entities with two pages of rows each, none of which is active.
class durable_memory : public durable_engine {
protected:
  static constexpr std::size_t entity_bytes = 1'500'000; ///< Slightly more than the estimate.

  durable_memory() {
    actions["fill"] = [](handler_result& out) {
      for (int row = 0; row < 12; ++row)
        out.rows.puts.emplace("t/" + std::to_string(row), std::string(110'000, 'x'));
    };
    for (const auto& key : entities)
      request(key, "fill");
    settle();
    restart();
  }

  std::uint64_t used_bytes() const {
    return subject->entity_bytes();
  }

  const std::vector<std::string> entities{"0", "1", "2", "3", "4", "5", "6", "7", "8", "9"};
};

TEST_F(durable_memory, passivates_idle_entities_when_its_share_shrinks) {
  for (const auto& key : entities)
    request(key, "?");
  EXPECT_EQ(subject->counts().active, 10U);
  EXPECT_EQ(subject->counts().memory_budget_bytes, 0U);
  subject->set_memory_share(3 * entity_bytes);
  run();
  const auto counts = subject->counts();
  EXPECT_EQ(counts.active, 3U);
  EXPECT_EQ(counts.displaced_total, 7U);
  EXPECT_LE(counts.memory_bytes, counts.memory_budget_bytes);
}

TEST_F(durable_memory, keeps_an_entity_that_exceeds_the_share_by_itself) {
  subject->set_memory_share(entity_bytes / 2);
  for (int call = 0; call < 3; ++call)
    request("0", "?");
  EXPECT_EQ(subject->counts().rows_loaded_total, 12U);
}

TEST_F(durable_memory, delays_loads_while_busy_entities_fill_its_share) {
  subject->set_memory_share(3 * entity_bytes);
  for (const auto& key : entities)
    subject->request(call_id{++last_call}, key, {{}, "a"}, never);
  for (run(); write; commit())
    EXPECT_LE(used_bytes(), 7 * entity_bytes);
  for (const auto& key : entities)
    EXPECT_EQ(state_of(key), "filla");
  EXPECT_EQ(subject->counts().rows_loaded_total, 120U);
}

TEST_F(durable_memory, lets_entities_that_are_never_idle_take_turns) {
  subject->set_memory_share(3 * entity_bytes);
  for (int round = 0; round < 30; ++round) {
    for (const auto& key : entities)
      request(key, "a");
    commit();
    EXPECT_LE(used_bytes(), 7 * entity_bytes);
  }
  for (const auto& key : entities)
    EXPECT_GT(state_of(key).size(), 4U + 15) << key;
  settle();
  for (const auto& key : entities)
    EXPECT_EQ(state_of(key), "fill" + std::string(30, 'a'));
}

TEST_F(durable_memory, keeps_its_share_while_the_store_refuses_all_writes) {
  subject->set_memory_share(3 * entity_bytes);
  replies.clear();
  for (int round = 0; round < 5; ++round)
    for (const auto& key : entities)
      request(key, "a");
  for (; write; reply_to_write(make_error(errc::memory_full)))
    EXPECT_LE(used_bytes(), 7 * entity_bytes);
  EXPECT_EQ(replies.size(), 50U);
}

TEST_F(durable_memory, loads_entities_while_hung_handlers_hold_its_share) {
  for (const auto* key : {"0", "1"}) {
    request(key, "?");
    subject->request(call_id{++last_call}, key, {{}, "a"}, never);
    ASSERT_TRUE(subject->next_invocation());
  }
  subject->set_memory_share(entity_bytes);
  EXPECT_EQ(replies[request("2", "?")], "fill");
}

/// A hundred entities with large states, none of which is active.
class durable_states : public durable_engine {
protected:
  static constexpr std::size_t state_bytes = 20'000;
  static constexpr std::size_t share_bytes = 50 * state_bytes;

  durable_states() {
    for (int key = 0; key < 100; ++key)
      request(std::to_string(key), std::string(state_bytes, 'x'));
    settle();
    restart();
    subject->set_memory_share(share_bytes);
  }
};

TEST_F(durable_states, keep_within_the_share_in_a_burst) {
  for (int key = 0; key < 100; ++key)
    subject->request(call_id{++last_call}, std::to_string(key), {{}, "a"}, never);
  for (run(); write; commit())
    ASSERT_LE(subject->entity_bytes(), share_bytes);
  for (int key = 0; key < 100; ++key)
    EXPECT_EQ(state_of(std::to_string(key)).size(), state_bytes + 1);
}

TEST_F(durable_states, load_beside_entities_that_are_never_idle) {
  for (int round = 0; round < 20; ++round) {
    for (int key = 0; key < 5; ++key)
      request(std::to_string(key), "a");
    commit();
  }
  for (int key = 0; key < 5; ++key)
    EXPECT_GT(state_of(std::to_string(key)).size(), state_bytes + 10) << key;
}

TEST_F(durable_engine, keeps_no_more_of_a_row_than_its_bytes) {
  const shared_bytes buffer{std::string(2'000, 'x')};
  actions["put"] = [&](handler_result& out) {
    out.rows.puts.emplace("t/row", buffer.share(buffer.view().substr(0, 1'000)));
  };
  request("k", "put");
  settle();
  subject->request(call_id{++last_call}, "k", {{}, "?"}, never);
  const auto cached = subject->next_invocation().value().rows->rows().at("t/row");
  EXPECT_NE(static_cast<const void*>(cached.view().data()), buffer.view().data());
}

} // namespace

} // namespace quorate::durable
