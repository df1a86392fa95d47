// Connects the leader's job dispatcher to requests, auth and the log (docs/internals/adr/0035).
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/driver/store/lease_service.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/queues/dispatcher.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace quorate::driver {

class queue_service {
public:
  /// `rng` must outlive the service. Each dispatcher forks its random stream from it.
  queue_service(store_context node, lease_service& leases, const base::random& rng)
    : node_(node),
      leases_(leases),
      rng_(rng) {}

  /// Handles a `kv::poll_request` or a `kv::queue_list_request`.
  void submit(request_token token, kv::store_request&& request, const principal& caller);

  /// Runs the dispatcher, and returns whether it proposed an entry. Call it in each event-loop
  /// iteration.
  bool dispatch();

  bool has_work() const noexcept;

  /// Fails all open polls with an error that makes the workers retry.
  void refuse_polls();

  void on_applied(const raft::log_position& entry);
  void on_deposed();

  void add_counters(std::vector<counter>& out) const;

private:
  bool ensure_dispatcher();
  queues::leader_state dispatcher_view() const;
  void reply_to_polls();

  store_context node_;
  lease_service& leases_;
  const base::random& rng_;
  /// Null unless the node leads.
  std::unique_ptr<queues::dispatcher> dispatcher_;
  /// The dispatcher's proposed lease grants. A lease's TTL starts when its grant is applied.
  std::vector<std::pair<log_index, kv::lease_grant>> unapplied_grants_;
};

} // namespace quorate::driver
