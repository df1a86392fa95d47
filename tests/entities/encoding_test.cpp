// Messages of CAF as the bytes that reach another process's entities.
#include "api/sharding/entities/encoding.hpp"

#include "runtime/base/random.hpp"
#include "tests/entities/messages.hpp"

#include <caf/all.hpp>
#include <gtest/gtest.h>

#include <string>
#include <utility>

QUORATE_REGISTER_MESSAGES(entity_tests)

namespace quorate::entity_tests {
namespace {

entity_messages some_messages() {
  return entity_messages{}.add<add_to>("add").add<fail>("fail").add_errors<sum_error>("sum_error");
}

std::string sent(const entity_messages& known, const caf::message& x) {
  auto bytes = api::encode_message(*known.all(), x, true);
  return bytes ? *bytes : to_string(bytes.error());
}

TEST(entity_mail, has_all_values_of_a_message) {
  const auto known = some_messages();
  const auto bytes = sent(known, caf::make_message(add_to{7}, std::string{"x"}, 1.5, true));
  const auto mail = api::decode_message(*known.all(), bytes);
  ASSERT_TRUE(mail) << to_string(mail.error());
  EXPECT_TRUE(mail->wants_reply);
  ASSERT_TRUE((mail->content.match_elements<add_to, std::string, double, bool>()));
  EXPECT_EQ(mail->content.get_as<add_to>(0).summand, 7);
  EXPECT_EQ(mail->content.get_as<std::string>(1), "x");
}

TEST(entity_mail, that_the_other_end_does_not_know_is_refused_by_name) {
  const auto bytes = sent(some_messages(), caf::make_message(add_to{7}));
  const auto nobody = api::decode_message(*entity_messages{}.all(), bytes);
  ASSERT_FALSE(nobody);
  EXPECT_EQ(nobody.error().code, errc::malformed);
  EXPECT_NE(nobody.error().message.find("'add' is unknown"), std::string::npos);

  const auto newer = entity_messages{}.add<add_to>("add", 2);
  const auto older = api::decode_message(*newer.all(), bytes);
  ASSERT_FALSE(older);
  EXPECT_NE(older.error().message.find("in version 1; that process knows version 2"),
            std::string::npos);
}

TEST(entity_mail, with_other_fields_in_the_same_version_is_refused) {
  const auto bytes = sent(some_messages(), caf::make_message(add_to{700}));
  const auto changed = entity_messages{}.add<ask_sum>("add");
  const auto mail = api::decode_message(*changed.all(), bytes);
  ASSERT_FALSE(mail);
  EXPECT_NE(mail.error().message.find("give the message a new version"), std::string::npos);
}

TEST(entity_mail, of_a_type_without_a_name_is_not_sent) {
  const auto bytes = api::encode_message(*entity_messages{}.all(), caf::make_message(add_to{7}),
                                         true);
  ASSERT_FALSE(bytes);
  EXPECT_EQ(bytes.error().code, errc::invalid_argument);
  EXPECT_NE(bytes.error().message.find("add it to entity_messages, with a name"),
            std::string::npos);
}

TEST(entity_mail, that_is_damaged_is_refused_or_understood) {
  const auto known = some_messages();
  const auto good = sent(known, caf::make_message(add_to{7}, fail{"text"}));
  base::random rng{3};
  for (int i = 0; i < 20'000; ++i) {
    auto bytes = good.substr(0, rng.below(good.size() + 1));
    if (!bytes.empty())
      bytes[rng.below(bytes.size())] = static_cast<char>(rng.below(256));
    const auto mail = api::decode_message(*known.all(), bytes);
    EXPECT_LE(mail ? mail->content.size() : 0, 2U);
    api::decode_reply(*known.all(), bytes); // Always something that an actor can be given.
  }
}

TEST(entity_answers, are_errors_of_the_same_value_where_that_has_a_name) {
  const auto known = some_messages();
  const auto arrive = [&](const caf::error& x) {
    const auto bytes = api::encode_reply(*known.all(), caf::make_message(x));
    return bytes ? api::error_in(api::decode_reply(*known.all(), *bytes)) : caf::error{};
  };
  EXPECT_EQ(arrive(sum_error::too_much), sum_error::too_much);
  EXPECT_EQ(arrive(caf::sec::unexpected_message), caf::sec::unexpected_message);
  const auto with_text = arrive(caf::make_error(caf::sec::runtime_error, "no tea"));
  EXPECT_EQ(with_text, caf::sec::runtime_error);
  EXPECT_NE(caf::to_string(with_text).find("no tea"), std::string::npos);
}

TEST(entity_answers, are_texts_of_errors_without_a_name) {
  const auto bytes = api::encode_reply(*entity_messages{}.all(),
                                       caf::make_message(caf::error{sum_error::too_much}));
  ASSERT_TRUE(bytes);
  const auto got = api::error_in(api::decode_reply(*entity_messages{}.all(), *bytes));
  EXPECT_EQ(got, caf::sec::runtime_error);
}

TEST(errors_of_quorate, are_known_again_behind_those_of_caf) {
  for (const auto code : all_errcs())
    EXPECT_EQ(errc_of(to_caf_error(make_error(code, "why: it is so"))), code);
  EXPECT_EQ(errc_of(sum_error::closed), errc::none);
  EXPECT_EQ(errc_of({}), errc::none);
}

TEST(entity_messages, say_which_names_are_given_twice) {
  const auto mistake = [](const entity_messages& x) { return x.all()->registration_error; };
  EXPECT_EQ(mistake(some_messages()), "");
  EXPECT_NE(mistake(some_messages().add<ask_sum>("add")), "");
  EXPECT_NE(mistake(some_messages().add<add_to>("other")), "");
  EXPECT_NE(mistake(some_messages().add<ask_sum>("")), "");
  auto copied = some_messages();
  const auto before = copied;
  copied.add<ask_sum>("ask_sum");
  EXPECT_EQ(before.all()->by_name.count({"ask_sum", 1}), 0U);
}

} // namespace
} // namespace quorate::entity_tests
