// The unit test of docs/tutorial.md.
#include "tickets.hpp"

#include <gtest/gtest.h>
#include <quorate/testing/durable_set.hpp>

TEST(tickets, frees_only_the_seats_that_were_not_bought_in_time) {
  quorate::testing::durable_set subject{concerts, concert_behavior()};
  ASSERT_TRUE(subject.request("jazz", offer{3}));
  ASSERT_TRUE(subject.request("jazz", hold{"ann", 2}));
  ASSERT_TRUE(subject.request("jazz", hold{"bob", 1}));
  ASSERT_TRUE(subject.request("jazz", buy{"bob"}));
  subject.advance(std::chrono::minutes{10});
  EXPECT_EQ(subject.state("jazz")->available, 2);
  EXPECT_EQ(subject.request("jazz", buy{"ann"}).error().message, "nothing_held");
}
