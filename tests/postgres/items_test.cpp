// The statements of a set in SQL, on a real server.
#include "quorate/internal/postgres.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/sql/memory_items.hpp"
#include "tests/postgres/real_postgres.hpp"

#include <future>
#include <sstream>

namespace quorate::postgres {

namespace {

using real_items = real_postgres;

/// Omits the cursors, and `has_more` after a last page, which may differ.
std::string describe_reply(const items::item_reply& reply) {
  std::ostringstream out;
  out << reply.applied.size();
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
      for (auto& [shard, move] : out.moves) // Each server of a distributed database must refuse.
        ++move.from.checksum;
    if (rng_.chance(2))
      out.clears = items::clearing::items;
    out.cluster.low += rng_.chance(5) ? 1 : 0;
    return out;
  }

  const items::memory_items& model_;
  const std::uint32_t shard_count_;
  base::random rng_{145};
};

/// Lists in pages of two items. The order, and the other entities with a long key, may differ.
template <class Execute>
std::multiset<std::string> list_all(const Execute& execute, items::list_query query) {
  std::multiset<std::string> out;
  for (query.limit = 2;;) {
    const auto page = execute(items::item_request{items::read_request{
                                .shards = {query.shard.value_or(0)}, .listing = query}})
                        .listing;
    for (const auto& item : page.items)
      if (query.after = item.key; item.key.entity.starts_with(query.entity))
        out.insert(item.key.entity + '/' + item.key.name + '='
                   + std::string{item.value.view().substr(0, 20)});
    if (!page.has_more)
      return out;
  }
}

TEST_F(real_items, behave_like_the_items_of_the_simulator) {
  items::memory_items model;
  model.execute(binding, 0);
  attach();
  item_request_source source{model, shard_count};
  for (int step = 0; step < 400; ++step) {
    const auto request = source.next();
    ASSERT_EQ(describe_reply(run(request)), describe_reply(model.execute(request, 0))) << step;
  }
  EXPECT_GT(model.items.size(), 20U);
  const items::summary_request summary{true};
  EXPECT_EQ(run(summary).summary.totals, model.execute(summary, 0).summary.totals);
  for (const auto& [key, item] : model.items)
    for (const auto& query : {items::list_query{key.kind, key.entity, item.shard},
                              {key.kind, key.entity.substr(0, 1)},
                              {key.kind, key.entity},
                              {key.kind}})
      EXPECT_EQ(list_all([&](const auto& x) { return run(x); }, query),
                list_all([&](const auto& x) { return model.execute(x, 0); }, query));
}

TEST_F(real_items, change_their_cluster_and_leave_no_trace_after_a_detachment) {
  attach();
  run(apply_of({state("k", "1")}));
  EXPECT_EQ(run(items::summary_request{}).summary.idle_ms, items::no_time);
  run(items::check_request{{0, 1}, 0, true});
  EXPECT_LT(run(items::summary_request{}).summary.idle_ms, 600'000U);
  EXPECT_THAT(database->list_sets().value(), testing::ElementsAre("set"));
  items::apply_request request{{7, 8},
                               {{0, {end, end}},
                                {1, {origin.reached, origin.reached}},
                                {2, {origin.reached, origin.reached}}}};
  EXPECT_TRUE(run(request).applied.empty());
  request.former_cluster = origin.cluster;
  EXPECT_EQ(run(request).applied.size(), shard_count);
  EXPECT_TRUE(run(items::summary_request{}).summary.has_items);
  request.former_cluster.reset();
  request.clears = items::clearing::items_and_positions;
  EXPECT_EQ(run(request).applied.size(), shard_count);
  EXPECT_EQ(sql("SELECT count(*)::text FROM quorate_items"), "0");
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
  ASSERT_TRUE(database->execute(set, binding));
  const auto reply = database->execute(
    set, apply_of({{0, {items::item_kind::row, noise(4'096), noise(1'790)}, "v"},
                   {0, {items::item_kind::reply, noise(4'096), noise(4'096)}, "v", {}, 1}}));
  ASSERT_TRUE(reply) << to_string(reply.error());
  EXPECT_TRUE(!reply->applied.empty() && reply->refusals.empty());
}

TEST_F(real_items, have_no_position_without_the_table_or_its_primary_key) {
  EXPECT_TRUE(run(positions).positions.empty());
  EXPECT_EQ(sql("SELECT to_regclass('quorate_items')::text"), "");
  attach();
  run(items::bind_request{{2}, {{1 << 20, 1}, {}}});
  EXPECT_EQ(run(positions).positions.at(2), origin);
  sql("ALTER TABLE quorate_items DROP CONSTRAINT quorate_items_pkey");
  EXPECT_TRUE(run(positions).positions.empty());
  EXPECT_NE(failure_of(*database, apply_of({state("k", "1")})), "");
}

TEST_F(real_items, apply_a_record_once_if_processes_compete_under_a_serializable_default) {
  attach();
  const auto strict = open(url + "%20-cdefault_transaction_isolation%3Dserializable").value();
  for (int round = 0; round < 20; ++round) {
    const auto request = apply_of({state("k", std::to_string(round))});
    const auto apply = [&] { return strict->execute("set", request).value().applied.size(); };
    auto other = std::async(std::launch::async, apply);
    EXPECT_NE(apply(), other.get());
  }
  EXPECT_EQ(sql("SELECT state::text FROM quorate_entities WHERE key = 'k'"), "19");
}

TEST_F(real_items, lose_only_the_json_that_a_constraint_refuses) {
  attach();
  sql("ALTER TABLE quorate_items ADD CHECK (value::int > 0)");
  const auto reply = run(apply_of({state("a", "1"), state("b", "-2"), state("c", "4")}));
  EXPECT_FALSE(reply.applied.empty());
  EXPECT_THAT(reply.refusals, testing::ElementsAre(testing::Pair("b", HasSubstr("constraint"))));
  EXPECT_EQ(sql("SELECT count(*) || ' ' || sum(state::int) FROM quorate_entities"), "3 5");
  sql("ALTER TABLE quorate_items ADD CHECK (key <> 'never')");
  const auto before = end;
  EXPECT_NE(failure_of(*database, apply_of({state("a", "9"), state("never", "1")})), "");
  EXPECT_EQ(run(items::read_request{{0}}).positions.at(0).reached, before);
}

TEST_F(real_items, need_few_privileges_once_the_script_has_run) {
  sql(
    "DO $$ BEGIN CREATE ROLE host LOGIN PASSWORD 'x'; EXCEPTION WHEN duplicate_object THEN END $$");
  sql("GRANT USAGE ON SCHEMA " + schema + " TO host");
  const auto limited = open(url + "&user=host&password=x").value();
  const auto missing_privilege = [&] {
    return limited->execute("set", items::summary_request{}).value().summary.missing_privilege;
  };
  EXPECT_EQ(missing_privilege(), "CREATE on the schema");
  EXPECT_EQ(
    std::system(
      ("psql -Xq -v ON_ERROR_STOP=1 '" + url + "' <<'END'\n" + ddl() + ddl() + "END").c_str()),
    0);
  sql("GRANT SELECT, INSERT ON quorate_items TO host");
  EXPECT_EQ(missing_privilege(), "UPDATE, DELETE on quorate_items");
  sql("GRANT UPDATE, DELETE ON quorate_items TO host");
  EXPECT_EQ(missing_privilege(), "");
  for (const items::item_request& request :
       {items::item_request{binding}, items::item_request{apply_of({state("k", "1")})},
        items::item_request{items::check_request{{0}, 1, true}},
        items::item_request{items::summary_request{true}}})
    EXPECT_EQ(failure_of(*limited, request), "");
  sql("ALTER TABLE quorate_items ENABLE ROW LEVEL SECURITY");
  EXPECT_NE(failure_of(*limited, apply_of({state("k", "2")})), "");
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
  EXPECT_FALSE(run(items::check_request{{0}}).replication.at(0).slot);
  sql("SELECT pg_create_physical_replication_slot('unused')");
  sql("SELECT pg_create_physical_replication_slot('stalled', true)");
  run(apply_of({state("k", "1")}));
  const auto replication = run(items::check_request{{0}}).replication.at(0);
  sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots");
  ASSERT_TRUE(replication.slot);
  EXPECT_EQ(replication.slot->name, "stalled");
  EXPECT_LT(replication.slot->log_position, replication.log_position);
}

} // namespace

} // namespace quorate::postgres
