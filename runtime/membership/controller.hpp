// The membership controller. It queues operator requests (intents) and node registrations, runs the
// automation policy, and proposes one membership change at a time.
//
// Every learner and voter has a controller, but only the leader's is active: from when the leader
// applies an entry of its own term until it steps down. The controller proposes a change, waits
// until it is applied, replies, and continues with the next. A new leader needs none of this state:
// committed changes are in the config, and requesters retry the rest.
//
// The order of priority is intents, registrations, node updates, and the policy's transitions.
// Queued registrations share one entry, but each row is checked separately. If a new leader would
// refuse an intent only because it has had no contact with some nodes yet, the intent stays at the
// front of the queue for at most one liveness window while other work continues.
//
// Thread safety: not thread-safe. Complexity: O(1) per input, O(members + learners) per tick,
// O(rows) if a node can be admitted.
#pragma once

#include "messages/controller.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/observations.hpp"
#include "runtime/membership/plan.hpp"
#include "runtime/membership/registration_queue.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

struct controller_settings {
  /// A node is live if its last contact is within this window, which spans a few heartbeats.
  std::uint64_t liveness_window_ms = 3'000;
  /// How long a leader that is to be removed waits for its leadership transfer before it proposes
  /// the change anyway. The default is one election timeout.
  std::uint64_t leader_transfer_timeout_ms = 2'000;
};

class controller {
public:
  explicit controller(controller_settings options);

  /// Takes one input, and appends the outputs that it causes to `out`.
  void handle(const controller_input& input, std::vector<controller_output>& out);

  bool is_active() const noexcept {
    return active_;
  }
  bool has_change_in_flight() const noexcept {
    return change_in_flight_.has_value();
  }
  const nodes_config& config() const noexcept {
    return config_;
  }
  const observations& node_observations() const noexcept {
    return observations_;
  }

private:
  using outputs = std::vector<controller_output>;

  struct queued_operator_request {
    request_token token{};
    reconfigure_request request;
  };
  /// The change in flight, and the requesters to reply to once it is applied.
  struct pending_change {
    delta change;
    std::optional<request_token> intent_token;
    /// The operator's original request, kept so that it can be evaluated again if the proposal is
    /// refused.
    reconfigure_request request;
    std::vector<waiting_registration> registrations;
  };

  void on(const leadership_gained& event, outputs& out);
  void on(const leadership_lost& event, outputs& out);
  void on(const delta_applied& event, outputs& out);
  void on(const change_proposed& event, outputs& out);
  void on(const nodes_seen& x, outputs& out);
  void on(const intent_received& event, outputs& out);
  void on(const registration_received& event, outputs& out);
  void on(const node_news& update, outputs& out);
  void on(const question_received& x, outputs& out);
  void on(const controller_tick& event, outputs& out);
  void on(const stop_requested& event, outputs& out);

  void start_next_change(outputs& out);
  bool process_next_intent(outputs& out);
  bool try_propose_registrations(outputs& out);
  bool try_propose_reregistration(outputs& out);
  bool try_propose_node_updates(outputs& out);
  bool try_propose_automatic_change(outputs& out);
  bool transfer_leadership_if_needed(const delta& change, outputs& out);
  void propose(pending_change next, outputs& out);
  void complete_change_in_flight(outputs& out);
  void accept_registration(const std::string& reply_to, const node_record& row, outputs& out);
  void refuse_registration(const std::string& reply_to, error reason, outputs& out,
                           storage_id storage = {}, node_id name_holder = {});
  std::string describe_change_in_flight() const;
  ops::question_reply reply_to_query(const ops::explain_request& query) const;
  ops::question_reply reply_to_query(const ops::plan_request& query) const;
  ops::question_reply reply_to_query(const ops::dry_run_request& query) const;
  ops::question_reply reply_to_query(const ops::op_request& query) const;
  ops::question_reply reply_to_query(const ops::history_request& query) const;
  ops::question_reply reply_to_query(const ops::refusals_request& query) const;
  ops::question_reply reply_to_query(const ops::page_request& query) const;
  ops::question_reply reply_to_query(const question_received& event) const;
  std::string intent_wait_reason(std::size_t index) const;
  void reply_to_intent(request_token token, reconfigure_reply reply, outputs& out);
  void record_refusal(refused refusal, outputs& out);
  void record_refusal(const reconfigure_request& request, const error& reason, outputs& out);

  controller_settings options_;
  bool active_ = false;
  quorate::term term_{}; ///< The term of the current leadership.
  nodes_config config_;
  observations observations_;
  std::deque<queued_operator_request> operator_requests_;
  registration_queue registrations_;
  /// Pending reports from nodes whose address, version or labels no longer match their row in the
  /// nodes config.
  std::map<node_id, node_news> node_updates_;
  bool has_new_updates_ = false; ///< True if `node_updates_` must be evaluated again.
  std::optional<pending_change> change_in_flight_;
  /// The deadline of the leadership transfer in progress, if any.
  std::optional<std::uint64_t> leader_transfer_deadline_ms_;
  std::uint64_t next_policy_run_ms_ = 0; ///< When the policy is next evaluated.
  recent_refusals refusals_;             ///< Refusals during the current leadership.
  /// True if the leadership transfer timed out. The operator request that needed the transfer then
  /// proceeds without it.
  bool leader_transfer_timed_out_ = false;
};

} // namespace quorate::membership
