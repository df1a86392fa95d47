// A `durable_engine` with a database in memory, and an operator's access to both systems.
#pragma once

#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/sql/memory_items.hpp"
#include "tests/durable/engine_fixture.hpp"

#include <gmock/gmock.h>

namespace quorate::durable {

using testing::HasSubstr;

/// The set starts in the store.
class durable_set_with_database : public durable_engine, private entity_database {
protected:
  durable_set_with_database() {
    options.shard_count = sql::set_shard_count;
    execute_items =
      [this](const sql::item_request& sent) -> std::optional<result<sql::item_reply>> {
      if (holds_applies && std::holds_alternative<sql::apply_request>(sent))
        return std::nullopt;
      return execute_in_database(sent);
    };
    restart();
  }

  using durable_engine::execute;

  /// Each request of the operator counts against `steps_left`. The request that exhausts them takes
  /// effect, but fails, as do all later requests.
  set_access access() {
    const auto to_store = [this](const sharding::request& sent) {
      return count_step([&]() -> store_response {
        if (const auto* change = std::get_if<kv::change>(&sent.content))
          return kv::store_reply{execute(*change)};
        return read(std::get<kv::store_request>(sent.content));
      });
    };
    const client_side::blocking_clock clock{[this] { return now.steady_ms + waited_ms; },
                                            [this](std::uint64_t ms) { waited_ms += ms; }};
    return {"set",
            {to_store, *this, [](sql::apply_request&) {}, cluster, clock,
             [this] { return now.wall_ms; }}};
  }
  void stop_host() {
    settle();
    subject->release_all();
    watches.clear();
    execute(txns::single_block_txn(
      {{},
       {kv::erase_step{kv::prefix_range(sharding::shard_keys{"set"}.ownership_prefix())}},
       {}}));
  }
  void start_host(bool has_database) {
    options.sql = has_database ? std::optional{options.sql.value_or(sql::storage_options{})}
                               : std::nullopt;
    if (has_database)
      options.sql->cluster = cluster;
    restart();
  }
  result<move_outcome> attach(const attach_options& how = {}) {
    return attach_set(access(), how, ++last_seed);
  }

  std::string call(const std::string& key, const std::string& message,
                   const std::string& idempotency_key = {}) {
    const auto id = request(key, message, idempotency_key);
    settle();
    return replies.at(id);
  }
  void pass(std::uint64_t ms, std::uint64_t step_ms = 1'000) {
    for (; ms > 0; ms -= step_ms) {
      advance(step_ms);
      settle();
    }
  }
  std::string sql_state(const std::string& key) const {
    const auto found = database.items.find({sql::item_kind::state, key});
    return found != database.items.end() ? std::string{found->second.value.view()} : "";
  }
  std::size_t journal_bytes() const {
    std::size_t out = 0;
    for (const auto& record : store.range({kv::prefix_range(journal.prefix())}).value().records)
      out += record.value.size();
    return out;
  }

  const sql::journal_keys journal{keys};
  fingerprint cluster{1, 1};
  sql::memory_items database;
  std::function<former::reply(const former::request&)> former_tables = [](const former::request&) {
    return former::reply{};
  };
  std::uint64_t log_position = 1;
  std::optional<sql::slowest_slot> slot;
  bool is_down = false;
  bool holds_applies = false;
  std::uint64_t steps_left = UINT64_MAX;
  std::function<void()> before_step = [] {};
  std::uint64_t waited_ms = 0;
  std::uint64_t last_seed = 0;

private:
  template <class Step>
  std::invoke_result_t<Step> count_step(const Step& step) {
    before_step();
    if (steps_left == 0)
      return make_error(errc::unreachable, "crashed");
    auto out = step();
    return --steps_left != 0 ? std::move(out) : make_error(errc::unreachable, "crashed");
  }
  result<sql::item_reply> execute_in_database(const sql::item_request& sent) {
    if (is_down)
      return make_error(errc::database_unavailable, "down");
    auto reply = database.execute(sent, now.wall_ms + waited_ms);
    log_position += reply.applied.empty() ? 0 : 1;
    for (auto& [shard, server] : reply.replication)
      server = {1, log_position, slot};
    return reply;
  }

  result<sql::item_reply> execute(const std::string&, const sql::item_request& sent) override {
    return count_step([&] { return execute_in_database(sent); });
  }
  result<std::vector<std::string>> list_sets() override {
    return std::vector<std::string>{"set"};
  }
  result<former::reply> read_former_tables(const std::string&,
                                           const former::request& sent) override {
    return count_step([&] { return result<former::reply>{former_tables(sent)}; });
  }
};

/// The set is in SQL, and has a host.
class durable_sql_set : public durable_set_with_database {
protected:
  durable_sql_set() {
    stop_host();
    EXPECT_TRUE(prepare_hosting(access(), ++last_seed));
    start_host(true);
  }
};

} // namespace quorate::durable
