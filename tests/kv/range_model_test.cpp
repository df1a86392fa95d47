// Ranges, transactions and history compared with a store that copies everything with each write.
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

class random_history {
public:
  explicit random_history(std::uint64_t seed) : draw_(seed) {
    fast_.begin_history();
  }

  void step() {
    switch (draw_.below(10)) {
    case 0:
      return compact();
    case 1:
      return change_a_lease();
    case 2:
      return save_and_load();
    case 3:
    case 4:
    case 5:
      return write_one();
    default:
      return write_several();
    }
  }

  void compare() {
    ASSERT_EQ(fast_.current().value, slow_.current());
    for (int i = 0; i < 4; ++i) {
      const auto query = random_query();
      const auto found = fast_.range(query);
      if (query.at_revision
          && (query.at_revision < fast_.readable_from() || query.at_revision > fast_.current())) {
        ASSERT_FALSE(found);
        ASSERT_EQ(found.error().at,
                  query.at_revision > fast_.current() ? fast_.current() : fast_.readable_from());
        continue;
      }
      ASSERT_TRUE(found) << to_string(found.error());
      const auto& then = slow_.at(query.at_revision.value);
      ASSERT_EQ(found->records, found_in(then, query)) << "at " << query.at_revision.value;
      auto all = query;
      all.limit = 0;
      ASSERT_EQ(found->more, found->records.size() < found_in(then, all).size());
      if (query.with_count) {
        range_query bare;
        bare.keys = query.keys;
        ASSERT_EQ(found->count, found_in(then, bare).size());
      }
    }
    compare_events();
  }

private:
  std::string key() {
    return std::string(1, static_cast<char>('a' + draw_.below(5)))
           + (draw_.chance(50) ? std::string(1, static_cast<char>('a' + draw_.below(2))) : "");
  }
  std::string value() {
    return std::string(draw_.below(4), static_cast<char>('v' + draw_.below(3)));
  }
  key_range keys() {
    if (draw_.chance(30))
      return single_key(key());
    return {draw_.chance(20) ? "" : key(), draw_.chance(30) ? "" : key()};
  }

  range_query random_query() {
    range_query out;
    out.keys = keys();
    out.at_revision = revision{draw_.chance(50) ? 0 : draw_.below(slow_.current() + 3)};
    out.limit = draw_.chance(50) ? 0 : draw_.below(5);
    out.sort_by = static_cast<ordering>(draw_.chance(60) ? 1 : draw_.between(1, 5));
    out.descending = draw_.chance(40);
    out.keys_only = draw_.chance(20);
    out.with_count = draw_.chance(50);
    if (draw_.chance(20))
      out.modified_min = revision{draw_.below(slow_.current() + 1)};
    if (draw_.chance(20))
      out.created_max = revision{draw_.below(slow_.current() + 1)};
    return out;
  }

  void write_one() {
    const auto at = key();
    naive_store::change model{slow_};
    if (draw_.chance(30)) {
      fast_.apply(erase{at, {}});
      return model.erase(single_key(at));
    }
    const auto has = value();
    fast_.apply(put{at, has, {}});
    model.put(at, has);
  }

  /// A branch that is taken or not by the version of some key.
  void write_several() {
    txn what;
    auto& block = what.blocks.emplace_back();
    const auto asked = key();
    const auto version = draw_.below(3);
    block.conditions.push_back(
      {single_key(asked), compare_target::version, relation::equal, version, {}});
    for (auto* branch : {&block.then, &block.otherwise})
      for (std::uint64_t i = draw_.below(4); i > 0; --i)
        branch->push_back(random_step());
    if (!check_txn(what))
      return;
    naive_store::change model{slow_};
    const auto is = model.now().count(asked) != 0 ? model.now().at(asked).version : 0;
    const auto done = fast_.execute(change{what});
    ASSERT_EQ(done.outcome, errc::none);
    ASSERT_EQ(done.results.blocks.at(0).succeeded, is == version);
    const auto& steps = is == version ? block.then : block.otherwise;
    for (std::size_t i = 0; i < steps.size(); ++i)
      ASSERT_NO_FATAL_FAILURE(repeat(steps[i], done.results.blocks[0].steps.at(i), model));
  }

  txn_step random_step() {
    if (draw_.chance(20))
      return range_query{keys(), {}, 0, ordering::key, false, false, false, false, {}, {}, {}, {}};
    if (draw_.chance(30))
      return erase_step{keys(), true};
    const auto lease = leases_.empty() || draw_.chance(50) ? 0
                                                           : leases_[draw_.below(leases_.size())];
    return put_step{key(), value(), lease_id{lease}, false, false, true};
  }

