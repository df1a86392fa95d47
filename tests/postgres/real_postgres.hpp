// A fixture for the real server of $POSTGRES_URL. Each test has its own schema.
#pragma once

#include "quorate/postgres.hpp"
#include "platform/postgres/connection.hpp"
#include "runtime/durable/database/entity_database.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>
#include <vector>

namespace quorate::postgres {

using namespace durable;
using testing::HasSubstr;

inline constexpr timeline first_owner{{0xfedcba9876543210, 1}, 1};

class real_postgres : public testing::Test {
protected:
  real_postgres() {
    sql("CREATE SCHEMA " + schema);
  }

  /// Returns the first column of the first row, which must be text.
  std::string sql(const std::string& text) const {
    const auto rows = connection::open(url).value().run({{text}}, work::scan);
    EXPECT_TRUE(rows) << to_string(rows.error());
    return rows && !rows->empty() && rows->front().size() > 0
             ? std::string{rows->front().bytes_at(0, 0)}
             : "";
  }
  database_reply execute(const database_request& request, const std::string& set = "set") const {
    auto reply = database->execute(set, request);
    for (int attempt = 0; !reply && attempt < 5; ++attempt) // A busy machine may cause a timeout.
      reply = database->execute(set, request);
    return std::move(reply).value();
  }
  static export_request export_of(std::vector<state_row> rows) {
    export_request out{first_owner, 7, 1, 1, revision{100}};
    for (const auto& row : rows)
      out.partitions.insert(partition_of(row.key));
    out.marked = out.partitions;
    out.rows = std::move(rows);
    out.retention_ms = 3'600'000;
    return out;
  }
  void bind(const std::string& set = "set") const {
    ASSERT_TRUE(execute(bind_request{{}, {first_owner, 7}}, set).binding);
  }
  void restore_states_from(const std::string& table) const {
    sql("TRUNCATE quorate_states");
    sql("INSERT INTO quorate_states TABLE " + table);
  }

  /// Returns the error's message; empty after a success.
  static std::string failure_of(entity_database& target, const database_request& request) {
    const auto reply = target.execute("set", request);
    return reply ? "" : reply.error().message;
  }
  /// Returns whether a load finds the mark of `export_of` for the key.
  bool proves(const std::string& key) const {
    return !execute(load_request{first_owner, {{{partition_of(key), 1}, {1}}}, {key}})
              .marks.empty();
  }

  const std::string schema = testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string url = std::getenv("POSTGRES_URL")
                          + ("?connect_timeout=60&options=-csearch_path%3D" + schema);
  const std::shared_ptr<entity_database> database = open(url).value();
};

} // namespace quorate::postgres
