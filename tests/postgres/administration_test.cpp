// `quorate::postgres` while an administrator works on its tables.
#include "quorate/internal/postgres.hpp"
#include "platform/postgres/statements.hpp"
#include "tests/postgres/real_postgres.hpp"

#include <iostream>
#include <regex>

namespace quorate::postgres {

namespace {

state_row row_with_json(const std::string& key, std::uint64_t written, const std::string& json) {
  return {key, "s", revision{written}, revision{written}, "t/1", json};
}

TEST_F(real_postgres, proves_nothing_with_an_incomplete_table) {
  bind();
  execute(export_of({{"k", "s", revision{2}}}));
  sql("ALTER TABLE quorate_states DROP CONSTRAINT quorate_states_pkey");
  EXPECT_FALSE(proves("k"));
  sql("ALTER TABLE quorate_states ADD PRIMARY KEY (entity_set, id, partition)");
  EXPECT_TRUE(proves("k"));
  sql("TRUNCATE quorate_states");
  EXPECT_FALSE(proves("k"));
}

TEST_F(real_postgres, refuses_only_a_detached_table_partition) {
  bind("template");
  const auto bound = "FOR VALUES IN (" + std::to_string(partition_of("k")) + ')';
  sql("ALTER TABLE quorate_states RENAME TO plain");
  sql("CREATE TABLE quorate_states (LIKE plain INCLUDING ALL) PARTITION BY LIST (partition)");
  sql("CREATE TABLE part PARTITION OF quorate_states " + bound);
  sql("CREATE TABLE other PARTITION OF quorate_states FOR VALUES IN ("
      + std::to_string(partition_of("other")) + ')');
  bind();
  const auto request = export_of({{"k", "s", revision{2}}, {"other", "s", revision{2}}});
  execute(request);
  sql("ALTER TABLE quorate_states DETACH PARTITION part");
  EXPECT_EQ(execute(request).marks.size(), 1U);
  EXPECT_FALSE(proves("k"));
  EXPECT_TRUE(proves("other"));
  sql("ALTER TABLE quorate_states ATTACH PARTITION part " + bound);
  EXPECT_TRUE(proves("k"));
}

TEST_F(real_postgres, needs_few_privileges_and_fails_under_row_security) {
  sql("DO $$ BEGIN " + ddl() + ddl() + " END $$");
  sql("CREATE ROLE host");
  sql("GRANT USAGE ON SCHEMA " + schema + " TO host");
  sql("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA " + schema + " TO host");
  const auto host = open(url + "%20-crole%3Dhost").value();
  const load_request load{first_owner, {}, {"k"}};
  EXPECT_EQ(failure_of(*host, bind_request{{}, {first_owner, 7}}), "");
  EXPECT_EQ(failure_of(*host, export_of({{"k", "s", revision{2}}})), "");
  EXPECT_EQ(failure_of(*host, audit_request{}), "");
  EXPECT_EQ(failure_of(*host, load), "");
  sql("ALTER TABLE quorate_states ENABLE ROW LEVEL SECURITY");
  sql("CREATE POLICY hide ON quorate_states USING (bytes IS NULL)");
  EXPECT_THAT(failure_of(*host, load), HasSubstr("row-level security"));
}

TEST_F(real_postgres, builds_the_index_of_reminders_on_request_if_the_role_owns_the_table) {
  EXPECT_TRUE(execute(index_request{}).has_reminder_index); // The binding will create it.
  bind();
  sql("DROP INDEX quorate_reminders_by_time");
  sql("CREATE ROLE tenant");
  sql("GRANT USAGE ON SCHEMA " + schema + " TO tenant");
  sql("GRANT SELECT ON ALL TABLES IN SCHEMA " + schema + " TO tenant");
  const auto tenant = open(url + "%20-crole%3Dtenant").value();
  EXPECT_FALSE(tenant->execute("set", index_request{}).value().has_reminder_index);
  EXPECT_TRUE(execute(index_request{}).has_reminder_index);
  sql(
    "UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'quorate_reminders_by_time'::regclass");
  EXPECT_FALSE(tenant->execute("set", index_request{}).value().has_reminder_index);
  EXPECT_TRUE(execute(index_request{}).has_reminder_index);
}

TEST_F(real_postgres, runs_no_script_that_queues_loads_behind_a_dump) {
  bind();
  auto dump = connection::open(url).value();
  ASSERT_TRUE(dump.run({{"BEGIN"}, {"LOCK quorate_partitions IN ACCESS SHARE MODE"}}));
  const auto script = connection::open(url).value().run({{"DO $$ BEGIN " + ddl() + " END $$"}});
  EXPECT_THAT(script.error().message, HasSubstr("lock timeout"));
}

TEST_F(real_postgres, migrates_format_1_without_rewriting_rows) {
  bind();
  execute(export_of({{"k", "s", revision{2}}}));
  sql("DROP INDEX quorate_tombstones_by_age");
  for (const std::string column :
       {"newest_revision", "pruned_count", "pruned_checksum", "baseline_count", "baseline_checksum",
        "audited_from", "counted_at"})
    sql("ALTER TABLE quorate_partitions DROP " + column);
  const auto* row_version_sql =
    "SELECT xmin::text || pg_relation_filenode(tableoid) FROM quorate_states WHERE key = 'k'";
  const auto before = sql(row_version_sql);
  const auto upgraded = open(url).value();
  EXPECT_EQ(failure_of(*upgraded, binding_query{}), "");
  EXPECT_EQ(failure_of(*upgraded, load_request{first_owner, {{{0, 1}, {1, false}}}, {"k"}}), "");
  EXPECT_EQ(failure_of(*upgraded, export_of({{"new", "s", revision{3}}})), "");
  EXPECT_FALSE(execute(audit_request{}).audits[partition_of("new")].audited_from);
  EXPECT_EQ(sql(row_version_sql), before);
  EXPECT_NE(sql("SELECT to_regclass('quorate_tombstones_by_age')::text"), "");
}

TEST_F(real_postgres, stores_all_rows_but_the_refused_rows) {
  bind();
  sql("CREATE INDEX ON quorate_states (((state->>'n')::int))");
  sql("ALTER TABLE quorate_states ADD CHECK (key IS NULL OR key <> 'erased')");
  sql("ALTER TABLE quorate_states ADD backend integer DEFAULT pg_backend_pid()");
  std::vector<state_row> rows{{"erased", {}, revision{2}}};
  for (int key = 0; key < 100; ++key)
    rows.push_back(row_with_json(std::to_string(key), 2, key == 37 ? R"({"n":"many"})" : "{}"));
  execute(export_of({rows.back()}));
  const auto reply = execute(export_of(rows));
  EXPECT_EQ(reply.versions.size(), 100U);
  ASSERT_EQ(reply.refusals.size(), 2U);
  EXPECT_FALSE(reply.refusals.at("erased").is_stored);
  EXPECT_TRUE(reply.refusals.at("37").is_stored);
  EXPECT_EQ(sql("SELECT count(*) || ' ' || count(state) FROM quorate_entities"), "100 99");
  execute(export_of({row_with_json("37", 2, R"({"n":1})"), row_with_json("later", 2, "{}")}));
  EXPECT_EQ(sql("SELECT state->>'n' FROM quorate_entities WHERE id = '37'"), "1");
  EXPECT_EQ(sql("SELECT count(DISTINCT backend)::text FROM quorate_states"), "1");
}

TEST_F(real_postgres, never_repeats_an_export_with_refusals) {
  bind();
  sql("CREATE SEQUENCE attempts");
  sql(R"(CREATE FUNCTION refuse_then_disconnect() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
           CASE nextval('attempts')
             WHEN 1 THEN RAISE check_violation;
             WHEN 2 THEN PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(5);
             ELSE NULL;
           END CASE;
           RETURN NEW;
         END $$)");
  const auto host = open(url).value();
  EXPECT_EQ(failure_of(*host, export_of({{"first", "s", revision{2}}})), "");
  sql("CREATE TRIGGER faulty BEFORE INSERT ON quorate_states FOR EACH ROW "
      "EXECUTE FUNCTION refuse_then_disconnect()");
  EXPECT_NE(failure_of(*host, export_of({{"k", "s", revision{3}}})), "");
  EXPECT_EQ(sql("SELECT last_value::text FROM attempts"), "2");
}

TEST_F(real_postgres, updates_the_view_although_a_constraint_refuses_witnesses) {
  bind();
  sql("ALTER TABLE quorate_states ADD n text NOT NULL GENERATED ALWAYS AS (state->>'n') STORED");
  const auto reply = execute(export_of({row_with_json("k", 2, R"({"n":1})")}));
  EXPECT_TRUE(reply.marks.empty());
  EXPECT_THAT(reply.refusals.at("").message, HasSubstr("not-null"));
  EXPECT_EQ(sql("SELECT key FROM quorate_entities"), "k");
}

TEST_F(real_postgres, rolls_back_rows_that_a_later_unique_index_refuses) {
  bind();
  execute(export_of({row_with_json("a", 2, "1"), row_with_json("b", 2, "1")}));
  execute(export_of({row_with_json("b", 9, "2")}));
  sql("CREATE UNIQUE INDEX ON quorate_states (state)");
  execute(bind_request{first_owner, {{{2, 2}}, 7}, row_change::roll_back, revision{5}});
  EXPECT_EQ(sql("SELECT count(*) || ' ' || count(state) FROM quorate_entities"), "2 1");
}

TEST_F(real_postgres, continues_from_an_older_copy_of_the_states_table) {
  const auto partition = partition_of("k");
  const auto evicted_rows = [&] {
    return execute(audit_request{{}, revision{15}}).audits[partition].evicted;
  };
  bind();
  execute(export_of({row_with_json("k", 2, "1")}));
  sql("CREATE TABLE dump AS TABLE quorate_states");
  execute(export_of({row_with_json("k", 9, "2")}));
  restore_states_from("dump");
  const auto accepted = evicted_rows();
  execute(bind_request{
    first_owner, {first_owner, 7}, row_change::none, revision{10}, {}, {{partition, {}}}});
  execute(export_of({row_with_json("k", 20, "3")}));
  EXPECT_TRUE(evicted_rows() == accepted);
  execute(bind_request{first_owner, {{{2, 2}}, 7}, row_change::roll_back, revision{15}});
  EXPECT_EQ(sql("SELECT state::text FROM quorate_entities"), "1");
}

TEST_F(real_postgres, audits_the_rows_that_are_newer_than_their_states) {
  bind();
  execute(export_of({row_with_json("newer", 7, "1"), row_with_json("current", 5, "2"),
                     row_with_json("changed later", 11, "3")}));
  const resident_revisions stored{revision{5}, revision{5}};
  const auto found = execute(audit_request{
    {}, revision{10}, {{"newer", stored}, {"current", stored}, {"changed later", stored}}});
  ASSERT_EQ(found.versions.size(), 1U);
  EXPECT_EQ(found.versions.at("newer").modified, revision{7});
}

TEST_F(real_postgres, binds_no_table_that_was_replaced_after_the_audit) {
  const timeline successor{{2, 2}};
  bind();
  execute(export_of({row_with_json("k", 2, "1")}));
  sql("CREATE TABLE dump AS TABLE quorate_states");
  auto later = export_of({row_with_json("k", 9, "2")});
  ++later.sequence;
  execute(later);
  bind_request rollback{first_owner, {successor, 7}, row_change::roll_back, revision{15}};
  const auto audit = [&] {
    rollback.audited_witnesses = execute(audit_request{{}, revision{15}, {}, successor})
                                   .foreign_witnesses;
  };
  audit();
  restore_states_from("dump");
  EXPECT_TRUE(execute(rollback).binding->owner == first_owner);
  audit();
  const auto bound = execute(rollback);
  EXPECT_TRUE(bound.binding->owner == successor);
  EXPECT_EQ(bound.foreign_witnesses, 0U);
}

TEST_F(real_postgres, rolls_back_to_a_superseded_row_that_the_states_table_lacks) {
  bind();
  execute(export_of({row_with_json("k", 2, "1")}));
  sql("CREATE TABLE dump AS TABLE quorate_states");
  execute(export_of({row_with_json("k", 9, "2")}));
  execute(export_of({row_with_json("k", 20, "3")}));
  restore_states_from("dump");
  execute(bind_request{first_owner, {{{2, 2}}, 7}, row_change::roll_back, revision{15}});
  EXPECT_EQ(sql("SELECT state::text FROM quorate_entities"), "2");
}

TEST_F(real_postgres, finds_the_newest_revision_beside_an_older_partitions_table) {
  bind();
  execute(export_of({row_with_json("k", 9, "1")}));
  sql("UPDATE quorate_partitions SET newest_revision = 2");
  EXPECT_EQ(execute(binding_query{}).binding->newest_revision, revision{9});
  execute(bind_request{first_owner, {{{2, 2}}, 7}, row_change::roll_back, revision{5}});
  EXPECT_EQ(execute(binding_query{}).binding->newest_revision, revision{5});
}

TEST_F(real_postgres, exports_nothing_beside_the_rows_of_another_timeline) {
  bind();
  execute(export_of({row_with_json("k", 2, "1")}));
  sql("UPDATE quorate_partitions SET generation = generation + 1");
  auto request = export_of({row_with_json("k", 9, "2"), row_with_json("other", 9, "2")});
  ++request.owner.generation;
  ++request.session;
  EXPECT_EQ(execute(request).accepted, std::set{partition_of("other")});
}

/// A host exports once a second, so 600 exports stand for ten minutes.
TEST_F(real_postgres, loads_read_few_buffers_despite_an_open_snapshot) {
  bind();
  load_request load{first_owner};
  std::uint64_t sequence = 0;
  const auto export_new_rows = [&](int count) {
    std::vector<state_row> rows;
    for (++sequence; count > 0; --count)
      rows.push_back(
        row_with_json(std::to_string(sequence) + '/' + std::to_string(count), 2, "{}"));
    auto request = export_of(std::move(rows));
    request.sequence = sequence;
    request.retention_ms.reset();
    execute(request);
  };
  const auto count_buffers = [&] {
    auto query = statements_of("set", load).front();
    query.sql.insert(0, "EXPLAIN (ANALYZE, BUFFERS, FORMAT YAML) ");
    const auto results = connection::open(url).value().run({query, query}).value();
    const std::string plan{results.back().bytes_at(0, 0)};
    std::smatch found;
    std::regex_search(plan, found, std::regex{"Shared Hit Blocks: (\\d+)"});
    return std::stoi(found[1]);
  };
  export_new_rows(5'000);
  for (int key = 1; key <= 20; ++key)
    load.marks[{partition_of(load.keys.emplace_back("1/" + std::to_string(key))), 1}] = {1};
  const auto before = count_buffers();
  auto dump = connection::open(url + "%20-cdefault_transaction_isolation%3Dserializable").value();
  ASSERT_TRUE(dump.run({{"BEGIN"}, {"SELECT count(*) FROM quorate_states"}}, work::scan));
  while (sequence <= 600)
    export_new_rows(100);
  const auto after = count_buffers();
  std::cout << "buffers per load: " << before << " before, " << after << " after\n";
  EXPECT_LE(after, 2 * before);
}

} // namespace

} // namespace quorate::postgres
