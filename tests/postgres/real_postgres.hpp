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

namespace items = durable::sql;
using testing::HasSubstr;

class real_postgres : public testing::Test {
protected:
  real_postgres() {
    sql("DROP SCHEMA IF EXISTS " + schema + " CASCADE");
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
  items::item_reply run(const items::item_request& request) const {
    auto reply = database->execute("set", request);
    EXPECT_TRUE(reply) << to_string(reply.error());
    for (const auto& [shard, failure] : reply.value_or(items::item_reply{}).failures)
      ADD_FAILURE() << failure.message;
    return std::move(reply).value_or(items::item_reply{});
  }
  void attach() const {
    run(binding);
    ASSERT_EQ(run(positions).positions.size(), shard_count);
  }
  /// Returns a request that moves the shard 0 on.
  items::apply_request apply_of(std::vector<items::item_write> writes) {
    const auto from = std::exchange(end, {end.offset + 1, 1});
    return {origin.cluster, {{0, {from, end}}}, {}, std::move(writes)};
  }
  static items::item_write state(const std::string& key, const std::string& json) {
    return {.key = {items::item_kind::state, key}, .value = "bytes", .json = json};
  }
  /// Returns the error's message; empty after a success.
  static std::string failure_of(entity_database& target, const items::item_request& request) {
    const auto reply = target.execute("set", request);
    return !reply                    ? reply.error().message
           : reply->failures.empty() ? ""
                                     : reply->failures.begin()->second.message;
  }

  static constexpr std::uint32_t shard_count = 3;
  static constexpr items::stored_position origin{{0, 0xffff'0000'0000'0007}, {5, 6}};
  const items::bind_request binding{{0, 1, 2}, origin};
  const items::read_request positions{{0, 1, 2}};
  items::position end = origin.reached;
  const std::string schema = testing::UnitTest::GetInstance()->current_test_info()->name();
  const std::string url = std::getenv("POSTGRES_URL")
                          + ("?connect_timeout=60&options=-csearch_path%3D" + schema);
  const std::shared_ptr<entity_database> database = open(url).value();
};

} // namespace quorate::postgres
