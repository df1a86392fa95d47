// What the controller does by itself: compares what is with what is wanted, and names the next
// transition.
#pragma once

#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/plan.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

/// The next transition toward the target, or none. Release comes before replace, promote, give up
/// and admit; last, the outsiders go that have been silent for `forget_after_ms`. It takes
/// O(members + learners), and O(rows) if there is room to admit or the leader has led for so long.
std::optional<proposal> next_transition(const nodes_config& config, const observations& seen);

/// Returns the caught-up learners that automation may promote, in `promotion_order`. Among equals,
/// the one that has waited longest is first.
std::vector<node_id> candidates(const nodes_config& config, const observations& seen);

/// Whether a lone candidate waits for a second one, because alone it would make the members even.
bool waits_for_pair(const nodes_config& config, const observations& seen,
                    const std::vector<node_id>& ready);

/// Returns the learner whose place a waiting node needs, because only that node can replace a
/// durable voter or improve the spread over zones. None if there is no such pair.
node_id displaced_learner(const nodes_config& config, const observations& seen);
std::string displacement_reason(const nodes_config& config, const observations& seen);

/// How long a worker is unresponsive before its row is removed.
std::uint64_t worker_expiry_ms(const membership_policy& policy);
/// Likewise for any outsider, by its kind. `row` may be null.
std::uint64_t outsider_expiry_ms(const membership_policy& policy, const node_record* row);

} // namespace quorate::membership
