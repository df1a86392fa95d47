// Compares the authorizer with a reference model that checks each key separately, on random
// permissions and requests.
#include "runtime/base/random.hpp"
#include "tests/auth/auth_store.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

namespace quorate::auth {
namespace {

/// All generated ranges start and end at these keys, so checking them covers the keys in between.
const std::vector<std::string> all_keys{{'\0'},      "a", {'a', '\0'}, "aa", {'a', 'a', '\0'}, "b",
                                        {'b', '\0'}, "c", {'c', '\0'}};

class random_request_generator : public auth_store {
public:
  explicit random_request_generator(std::uint64_t seed) : rng_(seed) {
    apply({operation::add_role, {}, "other"});
  }

  void change_permissions() {
    const std::string role = rng_.chance(50) ? "shop" : "other";
    const auto keys = random_range();
    if (rng_.chance(10)) {
      const bool has = roles_.insert(role).second || roles_.erase(role) == 0;
      apply({has ? operation::grant_role : operation::revoke_role, "ann", role});
    } else if (rng_.chance(50) && !granted_permissions_.empty()) {
      const auto [role_name, from,
                  to] = std::next(granted_permissions_.begin(),
                                  static_cast<long>(rng_.below(granted_permissions_.size())))
                          ->first;
      granted_permissions_.erase({role_name, from, to});
      apply({operation::revoke_keys, {}, role_name, {}, {mode::read, {from, to}}});
    } else {
      grant_permission(
        role,
        granted_permissions_[{role, keys.from, keys.to}] = static_cast<mode>(rng_.between(1, 3)),
        keys);
    }
    execute(kv::lease_grant{random_lease(), 60'000});
    execute(single_step_txn(make_put_step(random_key(), random_lease())));
  }

  /// Sends a random request of the given kind, and sets `is_permitted_by_model` to the reference
  /// model's decision.
  errc send_random_request(std::size_t kind) {
    is_permitted_by_model = true;
    const auto id = random_lease();
    switch (kind) {
    case 0: {
      const bool is_conditional = rng_.chance(50);
      const auto name = check_random_key_in_model(mode::write, is_conditional);
      const kv::precondition pre{is_conditional ? kv::condition::matches : kv::condition::none,
                                 revision{is_conditional ? 1U : 0U}};
      return rng_.chance(50) ? write(kv::put{name, "v", pre}, ann)
                             : write(kv::erase{name, pre}, ann);
    }
    case 1:
      return authorize(
        kv::range_request{make_range_query(check_range_in_model(mode::read, random_range()))}, ann);
    case 2:
      return authorize(kv::txn_read_request{random_transaction(false)}, ann);
    case 3:
      return execute(random_transaction(true), ann);
    case 4:
      return execute(kv::lease_revocation{check_lease_in_model(mode::write, id)}, ann);
    case 5:
      return authorize(kv::lease_request{check_lease_in_model(mode::read, id), true}, ann);
    case 6:
      check_lease_in_model(mode::read, lease_id{1});
      check_lease_in_model(mode::read, lease_id{2});
      return authorize(kv::lease_request{}, ann);
    case 7: // The checks used for a watch and for a keep-alive.
      return rng_.chance(50)
               ? state.authorizer_for(ann)
                   .check_range_access(mode::read, check_range_in_model(mode::read, random_range()))
                   .error()
                   .code
               : state.authorizer_for(ann)
                   .check_lease_keys_access(mode::write, check_lease_in_model(mode::write, id))
                   .error()
                   .code;
    default:
      is_permitted_by_model = false;
      return rng_.chance(50) ? execute(kv::compaction{revision{1}}, ann)
                             : apply({operation::add_role, {}, "own"}, ann);
    }
  }

  static constexpr std::size_t request_kind_count = 9;
  bool is_permitted_by_model = true;

private:
  const std::string& random_key() {
    return all_keys[rng_.below(all_keys.size())];
  }
  lease_id random_lease() {
    return lease_id{rng_.between(1, 2)};
  }
  kv::key_range random_range() {
    const auto& from = random_key();
    const auto& to = random_key();
    return {from, from < to ? to : rng_.chance(70) ? from + '\0' : std::string{}};
  }

  bool model_allows(mode access, const std::string& name) const {
    return std::any_of(
      granted_permissions_.begin(), granted_permissions_.end(), [&](const auto& each) {
        const auto& [role, from, to] = each.first;
        return roles_.count(role) != 0 && (each.second == access || each.second == mode::read_write)
               && from <= name && (to.empty() || name < to);
      });
  }
  kv::key_range check_range_in_model(mode access, kv::key_range keys) {
    for (const auto& each : all_keys)
      for (const auto& name : {each, each + '\0'})
        if (keys.from <= name && (keys.to.empty() || name < keys.to) && !model_allows(access, name))
          is_permitted_by_model = false;
    return keys;
  }
  std::string check_random_key_in_model(mode access, bool is_read_too) {
    const auto keys = check_range_in_model(access, kv::single_key(random_key()));
    return (is_read_too ? check_range_in_model(mode::read, keys) : keys).from;
  }
  lease_id check_lease_in_model(mode access, lease_id id) {
    if (const auto* held = state.store().leases().find(id))
      for (const auto* name : held->keys)
        check_range_in_model(access, kv::single_key(*name));
    return id;
  }

  kv::txn_step random_txn_step(bool writes) {
    const bool previous = rng_.chance(30);
    if (!writes)
      return make_range_query(check_range_in_model(mode::read, random_range()));
    if (rng_.chance(60))
      return make_put_step(
        check_random_key_in_model(mode::write, previous),
        rng_.chance(30) ? check_lease_in_model(mode::write, random_lease()) : lease_id{}, previous);
    const auto keys = check_range_in_model(mode::write, random_range());
    return kv::erase_step{previous ? check_range_in_model(mode::read, keys) : keys, previous};
  }
  /// Generates up to three nested blocks, at most one of which writes.
  kv::txn random_transaction(bool writes) {
    kv::txn out;
    out.blocks.resize(rng_.between(1, 3));
    const auto writer = rng_.below(out.blocks.size());
    for (std::uint32_t i = 0; i < out.blocks.size(); ++i) {
      auto& block = out.blocks[i];
      if (rng_.chance(30))
        block.conditions.push_back({check_range_in_model(mode::read, random_range()),
                                    kv::compare_target::version,
                                    kv::relation::equal,
                                    0,
                                    {}});
      if (i == writer || rng_.chance(30))
        (rng_.chance(50) ? block.then : block.otherwise)
          .push_back(random_txn_step(writes && i == writer));
      if (i + 1 < out.blocks.size())
        (rng_.chance(50) ? block.then : block.otherwise).emplace_back(kv::block_step{i + 1});
    }
    return out;
  }

  base::random rng_;
  std::set<std::string> roles_{"shop"};
  std::map<std::tuple<std::string, std::string, std::string>, mode> granted_permissions_;
};

TEST(authorizer_model, agrees_on_each_kind_of_request) {
  std::map<std::pair<std::size_t, bool>, int> seen;
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    random_request_generator store{seed};
    for (int round = 0; round < 30; ++round) {
      store.change_permissions();
      for (std::size_t kind = 0; kind < random_request_generator::request_kind_count; ++kind) {
        const auto outcome = store.send_random_request(kind);
        ASSERT_EQ(outcome != errc::permission_denied, store.is_permitted_by_model)
          << "seed " << seed << ", round " << round << ", kind " << kind;
        ++seen[{kind, store.is_permitted_by_model}];
      }
    }
  }
  EXPECT_EQ(seen.size(), 2 * random_request_generator::request_kind_count - 1);
  for (const auto& [id, times] : seen)
    EXPECT_GT(times, 100) << "kind " << id.first << ", permitted " << id.second;
}

} // namespace
} // namespace quorate::auth
