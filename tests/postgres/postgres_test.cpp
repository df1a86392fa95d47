// The requests of `quorate::postgres`.
#include "platform/postgres/statements.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/database/memory_tables.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "tests/postgres/real_postgres.hpp"

#include <algorithm>
#include <sstream>

namespace quorate::postgres {

namespace {

/// Omits the checksums, which depend on the implementation.
std::string describe(database_reply reply) {
  std::ostringstream out;
  std::sort(reply.rows.begin(), reply.rows.end(),
            [](const auto& a, const auto& b) { return a.key < b.key; });
  for (const auto& row : reply.rows)
    out << row.key << '=' << row.state.view() << '@' << row.modified << ' ';
  for (const auto& [id, sequence] : reply.marks)
    out << "mark " << id.first << '/' << id.second << '=' << sequence << ' ';
  for (const auto partition : reply.accepted)
    out << "accepted " << partition << ' ';
  for (const auto& [key, version] : reply.versions)
    out << "version " << key << '@' << version.modified << ' ';
  for (const auto& [partition, x] : reply.audits)
    out << "audit " << partition << ':' << x.evicted.count << ',' << x.baseline.count << ','
        << x.baseline.checksum << ',' << x.audited_from.value() << ',' << x.pruned_revision << ' ';
  if (reply.states != 0)
    out << reply.states << " states, " << reply.states_without_json << " without JSON, "
        << reply.states_with_header << " with a header, " << reply.states_with_rows
        << " with rows ";
  for (const auto& each : reply.reminders)
    out << "reminder " << each.key << '@' << each.due_ms << ' ';
  if (const auto& x = reply.binding)
    out << to_string(x->owner.cluster) << ' ' << x->owner.generation << ' ' << x->id << ' '
        << to_string(x->former_cluster) << ' ' << x->former_revision << ' ' << x->pruned_revision
        << ' ' << x->newest_revision << ' ' << reply.has_rows;
  return out.str();
}

/// Returns the rows of all pages.
database_reply list(const std::function<database_reply(const load_request&)>& read) {
  database_reply out;
  for (std::string cursor;;) {
    const auto page = read({first_owner, {}, {}, cursor});
    out.rows.insert(out.rows.end(), page.rows.begin(), page.rows.end());
    if (cursor = page.cursor; cursor.empty())
      return out;
  }
}

/// Draws requests whose rows are those of a real store: the keys of an entity live one after
/// another.
class request_source {
public:
  explicit request_source(std::uint64_t seed) : rng_(seed) {
    for (int name = 0; keys_.size() < 6; ++name)
      if (partition_of(std::to_string(name)) < 3)
        keys_.push_back(std::to_string(name));
  }

  database_request next() {
    const auto roll = rng_.below(100);
    const auto owner = rng_.chance(90)   ? owner_
                       : rng_.chance(50) ? timeline{{2, 2}, owner_.generation}
                                         : timeline{owner_.cluster, 99};
    if (roll < 20)
      return load_request{owner, marks(), {keys_[rng_.below(6)], "absent"}};
    if (roll < 23)
      return binding_query{};
    if (roll < 33)
      return audit_request{
        marks(),
        revision{rng_.below(150)},
        {{keys_[rng_.below(6)], {revision{rng_.below(100)}, revision{rng_.below(50)}}}}};
    if (roll < 35)
      return bind_request{{}, {owner_, 7}};
    if (roll < 43) {
      const timeline successor{{rng_.next(), rng_.next()}, rng_.below(3)};
      owner_ = owner == owner_ ? successor : owner_;
      return bind_request{owner,
                          {successor, 7, owner.cluster, revision{rng_.below(50)}},
                          static_cast<row_change>(rng_.below(3)),
                          revision{rng_.below(100)},
                          marks(),
                          {{1, {rng_.next(), UINT32_MAX}}}};
    }
    if (roll < 53)
      return reminder_query{{0, static_cast<std::uint32_t>(rng_.below(3))}, rng_.below(400), 2};
    export_request out{owner,
                       rng_.chance(95) ? 7U : 8U,
                       session(),
                       rng_.between(1, 9),
                       revision{rng_.below(400)},
                       {0, 1, 2},
                       {0, static_cast<std::uint32_t>(rng_.below(3))}};
    out.required = rng_.chance(50) ? marks() : export_marks{};
    if (rng_.chance(30))
      out.retention_ms = rng_.chance(30) ? 0 : 3'600'000;
    for (const auto& key : keys_)
      if (const auto written = rng_.between(5, 100); rng_.chance(40))
        out.rows.push_back({key, written % 7 == 0 ? "" : value_at(written), revision{written},
                            revision{written / 5 * 5}, "t/1", rng_.chance(70) ? "{}" : ""});
      else
        out.keys_to_verify.push_back(key);
    return out;
  }

private:
  static shared_bytes value_at(std::uint64_t written) {
    const auto state = "s" + std::to_string(written);
    const reminder_list reminders(written % 4 != 0 ? 1 : 0,
                                  reminder_after("r", 0, written / 10 * 40, "m"));
    return written % 3 == 0 ? state : write_row_value(state, {reminders, {written % 5 == 0}});
  }
  std::uint64_t session() {
    return rng_.below(3) * (UINT64_MAX / 2);
  }
  export_marks marks() {
    export_marks out;
    for (auto left = rng_.below(3); left > 0; --left)
      out[{static_cast<std::uint32_t>(rng_.below(3)), session()}] = {rng_.between(1, 9),
                                                                     rng_.chance(70)};
    return out;
  }

