// The leader's job dispatcher for all queues (docs/internals/adr/0035). It exists only while its
// node leads, and derives all its knowledge of jobs from the store.
//
// Thread safety: not thread-safe. Complexity: O(changed keys) per applied entry, and O(queues +
// open polls) per tick. Ticks and changed queues are worked off in bounded steps.
#pragma once

#include "runtime/queues/key_feed.hpp"
#include "runtime/queues/queue_dispatcher.hpp"
#include "runtime/queues/result_dropper.hpp"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::queues {

struct dispatcher_options {
  time_zone_lookup time_zones;
  /// The minimum time for which the names and results of completed jobs are kept, unless their
  /// queue has its own setting.
  std::uint64_t result_retention_ms = 600'000;
  /// Keys indexed per step, chosen so that a step takes a few milliseconds.
  std::size_t indexed_keys_per_step = 2'500;
};

class dispatcher {
public:
  /// Appends an entry to the log, and returns its index.
  using propose_function = std::function<result<log_index>(kv::dispatch)>;

  dispatcher(dispatcher_options options, base::random rng, const leader_state& leader);
  // Not copyable: the queues refer to `replies_`.
  dispatcher(const dispatcher&) = delete;
  dispatcher& operator=(const dispatcher&) = delete;

  /// Accepts a validated and authorized poll. `take_replies` yields its reply exactly once.
  void handle_poll(membership::request_token token, kv::poll_request request,
                   const leader_state& leader);
  /// Fails all open polls with `reason`.
  void fail_open_polls(const error& reason);

  /// Indexes newly applied changes. Called after each entry, before the store can drop its events.
  void update_index(const leader_state& leader);
  /// Proposes entries and answers polls. Called once per event-loop iteration.
  void step(const leader_state& leader, const propose_function& propose);
  /// Returns whether `step` can make progress without a further event.
  bool has_work(const kv::store& store) const;
  std::vector<completed_poll> take_replies() noexcept {
    return std::exchange(replies_, {});
  }

  /// Returns one page of queue summaries, starting at the name `from`. Fails with `no_leader` while
  /// the index is being built.
  result<kv::queue_list_reply> list_queues(
    const std::string& from, const leader_state& leader,
    const std::function<bool(const queue_keys&)>& may_read) const;
  /// Lists up to `count` of the claims in the page's queues, in O(claims log count).
  void add_oldest_claims(kv::queue_list_reply& page, std::uint64_t count,
                         std::uint64_t wall_ms) const;
  std::uint64_t index_memory_bytes() const noexcept;
  /// How long the last complete build of the index took.
  std::uint64_t index_build_ms() const noexcept {
    return index_build_ms_;
  }
  /// The number of results that this leader has proposed to drop in order to free memory.
  std::uint64_t dropped_result_count() const noexcept {
    return dropped_result_count_;
  }

private:
  /// A lease that is never renewed; the records of completed jobs expire with it.
  struct result_lease {
    lease_id id{};
    /// The log index of the lease's grant; zero if the grant hasn't been proposed yet.
    log_index grant_index{};
    std::size_t attached_key_count = 0;
    std::uint64_t usable_until_ms = 0;
  };

  /// A check of all queues for expired timers, which may take several steps.
  struct tick_pass {
    std::string next_queue;
    bool rechecks_schedules = false;
    bool sweeps_workers = false;
  };

  queue_dispatcher& get_queue_and_mark_changed(const std::string& name);
  key_feed::key_receiver make_index_updater(const leader_state& leader);
  void start_tick(const leader_state& leader);
  void continue_tick(const leader_state& leader);
  result_lease& current_result_lease(std::uint64_t retention_ms, const leader_state& leader);
  void drop_results(const leader_state& leader, const propose_function& propose);
  /// Returns the work that the queue has done.
  std::size_t step_queue(const std::string& name, const leader_state& leader,
                         const propose_function& propose);

  const dispatcher_options options_;
  base::random rng_;
  key_feed key_feed_;
  std::uint64_t scan_started_ms_;
  std::uint64_t index_build_ms_ = 0;
  std::vector<completed_poll> replies_;
  std::map<std::string, queue_dispatcher> queues_;
  std::set<std::string> changed_queues_; ///< The queues that the next round visits.
  /// The queues that the current round has yet to visit. A round takes several steps if its work
  /// exceeds `work_per_step_max`, and visits each queue once, so that no queue starves.
  std::set<std::string> queues_in_round_;
  std::optional<tick_pass> tick_pass_;
  /// The log index and queue name of each proposed entry that is not applied yet.
  std::deque<std::pair<log_index, std::string>> unapplied_entries_;
  std::map<std::uint64_t, result_lease> result_leases_; ///< By retention.
  result_dropper result_dropper_;
  log_index last_drop_index_{};
  std::uint64_t next_drop_ms_ = 0;
  std::uint64_t dropped_result_count_ = 0;
  std::size_t worker_count_ = 0;
  std::uint64_t last_tick_ms_ = 0;
  std::uint64_t last_tick_wall_ms_ = 0;
  std::uint64_t last_worker_sweep_ms_ = 0;
};

} // namespace quorate::queues
