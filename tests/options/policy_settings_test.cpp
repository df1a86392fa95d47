// Tests reading and writing policy settings by name, as text.
#include "quorate/option_list.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate {
namespace {

/// Applies one setting, and returns the error message, or an empty string on success.
std::string try_apply_setting(policy_change& change, const std::string& setting,
                              const std::string& value) {
  const auto applied = set_policy_value(change, setting, value);
  return applied ? "" : applied.error().message;
}

TEST(policy_settings, are_set_by_name) {
  policy_change change;
  for (const auto& [setting, value] :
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
    EXPECT_EQ(try_apply_setting(change, setting, value), "");
  EXPECT_EQ(change.applied_to({}),
            (membership_policy{5, true, 2, 0, 1'000, 0, 0, 500, 3, 3'600'000, 120'000, 9'000}));
}

TEST(policy_settings, stay_unchanged_unless_named) {
  policy_change change;
  EXPECT_EQ(try_apply_setting(change, "warm_spares", "2"), "");
  EXPECT_FALSE(change.target_members);
  EXPECT_FALSE(change.lease_ms);
  EXPECT_EQ(change.warm_spares, 2U);
}

TEST(policy_settings, round_trip_through_text) {
  const membership_policy policy{7, true, 3, 4, 1'500, 6'000, 0, 8, 9, 60'000, 11, 12'000};
  policy_change change;
  for (const auto& setting : settings_of(policy))
    EXPECT_EQ(try_apply_setting(change, std::string{setting.name}, setting.text), "");
  EXPECT_EQ(change.applied_to({}), policy);
}

TEST(policy_settings, expose_the_member_names_and_values) {
  const auto settings = settings_of({});
  ASSERT_EQ(settings.size(), 12U);
  EXPECT_EQ(settings[6].name, "replace_after");
  EXPECT_EQ(settings[6].member, "replace_after_ms");
  EXPECT_EQ(settings[6].value, 300'000U);
  EXPECT_EQ(settings[6].text, "5m");
  EXPECT_EQ(settings[1].kind, option_kind::flag);
}

TEST(policy_settings, reject_unknown_names_and_invalid_values) {
  policy_change change;
  EXPECT_EQ(try_apply_setting(change, "warm_spare", "1"),
            "there is no setting 'warm_spare'; did you mean 'warm_spares'?");
  EXPECT_EQ(try_apply_setting(change, "replace_after", "5"),
            "replace_after: '5' has no unit; a duration is written 250ms, 2s, 5m, 1h or 30d; "
            "allowed is 0 s to 30 d.");
  EXPECT_EQ(try_apply_setting(change, "allow_even", "maybe"),
            "allow_even: 'maybe' is neither true nor false; allowed is true or false.");
  EXPECT_EQ(try_apply_setting(change, "warm_spares", "4294967296"),
            "warm_spares: '4294967296' is out of range; allowed is 0 to 9.");
  EXPECT_EQ(try_apply_setting(change, "warm_spares", "10"), "") << "that is for the cluster to say";
}

} // namespace
} // namespace quorate
