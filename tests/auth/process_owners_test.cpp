#include "runtime/auth/process_owners.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::auth {
namespace {

class presence_entry_owners : public testing::Test {
protected:
  presence_entry_owners() {
    store.enable_history();
    store.execute(kv::change{kv::lease_grant{lease, 60'000}});
  }

  static std::string presence_key_of(int process) {
    return std::string{kv::process_key_prefix} + std::to_string(process);
  }
  void apply_as_user(const std::string& user, const kv::txn_step& step) {
    const kv::txn transaction{{{{}, {step}, {}}}};
    const auto vacant = process_owners::find_entries_claimed_by_txn(store, transaction);
    ASSERT_EQ(store.execute(kv::change{transaction}).outcome, errc::none);
    for (const auto& key : vacant)
      owners.record_owner(store, key, user);
  }
  void put(const std::string& user, int process) {
    apply_as_user(user, kv::put_step{presence_key_of(process), {}, lease, false, false, false});
  }
  void erase(int process) {
    apply_as_user("root", kv::erase_step{kv::single_key(presence_key_of(process)), false});
  }

  const lease_id lease{7};
  kv::store store;
  process_owners owners;
};

TEST_F(presence_entry_owners, are_the_creators_until_the_key_is_deleted) {
  put("ann", 1);
  put("bob", 1);
  EXPECT_TRUE(owners.is_owner(store, presence_key_of(1), "ann"));
  EXPECT_FALSE(owners.is_owner(store, presence_key_of(1), "bob"));
  erase(1);
  put("bob", 1);
  EXPECT_FALSE(owners.is_owner(store, presence_key_of(1), "ann"));
}

TEST_F(presence_entry_owners, stay_bounded_under_churn_and_survive_a_snapshot) {
  put("ann", 0);
  for (int process = 1; process < 1'000; ++process) {
    put("bob", process);
    erase(process);
  }
  const auto bytes = base::encode(owners);
  EXPECT_LT(bytes.size(), 64 * (presence_key_of(999).size() + 16));
  const auto loaded = base::decode<process_owners>(bytes).value();
  EXPECT_TRUE(loaded.is_owner(store, presence_key_of(0), "ann"));
  EXPECT_EQ(loaded.state_hash(), owners.state_hash());
  EXPECT_FALSE(base::decode<process_owners>(bytes.substr(0, bytes.size() - 1)));
}

} // namespace
} // namespace quorate::auth
