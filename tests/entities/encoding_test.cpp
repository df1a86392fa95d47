// Tests the serialization of messages to entities, and of their replies.
#include "actors/sharding/entities/encoding.hpp"

#include "quorate/internal/errors.hpp"
#include "runtime/base/random.hpp"
#include "tests/entities/messages.hpp"

#include <caf/all.hpp>
#include <gtest/gtest.h>

#include <string>
#include <utility>

QUORATE_REGISTER_MESSAGES(entity_tests)

namespace quorate::entity_tests {
namespace {

entity_messages sample_message_types() {
  return entity_messages{}
    .add<add_to_sum>("add")
    .add<simulate_failure>("fail")
    .add_errors<sum_error>("sum_error");
}

std::string encode_or_error_text(const entity_messages& known, const caf::message& x) {
  auto bytes = api::encode_message(*known.all(), x, true);
  return bytes ? *bytes : to_string(bytes.error());
}

TEST(entity_encoding, round_trips_all_values) {
  const auto known = sample_message_types();
  const auto bytes = encode_or_error_text(
    known, caf::make_message(add_to_sum{7}, std::string{"x"}, 1.5, true));
  const auto decoded = api::decode_message(*known.all(), bytes);
  ASSERT_TRUE(decoded) << to_string(decoded.error());
  EXPECT_TRUE(decoded->wants_reply);
  ASSERT_TRUE((decoded->content.match_elements<add_to_sum, std::string, double, bool>()));
  EXPECT_EQ(decoded->content.get_as<add_to_sum>(0).summand, 7);
  EXPECT_EQ(decoded->content.get_as<std::string>(1), "x");
}

TEST(entity_encoding, names_an_unknown_type_or_version) {
  const auto bytes = encode_or_error_text(sample_message_types(), caf::make_message(add_to_sum{7}));
  const auto nobody = api::decode_message(*entity_messages{}.all(), bytes);
  ASSERT_FALSE(nobody);
  EXPECT_EQ(nobody.error().code, errc::malformed);
  EXPECT_NE(nobody.error().message.find("'add' is unknown"), std::string::npos);

  const auto newer = entity_messages{}.add<add_to_sum>("add", 2);
  const auto older = api::decode_message(*newer.all(), bytes);
  ASSERT_FALSE(older);
  EXPECT_NE(older.error().message.find("in version 1; that process knows version 2"),
            std::string::npos);
}

TEST(entity_encoding, rejects_changed_fields_with_the_same_version) {
  const auto bytes = encode_or_error_text(sample_message_types(),
                                          caf::make_message(add_to_sum{700}));
  const auto changed = entity_messages{}.add<get_sum>("add");
  const auto decoded = api::decode_message(*changed.all(), bytes);
  ASSERT_FALSE(decoded);
  EXPECT_NE(decoded.error().message.find("give the message a new version"), std::string::npos);
}

TEST(entity_encoding, rejects_an_unregistered_type) {
  const auto bytes = api::encode_message(*entity_messages{}.all(), caf::make_message(add_to_sum{7}),
                                         true);
  ASSERT_FALSE(bytes);
  EXPECT_EQ(bytes.error().code, errc::invalid_argument);
  EXPECT_NE(bytes.error().message.find("add it to entity_messages, with a name"),
            std::string::npos);
}

TEST(entity_encoding, survives_corrupted_input) {
  const auto known = sample_message_types();
  const auto good = encode_or_error_text(
    known, caf::make_message(add_to_sum{7}, simulate_failure{"text"}));
  base::random rng{3};
  for (int i = 0; i < 20'000; ++i) {
    auto bytes = good.substr(0, rng.below(good.size() + 1));
    if (!bytes.empty())
      bytes[rng.below(bytes.size())] = static_cast<char>(rng.below(256));
    const auto decoded = api::decode_message(*known.all(), bytes);
    EXPECT_LE(decoded ? decoded->content.size() : 0, 2U);
    api::decode_reply(*known.all(), bytes); // Must not crash on any input.
  }
}

TEST(entity_replies, preserve_registered_errors) {
  const auto known = sample_message_types();
  const auto arrive = [&](const caf::error& x) {
    const auto bytes = api::encode_reply(*known.all(), caf::make_message(x));
    return bytes ? api::extract_caf_error(api::decode_reply(*known.all(), *bytes)) : caf::error{};
  };
  EXPECT_EQ(arrive(sum_error::too_much), sum_error::too_much);
  EXPECT_EQ(arrive(caf::sec::unexpected_message), caf::sec::unexpected_message);
  const auto with_text = arrive(caf::make_error(caf::sec::runtime_error, "no tea"));
  EXPECT_EQ(with_text, caf::sec::runtime_error);
  EXPECT_NE(caf::to_string(with_text).find("no tea"), std::string::npos);
}

TEST(entity_replies, turn_unregistered_errors_into_runtime_error) {
  const auto bytes = api::encode_reply(*entity_messages{}.all(),
                                       caf::make_message(caf::error{sum_error::too_much}));
  ASSERT_TRUE(bytes);
  const auto got = api::extract_caf_error(api::decode_reply(*entity_messages{}.all(), *bytes));
  EXPECT_EQ(got, caf::sec::runtime_error);
}

TEST(error_codes, round_trip_through_caf_errors) {
  for (const auto code : all_errcs())
    EXPECT_EQ(errc_of(to_caf_error(make_error(code, "why: it is so"))), code);
  EXPECT_EQ(errc_of(sum_error::closed), errc::none);
  EXPECT_EQ(errc_of({}), errc::none);
}

TEST(entity_messages, report_duplicate_or_empty_names) {
  const auto mistake = [](const entity_messages& x) { return x.all()->registration_error; };
  EXPECT_EQ(mistake(sample_message_types()), "");
  EXPECT_NE(mistake(sample_message_types().add<get_sum>("add")), "");
  EXPECT_NE(mistake(sample_message_types().add<add_to_sum>("other")), "");
  EXPECT_NE(mistake(sample_message_types().add<get_sum>("")), "");
  auto copied = sample_message_types();
  const auto before = copied;
  copied.add<get_sum>("ask_sum");
  EXPECT_EQ(before.all()->types_by_name.count({"ask_sum", 1}), 0U);
}

} // namespace
} // namespace quorate::entity_tests
