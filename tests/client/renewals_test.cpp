// When leases are kept alive, and when they count as lost.
#include "runtime/client/renewals.hpp"

#include "runtime/base/random.hpp"
#include "runtime/kv/lease_ids.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace quorate::client_side {
namespace {

using ids = std::vector<lease_id>;

constexpr lease_id a{1};
constexpr lease_id b{2};
constexpr lease_id c{3};

TEST(a_lease, is_kept_alive_every_third_of_its_time) {
  renewals subject;
  subject.renewed(a, 9'000, 100);
  EXPECT_EQ(subject.next_due_ms(), 3'100u);
  EXPECT_EQ(subject.take_due(3'099), ids{});
  EXPECT_EQ(subject.take_due(3'100), ids{a});
  EXPECT_EQ(subject.take_due(3'100), ids{}) << "a request for it is under way";
  subject.renewed(a, 9'000, 3'100);
  EXPECT_EQ(subject.next_due_ms(), 6'100u);
}

TEST(a_lease, is_lost_when_its_time_is_over_since_it_was_asked_for) {
  renewals subject;
  subject.renewed(a, 9'000, 100);
  EXPECT_EQ(subject.take_due(3'100), ids{a});
  subject.renewed(a, 9'000, 3'100);
  EXPECT_EQ(subject.take_due(6'100), ids{a}); // Nobody answers.
  EXPECT_EQ(subject.next_due_ms(), 12'100u);
  EXPECT_EQ(subject.take_expired(12'099), ids{});
  EXPECT_EQ(subject.take_expired(12'100), ids{a});
  EXPECT_EQ(subject.next_due_ms(), std::nullopt);
}

TEST(a_lease, is_asked_for_again_soon_after_a_request_that_failed) {
  renewals subject;
  subject.renewed(a, 9'000, 0);
  EXPECT_EQ(subject.take_due(3'000), ids{a});
  subject.renewal_failed({a, b}, 3'010);
  ASSERT_TRUE(subject.next_due_ms());
  EXPECT_GT(*subject.next_due_ms(), 3'010u);
  EXPECT_LT(*subject.next_due_ms(), 4'000u);
  EXPECT_EQ(subject.take_due(4'000), ids{a});
}

TEST(a_lease, that_was_answered_late_does_not_get_time_that_it_has_not) {
  renewals subject;
  subject.renewed(a, 9'000, 0);
  subject.renewed(a, 9'000, 5'000);
  subject.renewed(a, 9'000, 3'000); // The answer of an earlier request.
  EXPECT_EQ(subject.take_expired(13'999), ids{});
  EXPECT_EQ(subject.take_expired(14'000), ids{a});
}

TEST(a_lease, that_its_user_has_ended_is_neither_kept_nor_lost) {
  renewals subject;
  subject.renewed(a, 9'000, 0);
  subject.remove(a);
  subject.remove(b);
  EXPECT_EQ(subject.take_due(100'000), ids{});
  EXPECT_EQ(subject.take_expired(100'000), ids{});
}

TEST(leases, that_are_due_soon_are_kept_alive_together) {
  renewals subject;
  subject.renewed(a, 9'000, 0);
  subject.renewed(b, 9'000, 900);
  subject.renewed(c, 9'000, 2'000);
  EXPECT_EQ(subject.take_due(3'000), (ids{a, b}));
  EXPECT_EQ(subject.take_due(5'000), ids{c});
}

TEST(ids_of_leases, are_positive_and_beyond_small_numbers) {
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
