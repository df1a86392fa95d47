// Extends the engine's fixture with inboxes, clock steps, crashes and an operator.
#pragma once

#include "runtime/durable/edits.hpp"
#include "tests/durable/engine_fixture.hpp"

#include <gmock/gmock.h>

namespace quorate::durable {

inline constexpr std::uint64_t hour_ms = 3'600'000;

class durable_delivery : public durable_engine {
protected:
  void add_message(const std::string& key, const std::string& message) {
    const auto id = message_id(store.current_revision(), 0, 0);
    execute(kv::change{txns::single_block_txn(
      {{},
       {txns::put(keys.key(folder::inbox, key, id), write_record(delivery{{}, 0, 0, message}))},
       {}})});
  }
  void deliver() {
    run();
    settle();
  }
  void step_wall_clock(std::uint64_t wall_ms) {
    subject->set_time(now = {now.steady_ms, wall_ms});
    deliver();
  }
  void pass(std::uint64_t ms) {
    advance(ms);
    settle();
  }
  auto reminds_after(std::uint64_t delay_ms, const std::string& name) {
    return [this, delay_ms, name](handler_result& out) {
      out.reminders.push_back(reminder_after(name, handler_wall_ms, delay_ms, name));
    };
  }
  auto crashes(int& count) {
    return [this, &count](handler_result&) { is_crashing = ++count < 50; };
  }

  /// Restarts with one suspected entity in each of the shards 0 and 1, and returns the first.
  std::string restart_with_suspects(const std::string& first, const std::string& second) {
    std::string entities[2];
    for (int key = 0; entities[0].empty() || entities[1].empty(); ++key)
      if (const auto shard = shard_of(std::to_string(key)); shard < 2)
        entities[shard] = std::to_string(key);
    for (const std::uint32_t shard : {0U, 1U}) {
      add_message(entities[shard], shard == 0 ? first : second);
      put(keys.owner(shard), write_record(owner_record{{}, {{entities[shard], 0, 0}}}));
    }
    replace_engine();
    return entities[0];
  }

  std::vector<kv::record> records_in(const kv::key_range& range) const {
    return store.range({range})->records;
  }
  set_editor editor() const {
    return set_editor::from("set", records_in(kv::prefix_range("_quorate/"))).value();
  }
  void operate(const edit& change) {
    EXPECT_TRUE(execute(change.transaction).results.blocks.at(0).succeeded);
  }
  void retry_all(const std::string& key) {
    const auto letters = records_in(range_of(keys, folder::dead, key));
    const auto list = records_in(range_of(keys, folder::reminders, key));
    letter_index index;
    for (const auto& each : letters)
      index.add(each);
    operate(editor().retry(letters, {{key, {list.empty() ? kv::record{} : list[0]}}}, index));
  }
};

} // namespace quorate::durable
