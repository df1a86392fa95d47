// Unit tests of the saga's handlers, which need no cluster.
#include "examples/saga/saga.hpp"

#include <gtest/gtest.h>
#include <quorate/testing/durable_set.hpp>

namespace saga {
namespace {

TEST(saga, refunds_an_order_that_expires_while_it_is_paid) {
  quorate::testing::durable_set subject{orders, order_behavior()};
  ASSERT_TRUE(subject.request("o1", place{{{"tea", 2}}, 100}));
  EXPECT_EQ(subject.sent<reserve>().at(0).key, "tea");
  subject.reply<reserve>("o1", {});
  EXPECT_EQ(subject.sent<charge>().at(0).message.cents, 100);
  subject.advance(std::chrono::minutes{1});
  EXPECT_EQ(subject.state("o1")->status, phase::expired);
  EXPECT_EQ(subject.sent<refund>().size(), 1U);
  subject.reply<charge>("o1", "a late receipt");
  EXPECT_EQ(subject.state("o1")->status, phase::expired);
  EXPECT_FALSE(subject.sent<settle>().at(0).message.is_sold);
}

TEST(saga, forgets_a_confirmed_order_after_30_days) {
  quorate::testing::durable_set subject{orders, order_behavior()};
  ASSERT_TRUE(subject.request("o1", place{{{"tea", 2}}, 100}));
  subject.reply<reserve>("o1", {});
  subject.reply<charge>("o1", "receipt");
  subject.advance(std::chrono::hours{29 * 24});
  EXPECT_EQ(subject.state("o1")->receipt, "receipt");
  subject.advance(std::chrono::hours{24});
  EXPECT_FALSE(subject.state("o1"));
}

TEST(saga, never_refunds_the_payment_of_a_confirmed_order) {
  // Like a restored store after an adoption, the order has an open charge beside a newer state.
  const auto confirm = [](order_entity& self, const restock&) {
    self->status = phase::confirmed;
    return stock{};
  };
  quorate::testing::durable_set subject{orders, order_behavior().on<restock>(confirm)};
  ASSERT_TRUE(subject.request("o1", place{{{"tea", 2}}, 100}));
  subject.reply<reserve>("o1", {});
  ASSERT_TRUE(subject.request("o1", restock{}));
  subject.reply<charge>("o1", "receipt");
  EXPECT_TRUE(subject.sent<refund>().empty());
}

TEST(saga, pays_a_reused_key_separately) {
  quorate::testing::durable_set subject{orders, order_behavior()};
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(subject.request("o1", place{{{"tea", 2}}, 100}));
    subject.reply<reserve>("o1", {});
    subject.reply<charge>("o1", "receipt");
    subject.advance(std::chrono::hours{30 * 24});
  }
  EXPECT_NE(subject.sent<charge>().at(0).message.payment,
            subject.sent<charge>().at(1).message.payment);
}

TEST(saga, releases_the_stock_without_a_refund_if_the_card_is_refused) {
  quorate::testing::durable_set subject{orders, order_behavior()};
  ASSERT_TRUE(subject.request("o1", place{{{"tea", 2}}, 100}));
  subject.reply<reserve>("o1", {});
  subject.reply<charge>("o1", quorate::refuse("declined"));
  EXPECT_EQ(subject.state("o1")->status, phase::declined);
  EXPECT_FALSE(subject.sent<settle>().at(0).message.is_sold);
  EXPECT_TRUE(subject.sent<refund>().empty());
}

TEST(saga, refuses_zero_pieces_and_an_order_that_was_cancelled_in_advance) {
  quorate::testing::durable_set subject{orders, order_behavior()};
  EXPECT_EQ(subject.request("o1", place{{{"tea", 0}}, 100}).error().message, "invalid_order");
  EXPECT_EQ(subject.request("o1", cancel{}).value(), phase::cancelled);
  EXPECT_EQ(subject.request("o1", place{{{"tea", 2}}, 100}).error().message, "cancelled");
}

TEST(saga, refuses_a_reservation_beyond_the_stock) {
  quorate::testing::durable_set subject{stocks, stock_behavior()};
  ASSERT_TRUE(subject.request("tea", restock{3}));
  EXPECT_TRUE(subject.deliver("tea", reserve{2}, "o1"));
  EXPECT_EQ(subject.deliver("tea", reserve{2}, "o2").error().message, "sold_out");
  EXPECT_TRUE(subject.deliver("tea", settle{false}, "o1"));
  EXPECT_EQ(subject.state("tea")->available, 3);
}

} // namespace
} // namespace saga
