// The queue of pending registrations.
#include "runtime/membership/registration_queue.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::membership {
namespace {

waiting_registration make_registration(std::string address, std::uint64_t storage) {
  waiting_registration out;
  out.reply_to = std::move(address);
  out.request.storage = storage_id{storage, 1};
  return out;
}

TEST(a_registration_queue, deduplicates_a_retry_and_keeps_its_position) {
  registration_queue subject;
  EXPECT_TRUE(subject.push_back(make_registration("a:1", 1)));
  EXPECT_TRUE(subject.push_back(make_registration("b:1", 2)));
  EXPECT_FALSE(subject.push_back(make_registration("a:1", 1)));
  EXPECT_EQ(subject.size(), 2U);
  EXPECT_EQ(subject.take_front().reply_to, "a:1");
  EXPECT_TRUE(subject.push_back(make_registration("a:1", 1))) << "it waits no longer";
}

TEST(a_registration_queue, accepts_the_same_storage_from_another_address) {
  registration_queue subject;
  EXPECT_TRUE(subject.push_back(make_registration("a:1", 1)));
  EXPECT_TRUE(subject.push_back(make_registration("a:2", 1)));
  EXPECT_EQ(subject.size(), 2U);
}

TEST(a_registration_queue, accepts_the_same_storage_under_another_name) {
  registration_queue subject;
  auto renamed = make_registration("a:1", 1);
  EXPECT_TRUE(subject.push_back(renamed));
  renamed.request.name = "other";
  EXPECT_TRUE(subject.push_back(renamed));
}

TEST(a_registration_queue, returns_a_taken_registration_to_the_front) {
  registration_queue subject;
  subject.push_back(make_registration("a:1", 1));
  subject.push_back(make_registration("b:1", 2));
  subject.push_front(subject.take_front());
  EXPECT_EQ(subject.front().reply_to, "a:1");
  EXPECT_EQ(subject.take_all().size(), 2U);
  EXPECT_TRUE(subject.empty());
  EXPECT_TRUE(subject.push_back(make_registration("a:1", 1)));
}

} // namespace
} // namespace quorate::membership
