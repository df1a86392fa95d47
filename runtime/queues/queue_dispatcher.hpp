// The leader's side of one queue: records the workers' results, assigns ready jobs to their free
// slots, and answers their polls.
//
// A reply is computed from the applied store, never from proposals. A poll that is retried at the
// next leader therefore gets the claims that the previous leader committed.
//
// Thread safety: not thread-safe. Complexity: O(open polls) per step, and O(log jobs) per job.
#pragma once

#include "quorate/result.hpp"
#include "messages/controller.hpp"
#include "runtime/queues/queue_state.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::queues {

struct completed_poll {
  membership::request_token token{};
  result<kv::poll_reply> reply;
};

class queue_dispatcher {
public:
  /// Replies are appended to `replies`, which must outlive the dispatcher.
  queue_dispatcher(const std::string& name, zone_source zones,
                   std::vector<completed_poll>& replies);

  queue_state& state() noexcept {
    return state_;
  }
  const queue_state& state() const noexcept {
    return state_;
  }

  void add_poll(membership::request_token token, kv::poll_request request, std::uint64_t now_ms);
  /// Fails all open polls with `reason`.
  void refuse_polls(const error& reason);
  /// Fails overdue polls with `no_leader`. Used while the index is being rebuilt.
  void expire_polls(std::uint64_t now_ms);

  // -- one step, on a current index: `plan`, `on_proposed`, `send_replies` ------------------------

  void plan(const leader_state& leader, base::random& rng, dispatch_entry& entry);
  /// Reports the planned entry's log index (zero if it was empty), or the proposal's error.
  void on_proposed(const result<log_index>& index, std::uint64_t wall_ms);
  void send_replies(const leader_state& leader);

  /// Whether the last step has left work that needs no further event.
  bool has_backlog(const leader_state& leader) const;
  /// Returns whether a poll has timed out or other work is pending.
  bool is_due(const leader_state& leader) const;

  /// Removes the workers whose lease has expired or been revoked.
  void remove_dead_workers(const kv::store& store);
  std::size_t known_workers() const noexcept {
    return workers_.size();
  }
  bool empty() const noexcept {
    return state_.empty() && workers_.empty() && in_flight_.empty();
  }
  kv::queue_summary summary(const leader_state& leader) const;

private:
  /// Kept as long as the lease lives, so that a delayed poll can't supersede a newer poll.
  struct worker {
    std::uint64_t sequence = 0;
    std::uint64_t active_until_ms = 0;
    std::size_t unapplied_claims = 0;
    log_index last_entry{}; ///< The newest entry with claims or results of the worker.
  };
  struct open_poll {
    membership::request_token token{};
    kv::poll_request request;
    std::uint64_t deadline_ms = 0;
    bool is_planned = false; ///< The poll's results have been processed.
    bool is_in_plan = false; ///< The entry that is being planned contains its results.
    /// The poll isn't answered before this entry is applied. Empty until the first step.
    std::optional<log_index> barrier;
    std::vector<kv::result_status> statuses;
  };
  /// The reservations of an unapplied entry.
  struct reservation {
    log_index index{};
    std::vector<std::string> jobs;
    std::vector<std::pair<lease_id, std::size_t>> claims;
  };
  struct candidate;

  bool has_worker(std::uint64_t now_ms) const noexcept {
    return now_ms < active_until_ms_;
  }
  std::size_t free_slots_of(const open_poll& poll) const;
  void release_reservation(const reservation& ended, std::uint64_t wall_ms);
  void plan_results(const leader_state& leader, base::random& rng, open_poll& poll,
                    dispatch_entry& entry);
  std::deque<candidate> candidates() const;
  void plan_claims(const leader_state& leader, base::random& rng, dispatch_entry& entry);
  std::optional<kv::poll_reply> reply_to(const open_poll& poll, const leader_state& leader) const;
  void add_new_claims(const kv::poll_request& request, const kv::store& store,
                      kv::poll_reply& reply) const;
  void send_empty_reply(const open_poll& poll);

  queue_state state_;
  std::vector<completed_poll>& replies_;
  std::map<lease_id, worker> workers_;
  std::map<lease_id, open_poll> polls_;
  std::uint64_t active_until_ms_ = 0; ///< The maximum `active_until_ms` of all workers.
  lease_id last_assigned_{};          ///< Workers get jobs in round-robin order.
  reservation planned_;
  std::deque<reservation> in_flight_;
};

} // namespace quorate::queues
