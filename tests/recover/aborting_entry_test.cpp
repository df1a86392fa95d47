// A real directory whose log has an entry that aborts every process that applies it.
#include "quorate/internal/recover.hpp"
#include "quorate/quorate.hpp"
#include "runtime/kv/commands.hpp"
#include "storage/rocksdb/store.hpp"
#include "tests/support/temporary_directory.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace quorate {
namespace {

/// Appends a committed transaction, which a store below feature level 3 can't apply. Returns the
/// entry's index.
log_index append_aborting_entry(const std::string& directory) {
  storage::rocksdb_store::options options;
  options.engine.directory = directory;
  options.reserve_bytes = 0;
  storage::rocksdb_store store{std::move(options)};
  const auto disk = store.load().value();
  const log_index index{disk.entries.back().index.value + 1};
  storage::write_batch batch;
  batch.sequence = storage::write_sequence{1};
  batch.state = disk.state;
  batch.state->commit = index;
  batch.entries.push_back({index, disk.state.current_term, raft::entry_kind::command,
                           kv::make_change_request({kv::session_id{1}, 1, 0, kv::txn{}}).command});
  EXPECT_TRUE(store.write(std::move(batch)) && store.sync() && store.close());
  return index;
}

TEST(an_aborting_entry, is_named_and_the_node_starts_again_without_it) {
  const temporary_directory where;
  node_options options;
  options.name = "n1";
  options.listen = "127.0.0.1:0";
  options.data_dir = where / "n1";
  options.disk_reserve_bytes = 0;
  options.feature_level = 2;
  {
    auto first = node::start(options);
    ASSERT_TRUE(first) << to_string(first.error());
    ASSERT_TRUE(first->provision());
    ASSERT_TRUE(wait_until([&] { return !!first->client().put("before", "1"); }));
  }
  const auto index = append_aborting_entry(options.data_dir);

  const auto found = recover::inspect_isolated({options.data_dir}, {}).value().survivors.at(0);
  ASSERT_TRUE(found.failure) << to_string(found.unusable);
  EXPECT_EQ(found.failure->index, index);
  EXPECT_EQ(found.failure->cause, recover::failure_cause::aborted);
  EXPECT_EQ(found.keys, 1U);
  EXPECT_EQ(recover::inspect_without_replay({options.data_dir}).value().newest, 0U);

  recover::replay_options replay;
  replay.isolate = true;
  EXPECT_EQ(recover::plan_with({options.data_dir}, replay).error().code, errc::malformed);
  replay.to_index = log_index{index.value - 1};
  const auto plan = recover::plan_with({options.data_dir}, replay);
  ASSERT_TRUE(plan) << to_string(plan.error());
  EXPECT_EQ(plan->dropped.committed, 1U);
  for (const bool is_first : {true, false}) {
    const auto done = recover::apply(options.data_dir, {plan->phrase, true, replay});
    ASSERT_TRUE(done) << to_string(done.error());
    EXPECT_EQ(done->changed, is_first);
  }

  auto second = node::start(options);
  ASSERT_TRUE(second) << to_string(second.error());
  EXPECT_TRUE(wait_until([&] { return !!second->client().put("after", "2"); }));
  EXPECT_TRUE(wait_until([&] {
    const auto read = second->client().get("before");
    return read && *read;
  }));
}

} // namespace
} // namespace quorate
