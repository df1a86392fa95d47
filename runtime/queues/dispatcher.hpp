// The leader's job dispatcher for all queues (docs/adr/0035). It exists only while its node leads,
// and derives all its knowledge of jobs from the store.
//
// Thread safety: not thread-safe. Complexity: O(changed keys) per applied entry, and O(queues +
// open polls) per tick.
#pragma once

#include "runtime/queues/key_feed.hpp"
#include "runtime/queues/queue_dispatcher.hpp"

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::queues {

struct dispatcher_options {
  zone_source zones;
  /// How long the names and results of completed jobs are kept, at least.
  std::uint64_t done_retention_ms = 600'000;
  /// Keys indexed per step, chosen so that a step takes a few milliseconds.
  std::size_t keys_per_step = 2'500;
};

class dispatcher {
public:
  /// Appends an entry to the log, and returns its index.
  using proposer = std::function<result<log_index>(kv::dispatch)>;

  dispatcher(dispatcher_options options, base::random rng, const leader_state& leader);
  // Not copyable: the queues refer to `replies_`.
  dispatcher(const dispatcher&) = delete;
  dispatcher& operator=(const dispatcher&) = delete;

  /// Accepts a validated and authorized poll. `take_replies` yields its reply exactly once.
  void poll(membership::request_token token, kv::poll_request request, const leader_state& leader);
  /// Fails all open polls with `reason`.
  void refuse_polls(const error& reason);

  /// Indexes newly applied changes. Called after each entry, before the store can drop its events.
  void index_changes(const leader_state& leader);
  /// Proposes entries and answers polls. Called once per event-loop iteration.
  void step(const leader_state& leader, const proposer& propose);
  /// Returns whether `step` can make progress without a further event.
  bool has_work(const kv::store& store) const;
  std::vector<completed_poll> take_replies() noexcept {
    return std::exchange(replies_, {});
  }

  /// Errors: `no_leader` while the index is being built.
  result<kv::queue_list_reply> list(const std::string& from, const leader_state& leader,
                                    const std::function<bool(const queue_keys&)>& may_read) const;
  std::uint64_t index_bytes() const noexcept;
  /// How long the last complete build of the index took.
  std::uint64_t index_build_ms() const noexcept {
    return index_build_ms_;
  }

private:
  /// A lease that is never renewed; the records of completed jobs expire with it.
  struct done_lease {
    lease_id id{};
    log_index granted_at{}; ///< Zero: the grant hasn't been proposed yet.
    std::size_t keys = 0;
    std::uint64_t usable_until_ms = 0;
  };

  queue_dispatcher& queue(const std::string& name);
  key_feed::receiver receiver(const leader_state& leader);
  void tick(const leader_state& leader);
  void renew_done_lease(const leader_state& leader);
  void step_queue(const std::string& name, const leader_state& leader, const proposer& propose);

  const dispatcher_options options_;
  base::random rng_;
  key_feed feed_;
  std::uint64_t scan_started_ms_;
  std::uint64_t index_build_ms_ = 0;
  std::vector<completed_poll> replies_;
  std::map<std::string, queue_dispatcher> queues_;
  std::set<std::string> changed_; ///< The queues that the next step visits.
  std::deque<std::pair<log_index, std::string>> in_flight_; ///< Unapplied entries, by queue.
  done_lease done_lease_;
  std::size_t known_workers_ = 0;
  std::uint64_t ticked_ms_ = 0;
  std::uint64_t ticked_wall_ms_ = 0;
  std::uint64_t swept_ms_ = 0;
};

} // namespace quorate::queues
