// The connections of `quorate::postgres`, and their settings.
#include "tests/postgres/real_postgres.hpp"
#include "tests/support/wait_until.hpp"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace quorate::postgres {

namespace {

TEST_F(real_postgres, verifies_the_certificate_of_the_server) {
  if (std::getenv("PGSSLROOTCERT") == nullptr)
    GTEST_SKIP() << "needs server.py --tls";
  EXPECT_EQ(sql("SELECT ssl::text FROM pg_stat_ssl WHERE pid = pg_backend_pid()"), "true");
  EXPECT_THAT(failure_of(*open(url + "&hostaddr=127.0.0.1&host=other").value(), positions),
              HasSubstr("does not match host name"));
  EXPECT_THAT(failure_of(*open(url + "&sslmode=disable").value(), positions),
              HasSubstr("no encryption"));
}

TEST_F(real_postgres, needs_fsync_unless_an_option_waives_it) {
  const auto waiving = url + "%20-cquorate.allow_fsync_off%3Don";
  const auto set_fsync = [](const std::string& value) {
    const auto command = R"(psql -Xq "$POSTGRES_URL" -o /dev/null -c 'ALTER SYSTEM SET fsync = )"
                         + value + "' -c 'SELECT pg_reload_conf()'";
    EXPECT_EQ(std::system(command.c_str()), 0);
  };
  set_fsync("off");
  EXPECT_TRUE(wait_until([&] { return !connection::open(url); }));
  EXPECT_THAT(failure_of(*database, positions), HasSubstr("quorate.allow_fsync_off"));
  EXPECT_EQ(failure_of(*open(waiving).value(), positions), "");
  set_fsync("on");
  EXPECT_TRUE(wait_until([&] { return connection::open(url).has_value(); }));
}

TEST_F(real_postgres, reconnects_after_a_role_gets_the_right_schema) {
  attach();
  const auto lost = open(std::getenv("POSTGRES_URL")).value();
  const auto finds_set = [&] {
    return !lost->execute("set", positions).value_or(items::item_reply{}).positions.empty();
  };
  EXPECT_FALSE(finds_set());
  sql("ALTER ROLE app SET search_path = " + schema);
  EXPECT_TRUE(wait_until(finds_set));
  sql("ALTER ROLE app RESET search_path");
}

TEST_F(real_postgres, attaches_no_set_in_a_later_schema) {
  attach();
  auto later = url;
  later.insert(later.rfind(schema), "public,");
  const auto shadowed = open(later).value();
  EXPECT_THAT(failure_of(*shadowed, binding), HasSubstr("later schema"));
  EXPECT_EQ(failure_of(*shadowed, positions), "");
}

TEST_F(real_postgres, makes_the_server_notice_a_silent_host) {
  EXPECT_EQ(
    sql(
      "SELECT current_setting('tcp_keepalives_idle') || ' ' || current_setting('tcp_user_timeout')"),
    "10 20000");
}

TEST_F(real_postgres, commits_synchronously_whatever_the_session_says) {
  const auto lax = open(url + "%20-csynchronous_commit%3Doff").value();
  attach();
  sql(
    "ALTER TABLE quorate_items ADD commit_mode text DEFAULT current_setting('synchronous_commit')");
  for (const auto* key : {"first", "second"})
    ASSERT_TRUE(lax->execute("set", apply_of({state(key, "1")})));
  EXPECT_EQ(sql("SELECT string_agg(commit_mode, ' ') FROM quorate_items WHERE kind = 's'"),
            "on on");
}

TEST_F(real_postgres, reads_committed_whatever_the_session_says) {
  auto link = connection::open(url + "%20-cdefault_transaction_isolation%3Dserializable").value();
  const statement query{"SELECT current_setting('transaction_isolation')"};
  for (const auto kind : {work::lookup, work::lookup, work::snapshot, work::lookup, work::scan}) {
    EXPECT_EQ(link.run({query}, kind).value().front().bytes_at(0, 0),
              kind == work::snapshot ? "repeatable read" : "read committed");
  }
}

TEST_F(real_postgres, replaces_a_connection_that_the_server_has_closed) {
  attach();
  sql("SELECT count(pg_terminate_backend(pid, 10000))::text FROM pg_stat_activity "
      "WHERE application_name = 'quorate' AND pid <> pg_backend_pid()");
  EXPECT_TRUE(database->execute("set", positions));
}

/// PgBouncer reports its `client_idle_timeout` with this state, before it closes the socket.
TEST_F(real_postgres, takes_a_connection_exception_for_a_lost_connection) {
  for (const std::string state : {"08P01", "42501"}) {
    auto link = connection::open(url).value();
    EXPECT_FALSE(link.run({{"DO $$ BEGIN RAISE SQLSTATE '" + state + "'; END $$"}}));
    EXPECT_EQ(link.is_lost(), state == "08P01");
  }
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
  EXPECT_TRUE(open(both).value()->execute("set", positions));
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
    const auto reply = opened ? (*opened)->execute("set", positions) : opened.error();
    ASSERT_FALSE(reply) << wrong;
    EXPECT_THAT(reply.error().message, testing::Not(HasSubstr("hunter2")));
  }
}

} // namespace

} // namespace quorate::postgres
