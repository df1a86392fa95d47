// Compares ranges, transactions and history with a reference model that copies its whole content on
// each write.
#include "runtime/base/codec.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "tests/kv/naive_store.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>

namespace quorate::kv {
namespace {

class store_model_checker {
public:
  explicit store_model_checker(std::uint64_t seed) : rng_(seed) {
    store_.enable_history();
  }

  void run_random_operation() {
    switch (rng_.below(10)) {
    case 0:
      return compact();
    case 1:
      return grant_or_revoke_lease();
    case 2:
      return save_and_load();
    case 3:
    case 4:
    case 5:
      return write_random_key();
    default:
      return write_transaction();
    }
  }

  void compare_with_model() {
    ASSERT_EQ(store_.current_revision().value, model_.current_revision());
    for (int i = 0; i < 4; ++i) {
      const auto query = random_query();
      const auto found = store_.range(query);
      if (query.at_revision
          && (query.at_revision < store_.oldest_revision_in_memory()
              || query.at_revision > store_.current_revision())) {
        ASSERT_FALSE(found);
        ASSERT_EQ(found.error().at, query.at_revision > store_.current_revision()
                                      ? store_.current_revision()
                                      : store_.oldest_revision_in_memory());
        continue;
      }
      ASSERT_TRUE(found) << to_string(found.error());
      const auto& then = model_.at_revision(query.at_revision.value);
      ASSERT_EQ(found->records, expected_records(then, query)) << "at " << query.at_revision.value;
      auto all = query;
      all.limit = 0;
      ASSERT_EQ(found->has_more, found->records.size() < expected_records(then, all).size());
      if (query.with_count) {
        range_query bare;
        bare.keys = query.keys;
        ASSERT_EQ(found->count, expected_records(then, bare).size());
      }
    }
    compare_events();
  }

private:
  std::string random_key() {
    return std::string(1, static_cast<char>('a' + rng_.below(5)))
           + (rng_.chance(50) ? std::string(1, static_cast<char>('a' + rng_.below(2))) : "");
  }
  std::string random_value() {
    return std::string(rng_.below(4), static_cast<char>('v' + rng_.below(3)));
  }
  key_range random_range() {
    if (rng_.chance(30))
      return single_key(random_key());
    return {rng_.chance(20) ? "" : random_key(), rng_.chance(30) ? "" : random_key()};
  }

  range_query random_query() {
    range_query out;
    out.keys = random_range();
    out.at_revision = revision{rng_.chance(50) ? 0 : rng_.below(model_.current_revision() + 3)};
    out.limit = rng_.chance(50) ? 0 : rng_.below(5);
    out.sort_by = static_cast<sort_target>(rng_.chance(60) ? 1 : rng_.between(1, 5));
    out.descending = rng_.chance(40);
    out.keys_only = rng_.chance(20);
    out.with_count = rng_.chance(50);
    if (rng_.chance(20))
      out.min_mod_revision = revision{rng_.below(model_.current_revision() + 1)};
    if (rng_.chance(20))
      out.max_create_revision = revision{rng_.below(model_.current_revision() + 1)};
    return out;
  }

  void write_random_key() {
    const auto target = random_key();
    naive_store::scoped_transaction model{model_};
    if (rng_.chance(30)) {
      store_.apply(erase{target, {}});
      return model.erase(single_key(target));
    }
    const auto has = random_value();
    store_.apply(put{target, has, {}});
    model.put(target, has);
  }

  /// Executes a random transaction whose branch depends on a key's version.
  void write_transaction() {
    txn transaction;
    auto& block = transaction.blocks.emplace_back();
    const auto compared_key = random_key();
    const auto version = rng_.below(3);
    block.conditions.push_back(
      {single_key(compared_key), compare_target::version, relation::equal, version, {}});
    for (auto* branch : {&block.then, &block.otherwise})
      for (std::uint64_t i = rng_.below(4); i > 0; --i)
        branch->push_back(random_step());
    if (!check_txn(transaction))
      return;
    naive_store::scoped_transaction model{model_};
    const auto is = model.content().count(compared_key) != 0
                      ? model.content().at(compared_key).version
                      : 0;
    const auto done = store_.execute(change{transaction});
    ASSERT_EQ(done.outcome, errc::none);
    ASSERT_EQ(done.results.blocks.at(0).succeeded, is == version);
    const auto& steps = is == version ? block.then : block.otherwise;
    for (std::size_t i = 0; i < steps.size(); ++i)
      ASSERT_NO_FATAL_FAILURE(replay_on_model(steps[i], done.results.blocks[0].steps.at(i), model));
  }

