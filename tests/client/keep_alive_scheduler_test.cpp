// Tests when keep-alives are scheduled, and when a lease is considered expired.
#include "runtime/client/keep_alive_scheduler.hpp"

#include "runtime/base/random.hpp"
#include "runtime/kv/lease_ids.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace quorate::client_side {
namespace {

using lease_ids = std::vector<lease_id>;

constexpr lease_id lease_a{1};
constexpr lease_id lease_b{2};
constexpr lease_id lease_c{3};

TEST(a_lease, is_renewed_after_a_third_of_its_ttl) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 100);
  EXPECT_EQ(subject.next_due_ms(), 3'100u);
  EXPECT_EQ(subject.take_leases_to_renew(3'099), lease_ids{});
  EXPECT_EQ(subject.take_leases_to_renew(3'100), lease_ids{lease_a});
  EXPECT_EQ(subject.take_leases_to_renew(3'100), lease_ids{}) << "a request for it is under way";
  subject.on_renewed(lease_a, 9'000, 3'100);
  EXPECT_EQ(subject.next_due_ms(), 6'100u);
}

TEST(a_lease, expires_one_ttl_after_the_last_successful_renewal_was_sent) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 100);
  EXPECT_EQ(subject.take_leases_to_renew(3'100), lease_ids{lease_a});
  subject.on_renewed(lease_a, 9'000, 3'100);
  EXPECT_EQ(subject.take_leases_to_renew(6'100), lease_ids{lease_a}); // No reply arrives.
  EXPECT_EQ(subject.next_due_ms(), 12'100u);
  EXPECT_EQ(subject.take_expired_leases(12'099), lease_ids{});
  EXPECT_EQ(subject.take_expired_leases(12'100), lease_ids{lease_a});
  EXPECT_EQ(subject.next_due_ms(), std::nullopt);
}

TEST(a_lease, is_retried_soon_after_a_failed_renewal) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 0);
  EXPECT_EQ(subject.take_leases_to_renew(3'000), lease_ids{lease_a});
  subject.on_renewal_failed({lease_a, lease_b}, 3'010);
  ASSERT_TRUE(subject.next_due_ms());
  EXPECT_GT(*subject.next_due_ms(), 3'010u);
  EXPECT_LT(*subject.next_due_ms(), 4'000u);
  EXPECT_EQ(subject.take_leases_to_renew(4'000), lease_ids{lease_a});
}

TEST(a_lease, keeps_its_expiry_after_a_stale_reply) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 0);
  subject.on_renewed(lease_a, 9'000, 5'000);
  subject.on_renewed(lease_a, 9'000, 3'000); // A late reply to an earlier request.
  EXPECT_EQ(subject.take_expired_leases(13'999), lease_ids{});
  EXPECT_EQ(subject.take_expired_leases(14'000), lease_ids{lease_a});
}

TEST(a_lease, neither_renews_nor_expires_after_removal) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 0);
  subject.remove(lease_a);
  subject.remove(lease_b);
  EXPECT_EQ(subject.take_leases_to_renew(100'000), lease_ids{});
  EXPECT_EQ(subject.take_expired_leases(100'000), lease_ids{});
}

TEST(leases, that_are_due_soon_are_kept_alive_together) {
  keep_alive_scheduler subject;
  subject.on_renewed(lease_a, 9'000, 0);
  subject.on_renewed(lease_b, 9'000, 900);
  subject.on_renewed(lease_c, 9'000, 2'000);
  EXPECT_EQ(subject.take_leases_to_renew(3'000), (lease_ids{lease_a, lease_b}));
  EXPECT_EQ(subject.take_leases_to_renew(5'000), lease_ids{lease_c});
}

TEST(random_lease_ids, lie_between_2_pow_53_and_2_pow_63) {
  base::random rng{7};
  for (int i = 0; i < 10'000; ++i) {
    const auto id = kv::random_lease_id(rng.next()).value;
    ASSERT_GT(id, std::uint64_t{1} << 53);
    ASSERT_LT(id, std::uint64_t{1} << 63);
  }
  EXPECT_GT(kv::random_lease_id(0).value, std::uint64_t{1} << 53);
  EXPECT_LT(kv::random_lease_id(~std::uint64_t{0}).value, std::uint64_t{1} << 63);
}

} // namespace
} // namespace quorate::client_side