  static void repeat(const txn_step& what, const txn_step_result& done,
                     naive_store::change& model) {
    const auto before = model.now();
    if (const auto* put = std::get_if<put_step>(&what)) {
      model.put(put->key, std::string{put->value.view()}, put->lease.value);
      const auto& was = std::get<put_done>(done).previous;
      ASSERT_EQ(was.has_value(), before.count(put->key) != 0);
      if (was) {
        ASSERT_EQ(*was, before.at(put->key));
      }
    } else if (const auto* erased = std::get_if<erase_step>(&what)) {
      model.erase(erased->keys);
      range_query all;
      all.keys = erased->keys;
      ASSERT_EQ(std::get<erase_done>(done).previous, found_in(before, all));
    } else {
      ASSERT_EQ(std::get<range_result>(done).records,
                found_in(before, std::get<range_query>(what)));
    }
  }

  void change_a_lease() {
    if (leases_.empty() || draw_.chance(60)) {
      const auto id = ++last_lease_;
      ASSERT_EQ(fast_.execute(lease_grant{lease_id{id}, 5'000}).outcome, errc::none);
      leases_.push_back(id);
      return;
    }
    const auto which = draw_.below(leases_.size());
    const lease_id id{leases_[which]};
    leases_.erase(leases_.begin() + static_cast<std::ptrdiff_t>(which));
    if (draw_.chance(50)) {
      ASSERT_EQ(fast_.execute(lease_revocation{id}).outcome, errc::none);
    } else {
      fast_.execute(housekeeping{{}, {id}});
    }
    naive_store::change model{slow_};
    const auto before = model.now();
    for (const auto& [at, x] : before)
      if (x.lease == id)
        model.erase(single_key(at));
  }

  void compact() {
    const revision to{draw_.between(1, slow_.current())};
    const auto before = fast_.readable_from();
    const auto done = fast_.execute(compaction{to});
    ASSERT_EQ(done.outcome, to > before ? errc::none : errc::compacted);
    ASSERT_EQ(fast_.readable_from(), std::max(to, before));
  }

  /// In steps, with writes between them; the other one stands where this one stood.
  void save_and_load() {
    const auto hash = fast_.state_hash();
    const auto expected = base::encode(fast_);
    std::string bytes;
    const auto most = fast_.snapshot_bytes_max();
    fast_.begin_save();
    while (!fast_.save_some(bytes, draw_.between(1, 60)))
      write_one();
    ASSERT_EQ(bytes, expected);
    ASSERT_LE(bytes.size(), most);
    auto loaded = store::load(expected);
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    ASSERT_EQ(loaded->state_hash(), hash);
    ASSERT_EQ(base::encode(*loaded), expected);
    const auto now = base::encode(fast_);
    if (draw_.chance(50))
      fast_ = store::load(now).value();
    ASSERT_EQ(base::encode(fast_), now);
  }

  /// They lead from one revision to the next.
  void compare_events() {
    const auto& events = fast_.events();
    auto next = events.first_at_or_after(fast_.events_from());
    for (auto at = fast_.events_from().value; at <= slow_.current(); ++at) {
      auto then = at == 1 ? naive_store::table{} : slow_.at(at - 1);
      for (; next != events.end() && events.event_at(next).rev.value == at; ++next) {
        const auto& has = events.content_after(next);
        const auto& key = events.event_at(next).key->first;
        ASSERT_EQ(!has, events.event_at(next).erased);
        if (has) {
          then[key] = {key, has.value.bytes(), has.created, has.modified, has.version, has.lease};
        } else {
          ASSERT_EQ(then.erase(key), 1u);
        }
      }
      ASSERT_EQ(then, slow_.at(at)) << "at " << at;
    }
  }

  base::random draw_;
  store fast_;
  naive_store slow_;
  std::vector<std::uint64_t> leases_;
  std::uint64_t last_lease_ = 0;
};

TEST(a_store_with_history, agrees_with_one_that_copies_everything) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    random_history both{seed};
    for (int i = 0; i < 40; ++i) {
      ASSERT_NO_FATAL_FAILURE(both.step());
      ASSERT_NO_FATAL_FAILURE(both.compare());
    }
  }
}

} // namespace
} // namespace quorate::kv
