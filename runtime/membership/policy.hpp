// The automation policy: compares the actual membership with the target, and chooses the next
// transition.
#pragma once

#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/plan.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::membership {

/// Returns the next transition toward the target, if any. The order of priority is release,
/// replace, promote, give up, admit, and removal of outsiders absent for `outsider_expiry_ms`.
/// O(members + learners); O(rows) if a node can be admitted or outsiders may have expired.
std::optional<proposal> next_transition(const nodes_config& config, const observations& observed);

/// Returns the policy's proposal that a member yields its vote to a learner, and becomes a learner
/// if the feature level allows that.
proposal make_exchange_proposal(const nodes_config& config, node_id member, node_id learner,
                                std::string reason);

/// Returns why the learner must not get a vote now, or nothing.
std::string_view why_unfit_to_vote(const observations& observed, node_id learner);

/// Returns the caught-up learners that automation may promote, in `sort_for_promotion`. Among
/// equals, the one that has waited longest is first.
std::vector<node_id> promotion_candidates(const nodes_config& config, const observations& observed);

/// Returns the `promotion_candidates` whose node kind may become an additional voter.
std::vector<node_id> vacancy_candidates(const nodes_config& config, const observations& observed);

/// Returns whether the only node of `ready`, the `vacancy_candidates`, should wait for a second
/// learner, because promoting that node alone would make the member count even.
bool waits_for_second_learner(const nodes_config& config, const observations& observed,
                              const std::vector<node_id>& ready);

/// Returns whether the eviction budget allows the policy to replace `member` by `learner` now.
bool is_within_eviction_budget(const nodes_config& config, const observations& observed,
                               node_id member, node_id learner);

/// Returns whether a better candidate may take the learner's place: no operator has asked for it.
bool may_displace(const nodes_config& config, const observations& observed, node_id learner);

/// Returns the learner that should yield its slot to a waiting node: because the learner is dead,
/// or because only that node can replace a departing or a durable voter, or improve the spread over
/// zones. Returns zero if there is none.
node_id learner_to_evict(const nodes_config& config, const observations& observed);
std::string learner_eviction_reason(const nodes_config& config, const observations& observed);

/// Returns how long a worker node may be unresponsive before it is removed from the nodes config.
std::uint64_t worker_expiry_ms(const membership_policy& policy);
/// Returns the expiry timeout for the outsider's node kind. `row` may be null.
std::uint64_t outsider_expiry_ms(const membership_policy& policy, const node_record* row);

} // namespace quorate::membership
