// Golden tests of the log and snapshot formats, which every later build must be able to read.
#include "runtime/base/codec.hpp"
#include "runtime/kv/archive/chunk.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/membership/plan.hpp"
#include "tests/support/hexadecimal.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::machine {
namespace {

using hex_encodings_by_name = std::map<std::string, std::string>;

constexpr kv::session_id sample_session_id{2};
constexpr lease_id sample_lease_id{77};

shared_bytes encode_change_command(std::uint64_t sequence, kv::change payload) {
  return kv::make_change_request({sample_session_id, sequence, 1, std::move(payload)}).command;
}

shared_bytes encode_write_command(std::uint64_t sequence, kv::write payload) {
  return kv::make_write_request({sample_session_id, sequence, 1, std::move(payload)}).command;
}

/// Returns a transaction that, if "a" exists, overwrites "a" and puts "b" with the sample lease.
kv::txn sample_txn() {
  kv::comparison is_there;
  is_there.keys = {"a", {}};
  is_there.op = kv::relation::greater;
  kv::put_step to_a;
  to_a.key = "a";
  to_a.value = std::string{"2"};
  to_a.return_previous = true;
  kv::put_step to_b;
  to_b.key = "b";
  to_b.value = std::string{"3"};
  to_b.lease = sample_lease_id;
  kv::range_query all;
  all.keys = {"a", "z"};
  return {{{{is_there}, {to_a, to_b, all}, {kv::erase_step{{"a", {}}, true}}}}};
}

/// Returns sample commands in log order, starting with format 1.
std::vector<std::pair<std::string, shared_bytes>> sample_commands(bool with_history) {
  std::vector<std::pair<std::string, shared_bytes>> out{
    {"open_session", kv::make_open_session_entry()},
    {"put", encode_write_command(1, kv::put{"a", std::string{"1"}, {}})},
    {"put_once_more",
     encode_write_command(2, kv::put{"gone", std::string{"1"}, {kv::condition::absent, {}}})},
    {"erase", encode_write_command(3, kv::erase{"gone", {}})},
  };
  if (!with_history)
    return out;
  out.emplace_back("lease_grant",
                   encode_change_command(4, kv::lease_grant{sample_lease_id, 60'000}));
  out.emplace_back("txn", encode_change_command(5, sample_txn()));
  out.emplace_back("history_limit", encode_change_command(6, kv::history_limit{1'000'000}));
  out.emplace_back("compaction", encode_change_command(7, kv::compaction{revision{3}}));
  out.emplace_back("other_lease", encode_change_command(8, kv::lease_grant{lease_id{78}, 60'000}));
  out.emplace_back("lease_revocation",
                   encode_change_command(9, kv::lease_revocation{lease_id{78}}));
  out.emplace_back("housekeeping", kv::make_housekeeping_entry({revision{2}, {lease_id{79}}}));
  return out;
}

/// Returns three procedure entries to apply after `sample_commands()`. The first succeeds, the
/// second is refused for its unknown session, and the third is outdated by that refusal.
std::vector<std::pair<std::string, shared_bytes>> sample_procedure_entries() {
  const auto entry = [](kv::session_id in, std::uint64_t sequence) {
    const kv::txn writes{
      {{{}, {kv::put_step{"c", "4", sample_lease_id, false, false, false}}, {}}}};
    return kv::make_procedure_entry({in, sequence, 1, log_index{12}, writes, {errc::none, "said"}});
  };
  return {{"procedure", entry(sample_session_id, 10)},
          {"procedure_refused", entry(kv::session_id{99}, 1)},
          {"procedure_outdated", entry(sample_session_id, 11)}};
}

/// Returns a single-node state after applying all sample commands of the feature level.
machine make_sample_machine(std::uint16_t level, bool with_procedures = false) {
  auto build = membership::this_build;
  build.feature_level = level;
  build.format = level > 2 ? level : std::uint16_t{1}; // As the release of that level recorded it.
  const membership::initial_member self{"n1", "h1", storage_id{7, 1}, {}, build};
  const auto bootstrap = membership::make_bootstrap_delta({fingerprint{1, 2}, "home"}, self, {})
                           .value();
  machine out;
  raft::entry first;
  first.index = log_index{1};
  first.entry_term = term{1};
  first.kind = raft::entry_kind::membership;
  first.payload = shared_bytes{base::encode(bootstrap)};
  first.config = std::make_shared<const raft::configuration>(bootstrap.config);
  out.apply(first);
  auto all = sample_commands(membership::rules_at_level(level).has_history);
  if (with_procedures)
    for (auto& each : sample_procedure_entries())
      all.push_back(std::move(each));
  for (const auto& [name, payload] : all) {
    raft::entry next;
    next.index = log_index{out.applied().index.value + 1};
    next.entry_term = term{1};
    next.kind = raft::entry_kind::command;
    next.payload = payload;
    next.log_time_ms = 1'000;
    out.apply(next);
  }
  return out;
}

/// Returns a state with the archive enabled and most history compacted from memory.
machine make_machine_with_archive() {
  auto out = make_sample_machine(4);
  for (const auto& payload : {kv::make_archive_entry({}),
                              kv::make_housekeeping_entry({out.store().current_revision(), {}})})
    out.apply({log_index{out.applied().index.value + 1}, term{1}, raft::entry_kind::command,
               payload, nullptr, 1'000});
  return out;
}

/// Returns a chunk with all events of the store.
shared_bytes encode_history_chunk(const kv::store& from) {
  const auto& events = from.events();
  kv::chunk_writer out{0};
  for (auto next = events.first_at_or_after(from.oldest_event_revision());
       next != events.end_event_number(); ++next)
    out.add(events.event_at(next), events.content_after(next));
  return out.finish({fingerprint{1, 2},
                     {from.oldest_event_revision(), 0},
                     {revision{from.current_revision().value + 1}, 0},
                     1'000});
}

hex_encodings_by_name current_encodings() {
  hex_encodings_by_name out;
  for (const auto& [name, payload] : sample_commands(true))
    out[name] = base::hexadecimal(payload.view());
  out["state_of_level_2"] = base::hexadecimal(make_sample_machine(2).encode_snapshot());
  out["state_of_level_3"] = base::hexadecimal(make_sample_machine(3).encode_snapshot());
  out["state_of_level_4"] = base::hexadecimal(make_sample_machine(4).encode_snapshot());
  out["procedure"] = base::hexadecimal(sample_procedure_entries().front().second.view());
  out["state_with_procedures"] = base::hexadecimal(make_sample_machine(4, true).encode_snapshot());
  out["archiving"] = base::hexadecimal(kv::make_archive_entry({true, revision{5}}).view());
  const kv::txn erasure{{{{}, {kv::erase_step{{"a", "b"}, false}}, {}}}};
  out["dispatch"] = base::hexadecimal(
    kv::make_job_dispatch_entry({{lease_id{7}, 100}, {erasure}}).view());
  out["lease_checkpoint"] = base::hexadecimal(
    kv::make_lease_checkpoint_entry({{{lease_id{7}, 100}}}).view());
  out["state_with_archive"] = base::hexadecimal(make_machine_with_archive().encode_snapshot());
  out["chunk"] = base::hexadecimal(encode_history_chunk(make_sample_machine(4).store()).view());
  return out;
}

hex_encodings_by_name read_golden_encodings() {
  std::ifstream from{QUORATE_MACHINE_TESTS "/formats.txt"};
  hex_encodings_by_name out;
  std::string name;
  std::string digits;
  while (from >> name >> digits)
    out[name] = digits;
  return out;
}

TEST(formats, match_the_golden_encodings) {
  std::string now;
  for (const auto& [name, digits] : current_encodings())
    now += name + ' ' + digits + '\n';
  EXPECT_EQ(current_encodings(), read_golden_encodings())
    << "Logs and snapshots are there in the old form. As it is now:\n"
    << now;
}

TEST(formats, golden_snapshots_load_to_the_same_state) {
  for (const std::uint16_t level : {std::uint16_t{2}, std::uint16_t{3}, std::uint16_t{4}}) {
    const auto image = read_golden_encodings()["state_of_level_" + std::to_string(level)];
    const auto before = make_sample_machine(level);
    const auto read = machine::load(base::from_hexadecimal(image), before.applied());
    ASSERT_TRUE(read) << to_string(read.error());
    EXPECT_EQ(read->state_hash(), before.state_hash());
    EXPECT_EQ(read->store().get("a").value, level == 2 ? "1" : "2");
    EXPECT_EQ(read->store().leases().size(), level == 2 ? 0U : 1U);
    EXPECT_EQ(read->store().oldest_event_revision(), revision{level == 2 ? 0U : 3U});
  }
}

TEST(formats, preserve_the_archive_bounds) {
  const auto before = make_machine_with_archive();
  const auto image = base::from_hexadecimal(read_golden_encodings()["state_with_archive"]);
  const auto read = machine::load(image, before.applied());
  ASSERT_TRUE(read) << to_string(read.error());
  EXPECT_EQ(read->state_hash(), before.state_hash());
  EXPECT_EQ(read->store().oldest_retained_revision(), revision{3});
  EXPECT_EQ(read->store().oldest_revision_in_memory(), before.store().current_revision());
  EXPECT_TRUE(view_snapshot(image)) << "a snapshot for etcd is made of it";
  const auto chunk = kv::chunk::parse(base::from_hexadecimal(read_golden_encodings()["chunk"]));
  ASSERT_TRUE(chunk) << to_string(chunk.error());
  EXPECT_EQ(chunk->events().front().position.at_revision, revision{3});
}

TEST(formats, preserve_the_last_refused_procedure_index) {
  const auto before = make_sample_machine(4, true);
  const auto read = machine::load(
    base::from_hexadecimal(read_golden_encodings()["state_with_procedures"]), before.applied());
  ASSERT_TRUE(read) << to_string(read.error());
  EXPECT_EQ(read->state_hash(), before.state_hash());
  EXPECT_EQ(read->sessions().last_invalidation_index(), log_index{14});
  EXPECT_FALSE(read->sessions().would_execute(sample_session_id, 10));
  EXPECT_TRUE(read->sessions().would_execute(sample_session_id, 11)) << "it has to run again";
  EXPECT_EQ(read->store().get("c").value, "4");
}

} // namespace
} // namespace quorate::machine