  base::random rng_;
  std::vector<std::string> keys_;
  timeline owner_ = first_owner;
};

TEST_F(real_postgres, replies_like_the_tables_of_the_simulators) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const auto set = std::to_string(seed);
    request_source source{seed};
    memory_tables model;
    database_request request = bind_request{{}, {first_owner, 7}};
    for (std::uint64_t step = 0; step < 100; ++step, request = source.next()) {
      ASSERT_EQ(describe(execute(request, set)), describe(model.execute(request, step)))
        << "seed " << seed << ", step " << step << ", request " << request.index();
      ASSERT_EQ(describe(list([&](const auto& x) { return execute(x, set); })),
                describe(list([&](const auto& x) { return model.execute(x, step); })))
        << "seed " << seed << ", step " << step << ", request " << request.index();
    }
  }
}

TEST_F(real_postgres, lists_due_reminders_page_by_page_from_the_index) {
  bind();
  std::vector<state_row> rows;
  std::multiset<std::string> due;
  for (std::uint64_t number = 0; number < 900; ++number) {
    const auto key = std::string(number % 2 * 600, 'k') + std::to_string(number);
    rows.push_back(
      {key, write_row_value("s", {{reminder_after("r", 0, number / 30, "m")}}), revision{2}});
    if (number / 30 <= 1)
      due.insert(key);
  }
  const auto request = export_of(std::move(rows));
  execute(request);
  std::multiset<std::string> listed;
  for (reminder_query query{request.partitions, 1, 7}; listed.empty() || !query.cursor.empty();) {
    const auto page = execute(query);
    ASSERT_FALSE(listed.empty() && page.reminders.empty());
    for (const auto& each : page.reminders)
      listed.insert(each.key);
    query.cursor = page.cursor;
  }
  EXPECT_EQ(listed, due);
  auto plan = statements_of("set", reminder_query{request.partitions, 1, 7}).front();
  plan.sql = "EXPLAIN (FORMAT YAML) " + plan.sql;
  const auto explained = connection::open(url).value().run({plan}).value();
  EXPECT_THAT(
    std::string{explained.front().bytes_at(0, 0)},
    testing::AllOf(HasSubstr("quorate_reminders_by_time"), testing::Not(HasSubstr("Sort"))));
}

