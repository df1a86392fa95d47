// Unit tests of the saga's handlers, which need no cluster.
#include "examples/saga/saga.hpp"

#include <gtest/gtest.h>
#include <quorate/testing/durable_set.hpp>

#include <set>
#include <string>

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
    return stock_v1{};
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

TEST(saga, counts_a_repeated_reservation_or_settlement_once) {
  quorate::testing::durable_set subject{stocks, stock_behavior()};
  ASSERT_TRUE(subject.request("tea", restock{3}));
  EXPECT_TRUE(subject.deliver("tea", reserve{2}, "o1"));
  EXPECT_TRUE(subject.deliver("tea", reserve{3}, "o1"));
  EXPECT_FALSE(subject.deliver("tea", reserve{4}, "o1")); // Keeps the reservation of 3.
  EXPECT_TRUE(subject.deliver("tea", settle{true}, "o1"));
  EXPECT_TRUE(subject.deliver("tea", settle{false}, "o1"));
  EXPECT_EQ(subject.state("tea")->available, 0);
  EXPECT_EQ(subject.state("tea")->sold, 3);
  EXPECT_TRUE(subject.rows(reservations, "tea").empty());
}

TEST(saga, settles_the_reservations_that_version_1_has_left_open) {
  const auto load = [](stock_entity& self, const expire&) {
    self.state() = {0, 0, {{"sold", 1}, {"released", 2}, {"reused", 4}}};
  };
  quorate::testing::durable_set subject{stocks, stock_behavior().on<expire>(load)};
  ASSERT_TRUE(subject.request("tea", expire{}));
  EXPECT_TRUE(subject.deliver("tea", reserve{3}, "reused"));
  EXPECT_TRUE(subject.deliver("tea", settle{true}, "reused"));
  EXPECT_TRUE(subject.deliver("tea", settle{true}, "sold"));
  EXPECT_TRUE(subject.deliver("tea", settle{false}, "released"));
  EXPECT_EQ(subject.state("tea")->available, 3);
  EXPECT_EQ(subject.state("tea")->sold, 4);
  EXPECT_TRUE(subject.state("tea")->held.empty());
  EXPECT_TRUE(subject.rows(reservations, "tea").empty());
}

TEST(saga, refuses_an_order_whose_key_might_not_fit_a_row) {
  const std::string longest(order_key_bytes_max, '\0'); // A row's key stores each zero as two
                                                        // bytes.
  quorate::testing::durable_set order_set{orders, order_behavior()};
  EXPECT_TRUE(order_set.request(longest, place{{{"tea", 1}}, 100}));
  EXPECT_EQ(order_set.request(longest + 'x', place{{{"tea", 1}}, 100}).error().message,
            "invalid_order");

  quorate::testing::durable_set stock_set{stocks, stock_behavior()};
  ASSERT_TRUE(stock_set.request("tea", restock{2}));
  const std::string too_long(4'096, 'x');
  EXPECT_TRUE(is_refusal(stock_set.deliver("tea", reserve{1}, too_long)));
  EXPECT_TRUE(stock_set.deliver("tea", settle{false}, too_long));
  EXPECT_TRUE(stock_set.deliver("tea", reserve{1}, longest));
  EXPECT_EQ(stock_set.state("tea")->available, 1);
}

/// Returns the size of the states and rows that one order writes to its article.
std::size_t bytes_of_an_order_beside(int open_orders) {
  using enum quorate::durable_item_kind;
  quorate::testing::durable_set subject{stocks, stock_behavior()};
  EXPECT_TRUE(subject.request("tea", restock{60'000}));
  for (int number = 0; number < open_orders; ++number)
    EXPECT_TRUE(subject.deliver("tea", reserve{1}, std::to_string(number)));
  std::set<std::string> seen;
  const auto new_bytes = [&] {
    std::size_t sum = 0;
    for (const auto kind : {state, row})
      for (const auto& item : subject.items(kind))
        if (const auto stored = item.row_key + item.bytes; seen.insert(stored).second)
          sum += stored.size();
    return sum;
  };
  new_bytes();
  EXPECT_TRUE(subject.deliver("tea", reserve{1}, "measured"));
  const auto reserved = new_bytes();
  EXPECT_TRUE(subject.deliver("tea", settle{true}, "measured"));
  return reserved + new_bytes();
}

TEST(saga, writes_no_more_for_an_order_beside_many_open_orders) {
  EXPECT_EQ(bytes_of_an_order_beside(500), bytes_of_an_order_beside(0));
}

} // namespace
} // namespace saga
