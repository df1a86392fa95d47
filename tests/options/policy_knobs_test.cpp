// The knobs one by one: by their names, as text.
#include "quorate/option_list.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate {
namespace {

/// The sentence that turning one ends with; empty: it went well.
std::string sentence_of(policy_change& change, const std::string& knob, const std::string& value) {
  const auto turned = turn(change, knob, value);
  return turned ? "" : turned.error().message;
}

TEST(knobs, are_turned_by_their_names) {
  policy_change change;
  for (const auto& [knob, value] :
       std::vector<std::pair<std::string, std::string>>{{"target_members", "5"},
                                                        {"allow_even", "yes"},
                                                        {"min_members", "2"},
                                                        {"warm_spares", "0"},
                                                        {"stabilization", "1s"},
                                                        {"pairing_wait", "0"},
                                                        {"replace_after", "off"},
                                                        {"leader_settle", "500ms"},
                                                        {"eviction_budget", "3"},
                                                        {"eviction_window", "1h"},
                                                        {"transition_timeout", "2m"},
                                                        {"lease", "9s"}})
    EXPECT_EQ(sentence_of(change, knob, value), "");
  EXPECT_EQ(change.applied_to({}),
            (membership_policy{5, true, 2, 0, 1'000, 0, 0, 500, 3, 3'600'000, 120'000, 9'000}));
}

TEST(knobs, that_are_not_named_stay_as_they_are) {
  policy_change change;
  EXPECT_EQ(sentence_of(change, "warm_spares", "2"), "");
  EXPECT_FALSE(change.target_members);
  EXPECT_FALSE(change.lease_ms);
  EXPECT_EQ(change.warm_spares, 2U);
}

TEST(knobs, show_what_turns_them_so) {
  const membership_policy policy{7, true, 3, 4, 1'500, 6'000, 0, 8, 9, 60'000, 11, 12'000};
  policy_change change;
  for (const auto& knob : knobs_of(policy))
    EXPECT_EQ(sentence_of(change, std::string{knob.name}, knob.text), "");
  EXPECT_EQ(change.applied_to({}), policy);
}

TEST(knobs, have_the_names_and_numbers_of_the_struct) {
  const auto knobs = knobs_of({});
  ASSERT_EQ(knobs.size(), 12U);
  EXPECT_EQ(knobs[6].name, "replace_after");
  EXPECT_EQ(knobs[6].member, "replace_after_ms");
  EXPECT_EQ(knobs[6].value, 300'000U);
  EXPECT_EQ(knobs[6].text, "5m");
  EXPECT_EQ(knobs[1].kind, option_kind::flag);
}

TEST(knobs, that_do_not_exist_or_get_no_value_are_refused) {
  policy_change change;
  EXPECT_EQ(sentence_of(change, "warm_spare", "1"),
            "there is no setting 'warm_spare'; did you mean 'warm_spares'?");
  EXPECT_EQ(sentence_of(change, "replace_after", "5"),
            "replace_after: '5' has no unit; a duration is written 250ms, 2s, 5m, 1h or 30d; "
            "allowed is 0 s to 30 d.");
  EXPECT_EQ(sentence_of(change, "allow_even", "maybe"),
            "allow_even: 'maybe' is neither true nor false; allowed is true or false.");
  EXPECT_EQ(sentence_of(change, "warm_spares", "4294967296"),
            "warm_spares: '4294967296' is out of range; allowed is 0 to 9.");
  EXPECT_EQ(sentence_of(change, "warm_spares", "10"), "") << "that is for the cluster to say";
}

} // namespace
} // namespace quorate
