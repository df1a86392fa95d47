#include "runtime/membership/policy_settings.hpp"

#include "messages/policy_table.hpp"
#include "runtime/base/limits.hpp"

#include <string>

namespace quorate {

static_assert(std::get<0>(policy_table).max_value == limits::members_max);

bool operator==(const membership_policy& a, const membership_policy& b) noexcept {
  bool equal = true;
  for_each_policy_setting(
    [&](const auto& row) { equal = equal && a.*row.policy_field == b.*row.policy_field; });
  return equal;
}

policy_change policy_change::to(const membership_policy& policy) {
  policy_change out;
  for_each_policy_setting(
    [&](const auto& row) { out.*row.change_field = policy.*row.policy_field; });
  return out;
}

membership_policy policy_change::applied_to(membership_policy before) const {
  for_each_policy_setting([&](const auto& row) {
    before.*row.policy_field = (this->*row.change_field).value_or(before.*row.policy_field);
  });
  return before;
}

namespace membership {

namespace {

result<void> validate_target_size(const membership_policy& policy) {
  if (policy.target_members < 1 || policy.target_members > limits::members_max)
    return make_error(errc::target_out_of_range, "the target must be 1 to 9, but "
                                                   + std::to_string(policy.target_members)
                                                   + " was requested.");
  if (policy.target_members % 2 == 0 && !policy.allow_even)
    return make_error(errc::target_even, "a target of " + std::to_string(policy.target_members)
                                           + " tolerates no more failures than "
                                           + std::to_string(policy.target_members - 1)
                                           + "; allow even targets if this is intended.");
  return {};
}

} // namespace

result<void> validate(const membership_policy& policy) {
  auto target = validate_target_size(policy);
  return target ? validate_except_target_size(policy) : target;
}

result<void> validate_except_target_size(const membership_policy& policy) {
  result<void> valid;
  for_each_policy_setting([&](const auto& row) {
    const std::uint64_t value = policy.*row.policy_field;
    const auto most = row.field_name == "min_members" ? policy.target_members : row.max_value;
    if (!valid || row.field_name == "target_members" || (value >= row.min_value && value <= most))
      return;
    valid = make_error(errc::policy_out_of_range, std::string{row.field_name} + " must be "
                                                    + std::to_string(row.min_value) + " to "
                                                    + std::to_string(most) + ", but "
                                                    + std::to_string(value) + " was requested.");
  });
  return valid;
}

} // namespace membership

} // namespace quorate
