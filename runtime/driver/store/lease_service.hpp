// Lease keep-alives, queries and expiry. Only the leader tracks the remaining TTLs.
//
// Thread safety: none; owned by the driver. Complexity: O(log leases) per lease.
#pragma once

#include "runtime/driver/store/lease_clock.hpp"
#include "runtime/driver/store/reply_shedder.hpp"
#include "runtime/driver/store/store_context.hpp"

#include <cstdint>
#include <memory>
#include <vector>

namespace quorate::driver {

class lease_service {
public:
  explicit lease_service(store_context node) : node_(node) {}

  // -- requests -----------------------------------------------------------------------------------

  /// Starts a keep-alive. A process renews all its leases in one request, so a lease that it may
  /// not renew is reported as expired, and the request fails only if all leases are denied.
  void keep_alive(request_token token, std::vector<lease_id> leases, const principal& caller);

  /// Completes a keep-alive after its read-index round. If the expiry of one of its leases is being
  /// committed, the reply waits for that entry.
  void renew(const pending_keep_alive& request);

  /// Evaluates an authorized query for one lease or for all leases.
  kv::lease_reply describe(const kv::lease_request& request) const;
  /// Returns how many leases or keys `describe` would list.
  std::size_t listed_count(const kv::lease_request& request) const;

  void add_counters(std::vector<counter>& out) const;

  // -- expiry; these functions require leadership -------------------------------------------------

  /// Starts the TTL of a lease whose grant was just applied.
  void start_ttl(lease_id lease, std::uint64_t ttl_ms);

  /// Returns the next expired leases. The caller must propose their expiry and report the index of
  /// the entry, or 0 if the proposal failed.
  std::vector<lease_id> take_expired();
  void on_expiry_proposed(std::vector<lease_id> leases, log_index index);

  /// Replicates the remaining times of retention leases when that is due. A lost checkpoint only
  /// delays their expiry.
  void propose_checkpoint();

  // -- events -------------------------------------------------------------------------------------

  void on_elected();

  /// Gives every lease its full TTL. Only a mutant uses `last_led_ms`.
  void on_leadership_established(std::uint64_t last_led_ms);

  void on_deposed();

  /// Suspends expiry for an election timeout, because keep-alives may have queued up in the pause.
  void on_process_resumed();

  void on_applied(log_index index, const machine::apply_outcome& outcome);

private:
  struct leader_state {
    lease_clock clock;
    reply_shedder replies;
    std::vector<pending_keep_alive> deferred; ///< Keep-alives that wait for an expiry entry.
  };

  std::uint64_t lease_time_ms() const noexcept;
  std::uint64_t expiry_time_ms() const noexcept;
  std::vector<lease_id> unapplied_revocations() const;
  void postpone_expiry_of_revoked_leases(std::vector<lease_id>& expired);

  store_context node_;
  std::unique_ptr<leader_state> leader_; ///< Null unless the node is the leader.
};

} // namespace quorate::driver