  txn_step random_step() {
    if (rng_.chance(20))
      return range_query{
        random_range(), {}, 0, sort_target::key, false, false, false, false, {}, {}, {}, {}};
    if (rng_.chance(30))
      return erase_step{random_range(), true};
    const auto lease = leases_.empty() || rng_.chance(50) ? 0 : leases_[rng_.below(leases_.size())];
    return put_step{random_key(), random_value(), lease_id{lease}, false, false, true};
  }

  static void replay_on_model(const txn_step& action, const txn_step_result& done,
                              naive_store::scoped_transaction& model) {
    const auto before = model.content();
    if (const auto* put = std::get_if<put_step>(&action)) {
      model.put(put->key, std::string{put->value.view()}, put->lease.value);
      const auto& was = std::get<put_done>(done).previous;
      ASSERT_EQ(was.has_value(), before.count(put->key) != 0);
      if (was) {
        ASSERT_EQ(*was, before.at(put->key));
      }
    } else if (const auto* erased = std::get_if<erase_step>(&action)) {
      model.erase(erased->keys);
      range_query all;
      all.keys = erased->keys;
      ASSERT_EQ(std::get<erase_done>(done).previous, expected_records(before, all));
    } else {
      ASSERT_EQ(std::get<range_result>(done).records,
                expected_records(before, std::get<range_query>(action)));
    }
  }

  void grant_or_revoke_lease() {
    if (leases_.empty() || rng_.chance(60)) {
      const auto id = ++last_lease_id_;
      ASSERT_EQ(store_.execute(lease_grant{lease_id{id}, 5'000}).outcome, errc::none);
      leases_.push_back(id);
      return;
    }
    const auto index = rng_.below(leases_.size());
    const lease_id id{leases_[index]};
    leases_.erase(leases_.begin() + static_cast<std::ptrdiff_t>(index));
    if (rng_.chance(50)) {
      ASSERT_EQ(store_.execute(lease_revocation{id}).outcome, errc::none);
    } else {
      store_.execute(housekeeping{{}, {id}});
    }
    naive_store::scoped_transaction model{model_};
    const auto before = model.content();
    for (const auto& [at, x] : before)
      if (x.lease == id)
        model.erase(single_key(at));
  }

  void compact() {
    const revision to{rng_.between(1, model_.current_revision())};
    const auto before = store_.oldest_revision_in_memory();
    const auto done = store_.execute(compaction{to});
    ASSERT_EQ(done.outcome, to > before ? errc::none : errc::compacted);
    ASSERT_EQ(store_.oldest_revision_in_memory(), std::max(to, before));
  }

  /// Saves a snapshot incrementally while writing, and checks that the snapshot holds the state
  /// from when saving began.
  void save_and_load() {
    const auto hash = store_.state_hash();
    const auto expected = base::encode(store_);
    std::string bytes;
    const auto most = store_.snapshot_bytes_max();
    store_.begin_snapshot();
    while (!store_.continue_snapshot(bytes, rng_.between(1, 60)))
      write_random_key();
    ASSERT_EQ(bytes, expected);
    ASSERT_LE(bytes.size(), most);
    auto loaded = store::load(expected);
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    ASSERT_EQ(loaded->state_hash(), hash);
    ASSERT_EQ(base::encode(*loaded), expected);
    const auto now = base::encode(store_);
    if (rng_.chance(50))
      store_ = store::load(now).value();
    ASSERT_EQ(base::encode(store_), now);
  }

  /// Checks that each revision's events transform the previous state into the model's state.
  void compare_events() {
    const auto& events = store_.events();
    auto next = events.first_at_or_after(store_.oldest_event_revision());
    for (auto rev = store_.oldest_event_revision().value; rev <= model_.current_revision(); ++rev) {
      auto then = rev == 1 ? naive_store::records_by_key{} : model_.at_revision(rev - 1);
      for (; next != events.end_event_number() && events.event_at(next).rev.value == rev; ++next) {
        const auto& has = events.content_after(next);
        const auto& key = events.event_at(next).key->first;
        ASSERT_EQ(!has, events.event_at(next).is_deletion);
        if (has) {
          then[key] = {key,         has.value.bytes(), has.create_revision, has.mod_revision,
                       has.version, has.lease};
        } else {
          ASSERT_EQ(then.erase(key), 1u);
        }
      }
      ASSERT_EQ(then, model_.at_revision(rev)) << "at " << rev;
    }
  }

  base::random rng_;
  store store_;
  naive_store model_;
  std::vector<std::uint64_t> leases_;
  std::uint64_t last_lease_id_ = 0;
};

TEST(a_store_with_history, matches_the_reference_model) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    store_model_checker both{seed};
    for (int i = 0; i < 40; ++i) {
      ASSERT_NO_FATAL_FAILURE(both.run_random_operation());
      ASSERT_NO_FATAL_FAILURE(both.compare_with_model());
    }
  }
}

} // namespace
} // namespace quorate::kv
