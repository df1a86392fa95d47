// `quorate::postgres` against the real server of $POSTGRES_URL. Each test has its own schema.
#include "quorate/postgres.hpp"

#include "runtime/base/random.hpp"
#include "runtime/client/durable/database/memory_tables.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <sstream>

#include "postgres/connection.hpp"

namespace quorate::postgres {

namespace {

using namespace durable;
using testing::HasSubstr;
using testing::Not;

constexpr fingerprint first_cluster{0xfedcba9876543210, 1};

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
  if (const auto& x = reply.binding)
    out << to_string(x->cluster) << ' ' << x->generation << ' ' << x->id << ' '
        << to_string(x->former_cluster) << ' ' << x->former_revision << ' ' << x->pruned_revision;
  return out.str();
}

class real_postgres : public testing::Test {
protected:
  real_postgres() {
    sql("CREATE SCHEMA " + schema);
  }

  /// Returns the first column of the first row, which must be text.
  std::string sql(const std::string& text) const {
    const auto rows = connection::open(url).value().run({{text}}, std::chrono::seconds{60});
    EXPECT_TRUE(rows) << to_string(rows.error());
    return rows && rows->size() > 0 ? std::string{rows->bytes_at(0, 0)} : "";
  }
  database_reply execute(const database_request& request, const std::string& set = "set") const {
    auto reply = database->execute(set, request);
    for (int attempt = 0; !reply && attempt < 5; ++attempt) // A busy machine may cause a timeout.
      reply = database->execute(set, request);
    return std::move(reply).value();
  }
  static export_request export_of(std::vector<state_row> rows) {
    export_request out{first_cluster, 7, 1, 1};
    for (const auto& row : rows)
      out.partitions.insert(partition_of(row.key));
    out.rows = std::move(rows);
    out.retention_ms = 3'600'000;
    return out;
  }
  void bind(const std::string& set = "set") const {
    ASSERT_TRUE(execute(bind_request{{}, {first_cluster, 0, 7}}, set).binding);
  }
  /// Returns the rows of all pages.
  database_reply list(const std::function<database_reply(const load_request&)>& read) const {
    database_reply out;
    for (std::string cursor;;) {
      const auto page = read({first_cluster, {}, {}, cursor});
      out.rows.insert(out.rows.end(), page.rows.begin(), page.rows.end());
      if (cursor = page.cursor; cursor.empty())
        return out;
    }
  }

  const std::string schema = testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string url = std::getenv("POSTGRES_URL")
                          + ("?connect_timeout=60&options=-csearch_path%3D" + schema);
  const std::shared_ptr<entity_database> database = open(url).value();
};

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
    const auto cluster = rng_.chance(90) ? cluster_ : fingerprint{2, 2};
    if (roll < 20)
      return load_request{cluster, marks(), {keys_[rng_.below(6)], "absent"}};
    if (roll < 25)
      return binding_query{marks()};
    if (roll < 28)
      return bind_request{{}, {cluster_, 1, 7}};
    if (roll < 34) {
      bind_request out{cluster,
                       {{rng_.next(), rng_.next()}, 1, 7, cluster, revision{rng_.below(50)}}};
      out.rollback = revision{rng_.below(100)};
      if (cluster == cluster_) {
        out.assumed = marks();
        cluster_ = out.binding.cluster;
      }
      return out;
    }
    export_request out{
      cluster, rng_.chance(95) ? 7U : 8U, session(), rng_.between(1, 9), {0, 1, 2}};
    out.required = rng_.chance(50) ? marks() : export_marks{};
    out.retention_ms = rng_.chance(5) ? 0 : 3'600'000;
    for (const auto& key : keys_)
      if (const auto written = rng_.between(5, 100); rng_.chance(40))
        out.rows.push_back({key, written % 7 == 0 ? "" : "s" + std::to_string(written),
                            revision{written}, revision{written / 5 * 5}});
    return out;
  }

private:
  std::uint64_t session() {
    return rng_.below(3) * (UINT64_MAX / 2);
  }
  export_marks marks() {
    export_marks out;
    for (auto left = rng_.below(3); left > 0; --left)
      out[{static_cast<std::uint32_t>(rng_.below(3)), session()}] = rng_.between(1, 9);
    return out;
  }

  base::random rng_;
  std::vector<std::string> keys_;
  fingerprint cluster_ = first_cluster;
};

