// Tests the export to and import from etcd snapshots.
#include "runtime/backup/etcd/records.hpp"
#include "runtime/backup/restored.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/backup/etcd_files.hpp"
#include "tests/backup/sample_backup.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace quorate::backup {
namespace {

namespace names = etcd::names;

/// Returns all records at revision `at` (0: current), encoded for comparison.
std::string encoded_records_at(const kv::store& in, std::uint64_t at = 0) {
  kv::range_query query;
  query.at_revision = revision{at};
  const auto found = in.range(query);
  return found ? base::encode(found->records) : to_string(found.error());
}

kv::change random_change(base::random& rng, const kv::store& store) {
  const lease_id lease{rng.between(1, 3)};
  if (rng.chance(10))
    return kv::lease_grant{lease, 1'000 * rng.between(1, 9)};
  if (rng.chance(4))
    return kv::lease_revocation{lease};
  if (rng.chance(3))
    return kv::compaction{revision{rng.between(1, store.current_revision().value)}};
  kv::txn out;
  auto& steps = out.blocks.emplace_back().then;
  for (char key = 'h'; key >= 'a'; --key) // Descending, so that event order differs from key order.
    if (rng.chance(15))
      steps.emplace_back(kv::put_step{std::string(1, key), std::string(rng.below(300), key),
                                      rng.chance(30) ? lease : lease_id{}, false, false, false});
    else if (rng.chance(8))
      steps.emplace_back(kv::erase_step{kv::single_key(std::string(1, key)), false});
  return out;
}

machine::machine make_random_machine(std::uint64_t seed) {
  base::random rng{seed};
  kv::store out;
  out.enable_history();
  for (auto left = rng.below(150); left > 0; --left) {
    out.execute(random_change(rng, out));
    if (rng.chance(1))
      out.skip_revisions(1'000);
  }
  return {std::move(out), {}};
}

/// Lists the keys of all events from revision `first` on, in order.
std::string describe_events_since(const kv::store& in, revision first) {
  std::string out;
  for (auto i = in.events().first_at_or_after(first); i != in.events().end_event_number(); ++i)
    out += in.events().event_at(i).key->first + (in.events().event_at(i).is_deletion ? "-" : "+");
  return out;
}

/// Builds a database as etcd would write it.
struct etcd_database_builder {
  void put(std::uint64_t at, const std::string& key, const std::string& value,
           std::uint64_t lease = 0) {
    records[names::keys]
           [etcd::encode_record(etcd::revision_key{revision{at}})] = etcd::encode_record(
             etcd::key_value{key, revision{at}, revision{at}, 1, value, lease_id{lease}});
  }
  void set_compaction_revision(const char* meta_key, std::uint64_t to) {
    records[names::meta][meta_key] = etcd::encode_record(etcd::revision_key{revision{to}});
  }
  void add_user(const etcd::user& x) {
    records[names::users][x.name] = etcd::encode_record(x);
  }
  result<etcd::import_result> import(const etcd::import_options& options = {0, true}) const {
    return import_etcd_file(encode_bolt_file(records), options);
  }

  bolt_contents records{{names::keys, {}}, {names::meta, {}}};
};

TEST(an_etcd_snapshot, round_trips_every_readable_revision) {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    SCOPED_TRACE(seed);
    const auto state = make_random_machine(seed);
    const auto back = import_etcd_file(export_to_etcd(state, 256));
    ASSERT_TRUE(back) << to_string(back.error());
    const auto& original = state.store();
    const auto& imported_store = back->state.store();
    ASSERT_EQ(imported_store.current_revision(), original.current_revision());
    ASSERT_EQ(imported_store.oldest_revision_in_memory(), original.oldest_revision_in_memory());
    for (auto at = original.oldest_revision_in_memory().value;
         at <= original.current_revision().value; ++at)
      ASSERT_EQ(encoded_records_at(imported_store, at), encoded_records_at(original, at)) << at;
    const revision after_compaction{original.oldest_revision_in_memory().value + 1};
    EXPECT_EQ(describe_events_since(imported_store, after_compaction),
              describe_events_since(original, after_compaction));
    EXPECT_EQ(imported_store.leases().hash(), original.leases().hash());
    EXPECT_EQ(base::decode<kv::store>(base::encode(imported_store)).value().state_hash(),
              imported_store.state_hash());
  }
}

TEST(an_etcd_snapshot, gives_the_same_keys_without_its_history) {
  const sample_backup from;
  const auto back = import_etcd_file(export_to_etcd(from.state_machine), {0, false}).value();
  EXPECT_EQ(encoded_records_at(back.state.store()), encoded_records_at(from.state_machine.store()));
  EXPECT_EQ(back.state.store().oldest_revision_in_memory(),
            from.state_machine.store().current_revision());
  EXPECT_EQ(back.state.store().leases().find(lease_id{7})->keys.size(), 1U);
}

TEST(an_etcd_snapshot, takes_its_revision_from_a_compaction_newer_than_all_keys) {
  for (const auto* meta_key : {names::finished_compaction, names::scheduled_compaction}) {
    etcd_database_builder etcd;
    etcd.put(2, "a", "1");
    etcd.set_compaction_revision(meta_key, 40);
    EXPECT_EQ(etcd.import()->state.store().current_revision(), revision{40}) << meta_key;
  }
}

TEST(an_etcd_snapshot, may_have_had_its_revision_bumped) {
  etcd_database_builder etcd;
  etcd.put(2, "a", "1");
  etcd.records[names::keys][etcd::encode_record(etcd::revision_key{revision{1'002}})] = "";
  etcd.set_compaction_revision(names::scheduled_compaction, 1'002);
  etcd.put(1'003, "b", "2");
  const auto found = etcd.import().value();
  EXPECT_EQ(found.state.store().size(), 2U);
  EXPECT_EQ(found.state.store().oldest_revision_in_memory(), revision{1'002});
}

TEST(an_etcd_snapshot, keeps_a_key_whose_lease_is_missing) {
  etcd_database_builder etcd;
  etcd.put(2, "a", "1", 77);
  const auto found = etcd.import().value();
  EXPECT_EQ(found.keys_with_missing_lease, 1U);
  const auto& store = found.state.store();
  EXPECT_EQ(base::decode<kv::store>(base::encode(store)).value().state_hash(), store.state_hash());
}

TEST(an_etcd_snapshot, imports_as_much_history_as_memory_allows) {
  etcd_database_builder etcd;
  for (std::uint64_t at = 2; at <= 2'000; ++at)
    etcd.put(at, "a", std::string(1'000, 'v'));
  const auto found = etcd.import({800'000, true}).value();
  const auto& store = found.state.store();
  EXPECT_LT(store.memory_bytes(), 300'000U);
  EXPECT_THAT(store.oldest_revision_in_memory().value,
              testing::AllOf(testing::Gt(1'900), testing::Lt(1'950)));
  EXPECT_TRUE(base::decode<kv::store>(base::encode(store)));
}

TEST(an_etcd_snapshot, reports_the_revision_that_exceeds_a_limit) {
  etcd_database_builder etcd;
  etcd.put(2, "a", std::string(10'000, 'v'));
  etcd.put(3, "b", std::string(10'000, 'v'));
  EXPECT_EQ(etcd.import({15'000, false}).error().code, errc::memory_full);
  etcd.put(4, "c", std::string(limits::value_bytes_max + 1, 'v'));
  const auto refusal = etcd.import().error();
  EXPECT_EQ(refusal.code, errc::value_too_large);
  EXPECT_THAT(refusal.message, testing::HasSubstr("Revision 4"));
}

TEST(an_etcd_snapshot, rejects_a_bolt_database_without_etcd_buckets) {
  const auto refusal = import_etcd_file(encode_bolt_file(bolt_contents{{"logs", {{"1", "entry"}}}}))
                         .error();
  EXPECT_THAT(refusal.message, testing::HasSubstr("not etcd's"));
}

TEST(an_etcd_snapshot, round_trips_users_roles_and_permissions) {
  using auth::mode;
  etcd_database_builder etcd;
  etcd.records[names::auth] = {{names::auth_enabled, "\1"},
                               {names::auth_revision, etcd::encode_big_endian(500)}};
  etcd.add_user({"app", "hash", {"gone", "shop"}});
  etcd.records[names::roles]["shop"] = etcd::encode_record(
    etcd::role{"shop",
               {{mode::read, kv::single_key("a")},
                {mode::write, kv::single_key("a")},
                {mode::read, {"z", "b"}},
                {mode::read, {"x", ""}}}});
  EXPECT_THAT(etcd.import().error().message, testing::HasSubstr("no user root"));
  etcd.add_user({"root", "", {"root"}});
  const auto back = import_etcd_file(export_to_etcd(etcd.import()->state)).value();
  const principal app{proof::certificate, "app", 0};
  EXPECT_TRUE(back.state.authorizer_for(app).check_key_access(mode::read, "a"));
  EXPECT_TRUE(back.state.authorizer_for(app).check_key_access(mode::write, "a"));
  EXPECT_TRUE(back.state.authorizer_for(app).check_range_access(mode::read, {"y", ""}));
  EXPECT_FALSE(back.state.authorizer_for(app).check_key_access(mode::write, "y"));
  EXPECT_FALSE(back.state.authorizer_for(app).check_key_access(mode::read, "b"));
  EXPECT_EQ(back.state.auth_registry().find_user("app")->password_hash, "hash");
  const principal of_old_token{proof::jwt, "app", 500};
  EXPECT_EQ(back.state.authorizer_for(of_old_token).require_authenticated_user().error().code,
            errc::outdated_token);
}

TEST(an_etcd_snapshot, advances_revisions_by_its_age_if_quorate_saved_it) {
  const auto image = sample_backup{}.snapshot_bytes();
  const auto outline = machine::view_snapshot(image).value();
  file_header about;
  about.is_etcd_snapshot = true;
  about.created_ms = import_etcd_file(
                       encode_bolt_file(etcd::buckets_of(outline, log_index{9}, backup_created_ms),
                                        4'096))
                       ->saved_at_ms;
  EXPECT_EQ(restore_revision_jump(about, backup_created_ms + 1'000),
            machine::recovery_revision_jump + 1'000'000);
}

TEST(an_etcd_snapshot, without_a_date_keeps_revisions_within_14_digits_until_2039) {
  file_header about;
  about.is_etcd_snapshot = true;
  constexpr std::uint64_t in_2039_ms = 2'177'452'800'000;
  EXPECT_LT(restore_revision_jump(about, in_2039_ms), 100'000'000'000'000U);
  EXPECT_EQ(restore_revision_jump(about, in_2039_ms + 1'000)
              - restore_revision_jump(about, in_2039_ms),
            100'000U);
  EXPECT_EQ(restore_revision_jump(about, 0), machine::recovery_revision_jump);
}

TEST(an_etcd_snapshot, starts_at_a_higher_revision_when_restored_later) {
  file_header about;
  about.is_etcd_snapshot = true;
  constexpr std::uint64_t in_2027_ms = 1'800'000'000'000;
  EXPECT_EQ(restore_revision_jump(about, in_2027_ms + 1'000)
              - restore_revision_jump(about, in_2027_ms),
            1'000'000U);
  // JavaScript numbers represent this exactly.
  EXPECT_LT(restore_revision_jump(about, in_2027_ms), std::uint64_t{1} << 48);
}

} // namespace
} // namespace quorate::backup
