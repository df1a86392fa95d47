// The statements of a set in SQL, on a real server.
#include "runtime/base/random.hpp"
#include "runtime/durable/sql/memory_items.hpp"
#include "tests/postgres/real_postgres.hpp"

#include <future>
#include <sstream>

namespace quorate::postgres {

namespace {

namespace items = durable::sql;

class real_items : public real_postgres {
protected:
  static constexpr std::uint32_t shard_count = 3;
  static constexpr items::stored_position origin{{0, 0xffff'0000'0000'0007}, {5, 6}};

  items::item_reply run(const items::item_request& request) const {
    auto reply = database->execute("set", request);
    EXPECT_TRUE(reply) << to_string(reply.error());
    return std::move(reply).value_or(items::item_reply{});
  }
  void attach() const {
    ASSERT_EQ(run(items::bind_request{shard_count, origin}).positions.size(), shard_count);
  }
  /// Returns a request that moves the shard 0 on.
  items::apply_request apply_of(std::vector<items::item_write> writes) {
    const auto from = std::exchange(end, {end.offset + 1, 1});
    return {origin.cluster, {{0, {from, end}}}, {}, std::move(writes)};
  }
  static items::item_write state(const std::string& key, const std::string& json) {
    return {.key = {items::item_kind::state, key}, .value = "bytes", .json = json};
  }

  items::position end = origin.reached;
};

/// Omits the cursors, and `has_more` after a last page, which may differ.
std::string describe_reply(const items::item_reply& reply) {
  std::ostringstream out;
  out << reply.is_applied;
  for (const auto& [shard, found] : reply.positions)
    out << ' ' << shard << ':' << found.reached.offset << ':' << found.reached.checksum
        << to_string(found.cluster);
  for (const auto& value : reply.values)
    out << " value " << value.view().substr(0, 20) << value.size();
  for (const auto& page : reply.rows) {
    out << " page " << page.has_more;
    for (const auto& [name, value] : page.rows)
      out << ' ' << name << '=' << value.view().substr(0, 20);
  }
  return out.str();
}

/// Draws requests about few items, whose keys are binary, long, or prefixes of each other.
class item_request_source {
public:
  item_request_source(const items::memory_items& model, std::uint32_t shard_count)
    : model_(model),
      shard_count_(shard_count) {
    // nop
  }

  items::item_request next() {
    return rng_.chance(50) ? items::item_request{draw_read()} : draw_apply();
  }

private:
  std::string draw_text(std::size_t long_size) {
    const std::vector<std::string> texts{"a",
                                         std::string{"a\0", 2},
                                         "\xff'\"",
                                         "é",
                                         std::string(long_size, 'x') + '1',
                                         std::string(long_size, 'x') + '2'};
    return texts[rng_.below(texts.size())];
  }
  items::in_shard<items::item_key> draw_key() {
    items::item_key key{static_cast<items::item_kind>(rng_.between(1, 4)), draw_text(4'095)};
    if (key.kind >= items::item_kind::row)
      key.name = draw_text(key.kind == items::item_kind::row ? 1'789 : 4'095);
    return {static_cast<std::uint32_t>(key.entity.size() % shard_count_), key};
  }
  items::read_request draw_read() {
    items::read_request out;
    for (auto left = rng_.between(1, 12); left > 0; --left) {
      const auto& [shard, key] = out.keys.emplace_back(draw_key());
      out.shards.insert(shard);
      if (rng_.chance(30))
        out.rows.push_back(
          {shard, {key.entity, rng_.chance(50) ? "" : draw_text(3), rng_.between(1, 6)}});
    }
    return out;
  }
  items::apply_request draw_apply() {
    items::apply_request out{model_.positions.at(0).cluster};
    std::set<items::item_key> used;
    for (auto left = rng_.between(1, 12); left > 0; --left) {
      const auto [shard, key] = draw_key();
      const auto from = model_.positions.at(shard).reached;
      out.moves[shard] = {from, {from.offset + rng_.between(1, 1'000), rng_.next()}};
      const bool is_erased = key.kind != items::item_kind::reply && rng_.chance(20);
      const auto value = std::to_string(rng_.next())
                         + std::string(rng_.chance(10) ? 600'000 : 0, 'v');
      if (rng_.chance(5))
        out.erased.push_back({shard, {key.entity, {draw_text(3), rng_.chance(50) ? "" : "é"}}});
      else if (used.insert(key).second)
        out.writes.push_back({shard, key, is_erased ? "" : value});
    }
    if (rng_.chance(10))
      ++out.moves.rbegin()->second.from.checksum;
    out.cluster.low += rng_.chance(5) ? 1 : 0;
    return out;
  }

  const items::memory_items& model_;
  const std::uint32_t shard_count_;
  base::random rng_{145};
};

TEST_F(real_items, behave_like_the_items_of_the_simulator) {
  items::memory_items model;
  model.execute(items::bind_request{shard_count, origin}, 0);
  attach();
  item_request_source source{model, shard_count};
  for (int step = 0; step < 400; ++step) {
    const auto request = source.next();
    ASSERT_EQ(describe_reply(run(request)), describe_reply(model.execute(request, 0))) << step;
  }
  EXPECT_GT(model.items.size(), 30U);
}

TEST_F(real_items, accept_the_longest_names_together) {
  base::random rng{1};
  const auto noise = [&rng](std::size_t size) { // An index compresses its entries.
    std::string out;
    while (out.size() < size)
      out += static_cast<char>(rng.between(35, 126));
    return out;
  };
  const auto set = noise(255);
  ASSERT_TRUE(database->execute(set, items::bind_request{shard_count, origin}));
  const auto reply = database->execute(
    set, apply_of({{0, {items::item_kind::row, noise(4'096), noise(1'790)}, "v"},
                   {0, {items::item_kind::reply, noise(4'096), noise(4'096)}, "v", {}, 1}}));
  ASSERT_TRUE(reply) << to_string(reply.error());
  EXPECT_TRUE(reply->is_applied && reply->refusals.empty());
}

TEST_F(real_items, have_no_position_without_the_table_or_its_primary_key) {
  const items::read_request positions{{0, 1, 2}};
  EXPECT_TRUE(run(positions).positions.empty());
  EXPECT_EQ(sql("SELECT to_regclass('quorate_items')::text"), "");
  attach();
  EXPECT_EQ(run(items::bind_request{shard_count, {}}).positions.at(2), origin);
  sql("ALTER TABLE quorate_items DROP CONSTRAINT quorate_items_pkey");
  EXPECT_TRUE(run(positions).positions.empty());
  EXPECT_FALSE(database->execute("set", apply_of({state("k", "1")})));
}

TEST_F(real_items, apply_a_record_once_if_processes_compete_under_a_serializable_default) {
  attach();
  const auto strict = open(url + "%20-cdefault_transaction_isolation%3Dserializable").value();
  for (int round = 0; round < 20; ++round) {
    const auto request = apply_of({state("k", std::to_string(round))});
    const auto apply = [&] { return strict->execute("set", request).value().is_applied; };
    auto other = std::async(std::launch::async, apply);
    EXPECT_NE(apply(), other.get());
  }
  EXPECT_EQ(sql("SELECT state::text FROM quorate_entities WHERE key = 'k'"), "19");
}

TEST_F(real_items, lose_only_the_json_that_a_constraint_refuses) {
  attach();
  sql("ALTER TABLE quorate_items ADD CHECK (value::int > 0)");
  const auto reply = run(apply_of({state("a", "1"), state("b", "-2"), state("c", "4")}));
  EXPECT_TRUE(reply.is_applied);
  EXPECT_THAT(reply.refusals, testing::ElementsAre(testing::Pair("b", HasSubstr("constraint"))));
  EXPECT_EQ(sql("SELECT count(*) || ' ' || sum(state::int) FROM quorate_entities"), "3 5");
  sql("ALTER TABLE quorate_items ADD CHECK (key <> 'never')");
  const auto before = end;
  EXPECT_FALSE(database->execute("set", apply_of({state("a", "9"), state("never", "1")})));
  EXPECT_EQ(run(items::read_request{{0}}).positions.at(0).reached, before);
}

TEST_F(real_items, list_due_reminders_in_pages_and_cap_their_time) {
  attach();
  const auto reminders = [](std::string key, std::uint64_t due_ms, std::uint64_t delay_ms) {
    return items::item_write{
      0, {items::item_kind::reminders, std::move(key)}, "v", {}, due_ms, delay_ms};
  };
  const std::string long_key(4'000, 'l');
  constexpr std::uint64_t year_2500_ms = 16'725'000'000'000;
  run(apply_of({reminders("b", 5, 9), reminders("a", 5, 9), reminders(long_key, 0, items::no_time),
                reminders("rows", items::no_time, items::no_time),
                reminders("wrong clock", 2 * year_2500_ms, 1'000),
                reminders("distant", 2 * year_2500_ms, items::no_time)}));
  std::vector<std::string> listed;
  for (items::due_query query{year_2500_ms, 1};;) {
    const auto page = run(items::read_request{.due = {{0, query}}}).due.at(0);
    if (page.entities.empty())
      break;
    listed.push_back(page.entities.at(0).key);
    query.cursor = page.cursor;
  }
  EXPECT_THAT(listed, testing::ElementsAre(long_key, "a", "b", "wrong clock"));
}

TEST_F(real_items, delete_expired_replies_in_portions_and_name_the_slowest_slot) {
  attach();
  for (const std::uint64_t due_ms : {std::uint64_t{1}, std::uint64_t{2}, items::no_time})
    run(apply_of(
      {{0, {items::item_kind::reply, "k", std::to_string(due_ms)}, "v", {}, due_ms, 3'600'000}}));
  const auto count_after = [&](std::uint64_t limit) {
    const auto reply = run(items::check_request{{0}, limit});
    return sql("SELECT count(*)::text FROM quorate_items WHERE kind = 'y'")
           + (reply.has_expired_replies ? "+" : "");
  };
  EXPECT_EQ(count_after(0), "3");
  EXPECT_EQ(count_after(1), "2+");
  EXPECT_EQ(count_after(5), "1");
  EXPECT_FALSE(run(items::check_request{{0}}).replication.slot);
  sql("SELECT pg_create_physical_replication_slot('unused')");
  sql("SELECT pg_create_physical_replication_slot('stalled', true)");
  run(apply_of({state("k", "1")}));
  const auto replication = run(items::check_request{{0}}).replication;
  sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots");
  ASSERT_TRUE(replication.slot);
  EXPECT_EQ(replication.slot->name, "stalled");
  EXPECT_LT(replication.slot->log_position, replication.log_position);
}

} // namespace

} // namespace quorate::postgres
