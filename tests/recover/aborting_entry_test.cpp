// A real directory whose log has an entry that aborts every process that applies it.
#include "quorate/internal/recover.hpp"
#include "quorate/quorate.hpp"
#include "platform/rocksdb/store.hpp"
#include "runtime/kv/commands.hpp"
#include "tests/released/frozen_logs.hpp"
#include "tests/support/temporary_directory.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace quorate {
namespace {

/// Writes a member's disk with a log of release 0.1.0, and a committed transaction, which a store
/// without history can't apply. Returns the entry's index.
log_index write_aborting_log(const std::string& directory, const released::frozen_log& log,
                             const node_record& member, const fingerprint& cluster) {
  storage::rocksdb_store::options options;
  options.engine.directory = directory;
  options.reserve_bytes = 0;
  storage::rocksdb_store store{std::move(options)};
  const log_index index{log.entries.back().index.value + 1};
  auto batch = log.disk_of(member, cluster);
  batch.state->commit = index;
  batch.entries.push_back({index, batch.state->current_term, raft::entry_kind::command,
                           kv::make_change_request({kv::session_id{1}, 1, 0, kv::txn{}}).command});
  EXPECT_TRUE(store.load() && store.write(std::move(batch)) && store.sync() && store.close());
  return index;
}

TEST(an_aborting_entry, is_named_and_the_node_starts_again_without_it) {
  const temporary_directory where;
  const auto log = released::frozen_logs(released::first_frozen_level).front();
  const auto before = log.replay();
  const auto& member = *before.nodes().find(*before.nodes().members().begin());
  node_options options;
  options.name = member.name;
  options.cluster_name = before.nodes().identity().name;
  options.listen = "127.0.0.1:0";
  options.data_dir = where / "n1";
  options.disk_reserve_bytes = 0;
  const auto index = write_aborting_log(options.data_dir, log, member,
                                        before.nodes().identity().cluster);

  const auto found = recover::inspect_isolated({options.data_dir}, {}).value().survivors.at(0);
  ASSERT_TRUE(found.failure) << to_string(found.unusable);
  EXPECT_EQ(found.failure->index, index);
  EXPECT_EQ(found.failure->cause, recover::failure_cause::aborted);
  EXPECT_EQ(found.keys, before.store().size());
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
  EXPECT_EQ(second->status().value().keys, before.store().size() + 1);
}

} // namespace
} // namespace quorate
