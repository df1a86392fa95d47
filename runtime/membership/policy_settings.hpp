// Validates a membership policy.
#pragma once

#include "quorate/membership.hpp"
#include "quorate/result.hpp"

namespace quorate::membership {

/// Checks that every setting is in range. Errors: `target_out_of_range`, `target_even`,
/// `policy_out_of_range`.
result<void> validate(const membership_policy& policy);
/// Like `validate`, but skips the target number of members.
result<void> validate_except_target_size(const membership_policy& policy);

} // namespace quorate::membership