TEST_F(real_postgres, replies_like_the_tables_of_the_simulators) {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    const auto set = std::to_string(seed);
    request_source source{seed};
    memory_tables model;
    database_request request = bind_request{{}, {first_cluster, 1, 7}};
    for (std::uint64_t step = 0; step < 100; ++step, request = source.next()) {
      ASSERT_EQ(describe(execute(request, set)), describe(model.execute(request, step)))
        << "seed " << seed << ", step " << step << ", request " << request.index();
      ASSERT_EQ(describe(list([&](const auto& x) { return execute(x, set); })),
                describe(list([&](const auto& x) { return model.execute(x, step); })))
        << "seed " << seed << ", step " << step << ", request " << request.index();
    }
  }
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
  load_request all{first_cluster};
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
  erasure.retention_ms = 0;
  execute(erasure);
  EXPECT_EQ(sql(count_secrets), "0");
  EXPECT_EQ(execute(binding_query{}).binding->pruned_revision, revision{9});
}

TEST_F(real_postgres, names_a_row_that_an_index_refuses_as_invalid) {
  bind();
  sql("CREATE INDEX ON quorate_states (((state->>'n')::int))");
  auto request = export_of({{"k", "s", revision{2}, revision{2}, "t/1", R"({"n":"many"})"}});
  EXPECT_EQ(database->execute("set", request).error().code, errc::invalid_argument);
  request.rows[0].json.clear();
  EXPECT_EQ(execute(request).accepted.size(), 1U);
  request.rows[0].json = R"({"n":1})";
  execute(request);
  EXPECT_EQ(sql("SELECT state->>'n' FROM quorate_entities WHERE id = 'k'"), "1");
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
  execute(bind_request{first_cluster, {{2, 2}, 0, 7}, revision{5}});
  EXPECT_EQ(describe(execute(load_request{{}, {}, {"k"}})), "k=old@2 ");
}

TEST_F(real_postgres, leaves_a_foreign_database_alone) {
  EXPECT_TRUE(execute(export_of({{"k", "s", revision{2}}})).accepted.empty());
  EXPECT_EQ(describe(execute(load_request{first_cluster, {{{0, 1}, 1}}, {"k"}})), "");
  EXPECT_EQ(sql("SELECT to_regclass('quorate_states')::text"), "");
}

TEST_F(real_postgres, refuses_tables_of_another_format) {
  bind();
  sql("UPDATE quorate_format SET version = 2");
  EXPECT_THAT(open(url).value()->execute("set", binding_query{}).error().message,
              HasSubstr("format 2"));
}

TEST_F(real_postgres, commits_synchronously_whatever_the_session_says) {
  const auto lax = open(url + "%20-csynchronous_commit%3Doff").value();
  bind();
  sql(
    "ALTER TABLE quorate_states ADD commit_mode text DEFAULT current_setting('synchronous_commit')");
  ASSERT_TRUE(lax->execute("set", export_of({{"k", "s", revision{2}}})));
  EXPECT_EQ(sql("SELECT commit_mode FROM quorate_states"), "on");
}

TEST_F(real_postgres, replaces_a_connection_that_the_server_has_closed) {
  bind();
  sql("SELECT count(pg_terminate_backend(pid, 10000))::text FROM pg_stat_activity "
      "WHERE application_name = 'quorate' AND pid <> pg_backend_pid()");
  EXPECT_TRUE(database->execute("set", binding_query{}));
}

TEST_F(real_postgres, tries_the_next_host_after_a_silent_host) {
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(listener, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(::listen(listener, 1), 0);
  ASSERT_EQ(::getsockname(listener, reinterpret_cast<sockaddr*>(&address), &size), 0);
  std::string both = std::getenv("POSTGRES_URL"); // It has the default timeout.
  both.insert(both.find('@') + 1, "127.0.0.1:" + std::to_string(ntohs(address.sin_port)) + ',');
  EXPECT_TRUE(open(both).value()->execute("set", binding_query{}));
  ::close(listener);
}

TEST_F(real_postgres, quotes_no_password) {
  const auto server = url.substr(url.find('@'));
  for (const auto& wrong :
       {"postgresql://app:hunter2" + server, "postgre://app:hunter2" + server,
        "postgresql://app:hunter2%zz" + server, "postgresql://app:a@hunter2" + server,
        "postgresql://app:hunter2/a" + server, "postgresql://app:1/hunter2" + server,
        "postgresql://app:hunter2/a?b" + server, std::string{"password=a hunter2"},
        std::string{"hunter2"}}) {
    const auto opened = open(wrong);
    const auto reply = opened ? (*opened)->execute("set", binding_query{}) : opened.error();
    ASSERT_FALSE(reply) << wrong;
    EXPECT_THAT(reply.error().message, Not(HasSubstr("hunter2")));
  }
}

} // namespace

} // namespace quorate::postgres
