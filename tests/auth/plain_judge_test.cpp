// Drawn rights and drawn requests of each kind, beside a judge that looks at every key by itself.
#include "runtime/base/random.hpp"
#include "tests/auth/guarded_store.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace quorate::auth {
namespace {

/// All ranges begin and end at one of these, so what holds of them holds of the keys between.
const std::vector<std::string> all_keys{{'\0'},      "a", {'a', '\0'}, "aa", {'a', 'a', '\0'}, "b",
                                        {'b', '\0'}, "c", {'c', '\0'}};

class drawn_requests : public guarded_store {
public:
  explicit drawn_requests(std::uint64_t seed) : draw_(seed) {
    apply({operation::add_role, {}, "other"});
  }

  void change_rights() {
    const std::string role = draw_.chance(50) ? "shop" : "other";
    const auto keys = range();
    if (draw_.chance(10)) {
      const bool has = roles_.insert(role).second || roles_.erase(role) == 0;
      apply({has ? operation::grant_role : operation::revoke_role, "ann", role});
    } else if (draw_.chance(50) && !granted_.empty()) {
      const auto [of, from, to] = std::next(granted_.begin(),
                                            static_cast<long>(draw_.below(granted_.size())))
                                    ->first;
      granted_.erase({of, from, to});
      apply({operation::revoke_keys, {}, of, {}, {mode::read, {from, to}}});
    } else {
      grant_to(role, granted_[{role, keys.from, keys.to}] = static_cast<mode>(draw_.between(1, 3)),
               keys);
    }
    execute(kv::lease_grant{lease(), 60'000});
    execute(only_step(put_of(key(), lease())));
  }

  /// Asks for something of that kind. `permitted` is the plain judge's verdict.
  errc request(std::size_t kind) {
    permitted = true;
    const auto which = lease();
    switch (kind) {
    case 0: {
      const bool is_conditional = draw_.chance(50);
      const auto name = need_key(mode::write, is_conditional);
      const kv::precondition pre{is_conditional ? kv::condition::matches : kv::condition::none,
                                 revision{is_conditional ? 1U : 0U}};
      return draw_.chance(50) ? write(kv::put{name, "v", pre}, ann)
                              : write(kv::erase{name, pre}, ann);
    }
    case 1:
      return ask(kv::range_request{query_of(need(mode::read, range()))}, ann);
    case 2:
      return ask(kv::txn_read_request{transaction(false)}, ann);
    case 3:
      return execute(transaction(true), ann);
    case 4:
      return execute(kv::lease_revocation{need_lease(mode::write, which)}, ann);
    case 5:
      return ask(kv::lease_request{need_lease(mode::read, which), true}, ann);
    case 6:
      need_lease(mode::read, lease_id{1});
      need_lease(mode::read, lease_id{2});
      return ask(kv::lease_request{}, ann);
    case 7: // As a watch and a keep-alive are judged.
      return draw_.chance(50) ? state.authorizer_for(ann)
                                  .check_range(mode::read, need(mode::read, range()))
                                  .error()
                                  .code
                              : state.authorizer_for(ann)
                                  .check_lease_keys(mode::write, need_lease(mode::write, which))
                                  .error()
                                  .code;
    default:
      permitted = false;
      return draw_.chance(50) ? execute(kv::compaction{revision{1}}, ann)
                              : apply({operation::add_role, {}, "own"}, ann);
    }
  }

  static constexpr std::size_t kinds = 9;
  bool permitted = true;

private:
  const std::string& key() {
    return all_keys[draw_.below(all_keys.size())];
  }
  lease_id lease() {
    return lease_id{draw_.between(1, 2)};
  }
  kv::key_range range() {
    const auto& from = key();
    const auto& to = key();
    return {from, from < to ? to : draw_.chance(70) ? from + '\0' : std::string{}};
  }

  bool allows(mode wanted, const std::string& name) const {
    return std::any_of(granted_.begin(), granted_.end(), [&](const auto& each) {
      const auto& [role, from, to] = each.first;
      return roles_.count(role) != 0 && (each.second == wanted || each.second == mode::read_write)
             && from <= name && (to.empty() || name < to);
    });
  }
  kv::key_range need(mode wanted, kv::key_range keys) {
    for (const auto& each : all_keys)
      for (const auto& name : {each, each + '\0'})
        if (keys.from <= name && (keys.to.empty() || name < keys.to) && !allows(wanted, name))
          permitted = false;
    return keys;
  }
  std::string need_key(mode wanted, bool is_read_too) {
    const auto keys = need(wanted, kv::single_key(key()));
    return (is_read_too ? need(mode::read, keys) : keys).from;
  }
  lease_id need_lease(mode wanted, lease_id which) {
    if (const auto* held = state.store().leases().find(which))
      for (const auto* name : held->keys)
        need(wanted, kv::single_key(*name));
    return which;
  }

  kv::txn_step step(bool writes) {
    const bool previous = draw_.chance(30);
    if (!writes)
      return query_of(need(mode::read, range()));
    if (draw_.chance(60))
      return put_of(need_key(mode::write, previous),
                    draw_.chance(30) ? need_lease(mode::write, lease()) : lease_id{}, previous);
    const auto keys = need(mode::write, range());
    return kv::erase_step{previous ? need(mode::read, keys) : keys, previous};
  }
  /// Up to three blocks within each other, of which one writes.
  kv::txn transaction(bool writes) {
    kv::txn out;
    out.blocks.resize(draw_.between(1, 3));
    const auto writer = draw_.below(out.blocks.size());
    for (std::uint32_t i = 0; i < out.blocks.size(); ++i) {
      auto& block = out.blocks[i];
      if (draw_.chance(30))
        block.conditions.push_back(
          {need(mode::read, range()), kv::compare_target::version, kv::relation::equal, 0, {}});
      if (i == writer || draw_.chance(30))
        (draw_.chance(50) ? block.then : block.otherwise).push_back(step(writes && i == writer));
      if (i + 1 < out.blocks.size())
        (draw_.chance(50) ? block.then : block.otherwise).emplace_back(kv::block_step{i + 1});
    }
    return out;
  }

  base::random draw_;
  std::set<std::string> roles_{"shop"};
  std::map<std::tuple<std::string, std::string, std::string>, mode> granted_;
};

TEST(the_plain_judge, agrees_on_each_kind_of_request) {
  std::map<std::pair<std::size_t, bool>, int> seen;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    drawn_requests store{seed};
    for (int round = 0; round < 30; ++round) {
      store.change_rights();
      for (std::size_t kind = 0; kind < drawn_requests::kinds; ++kind) {
        const auto outcome = store.request(kind);
        ASSERT_EQ(outcome != errc::not_authorised, store.permitted)
          << "seed " << seed << ", round " << round << ", kind " << kind;
        ++seen[{kind, store.permitted}];
      }
    }
  }
  EXPECT_EQ(seen.size(), 2 * drawn_requests::kinds - 1);
  for (const auto& [which, times] : seen)
    EXPECT_GT(times, 100) << "kind " << which.first << ", permitted " << which.second;
}

} // namespace
} // namespace quorate::auth