TEST_F(real_postgres, stores_any_key_and_state) {
  const std::string set = "it's; DROP TABLE quorate_states; --\\";
  bind(set);
  base::random rng{1};
  std::string noise(4'095, ' '); // The server would compress a repetitive key.
  std::generate(noise.begin(), noise.end(), [&] { return static_cast<char>(rng.next()); });
  std::vector<state_row> rows;
  for (const auto& key : {noise + 'a', noise + 'b', noise.substr(0, 512), std::string(1, '\0'),
                          std::string{"\xff'\"{,}\\"}, std::string{"NULL"}, std::string{"é"}})
    rows.push_back({key, std::string(1 << 20, '\0') + key, revision{5}, revision{5}, "t/1", "{}"});
  execute(export_of(rows), set);
  load_request all{first_owner};
  for (const auto& row : rows)
    all.keys.push_back(row.key);
  EXPECT_TRUE(describe(execute(all, set)) == describe({rows}));
  EXPECT_TRUE(describe(list([&](const auto& x) { return execute(x, set); })) == describe({rows}));
  EXPECT_EQ(sql("SELECT string_agg(key, ' ' ORDER BY id) FROM quorate_entities"), "NULL é");
}

TEST_F(real_postgres, keeps_no_data_of_an_erased_entity_after_the_retention) {
  bind();
  execute(export_of({{"ada", "secret", revision{2}, revision{2}, "t/1", R"({"name":"secret"})"}}));
  auto erasure = export_of({{"ada", {}, revision{9}, revision{9}}});
  execute(erasure);
  const auto* count_secrets =
    "SELECT ((SELECT count(*) FROM quorate_states WHERE bytes IS NOT NULL OR state IS NOT NULL)"
    "+ (SELECT count(*) FROM quorate_superseded))::text";
  EXPECT_EQ(sql("SELECT count(*)::text FROM quorate_entities"), "0");
  EXPECT_EQ(sql(count_secrets), "1");
  auto late = export_of({{"ada", "secret", revision{2}, revision{2}}});
  late.read_at = revision{8};
  late.retention_ms = 0;
  execute(late);
  EXPECT_TRUE(execute(late).accepted.empty());
  EXPECT_EQ(sql("SELECT count(key)::text FROM quorate_states"), "0");
  EXPECT_EQ(sql(count_secrets), "0");
  EXPECT_EQ(execute(binding_query{}).binding->pruned_revision, revision{9});
}

TEST_F(real_postgres, sums_up_the_checksums_of_current_superseded_and_pruned_rows) {
  bind();
  row_digest evicted;
  for (std::uint64_t written = 2; written < 9; ++written) {
    auto request = export_of({{"k", "s", revision{written}, revision{written}}});
    if (written % 3 == 0)
      request.retention_ms = 0;
    evicted = evicted + row_digest{1, execute(request).versions.at("k").checksum};
  }
  const auto passes = [&] {
    return execute(audit_request{{}, revision{9}}).audits[partition_of("k")].evicted == evicted;
  };
  EXPECT_TRUE(passes());
  sql("UPDATE quorate_states SET bytes = 't' WHERE key = 'k'");
  EXPECT_FALSE(passes());
}

TEST_F(real_postgres, deletes_only_the_witnesses_that_no_store_has_required_lately) {
  bind();
  auto request = export_of({{"k", "s", revision{2}}});
  for (request.session = 1; request.session <= 3; ++request.session)
    execute(request);
  sql("UPDATE quorate_exports SET used_at = now() - interval '2 days'");
  request.marked.clear();
  request.required[{partition_of("k"), 1}] = {1};
  execute(request);
  EXPECT_EQ(sql("SELECT count(*)::text FROM quorate_states WHERE revision = 0"), "1");
  EXPECT_TRUE(proves("k"));
}

TEST_F(real_postgres, uses_a_partitioned_table) {
  bind("template");
  sql("ALTER TABLE quorate_states RENAME TO plain_states");
  sql(
    "CREATE TABLE quorate_states (LIKE plain_states INCLUDING ALL) PARTITION BY HASH (partition)");
  for (const std::string part : {"0", "1"})
    sql("CREATE TABLE part" + part
        + " PARTITION OF quorate_states FOR VALUES WITH (MODULUS 2, REMAINDER " + part + ')');
  bind();
  execute(export_of({{"k", "old", revision{2}, revision{2}}}));
  execute(export_of({{"k", "new", revision{9}, revision{9}}}));
  execute(bind_request{first_owner, {{{2, 2}}, 7}, row_change::roll_back, revision{5}});
  EXPECT_EQ(describe(execute(load_request{{}, {}, {"k"}})), "k=old@2 ");
}

TEST_F(real_postgres, leaves_a_foreign_database_alone) {
  EXPECT_TRUE(execute(export_of({{"k", "s", revision{2}}})).accepted.empty());
  EXPECT_EQ(describe(execute(load_request{first_owner, {{{0, 1}, {1}}}, {"k"}})), "");
  EXPECT_EQ(sql("SELECT to_regclass('quorate_states')::text"), "");
}

TEST_F(real_postgres, refuses_tables_of_another_format) {
  bind();
  sql("UPDATE quorate_format SET version = 3");
  EXPECT_THAT(open(url).value()->execute("set", binding_query{}).error().message,
              HasSubstr("format 3"));
}

} // namespace

} // namespace quorate::postgres
