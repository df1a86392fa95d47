// Proposes the leader's periodic entries, which expire leases, compact the history and close idle
// sessions.
//
// The leader retains more history while a client watches on any member. Members report that
// through the `watched` flag of their Raft messages.
//
// Thread safety: none; owned by the driver. All functions but `propose` require a log.
#pragma once

#include "runtime/driver/store/archive_service.hpp"
#include "runtime/driver/store/history_expiry.hpp"
#include "runtime/driver/store/lease_service.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/driver/store/watch_service.hpp"

#include <cstdint>
#include <optional>

namespace quorate::driver {

class housekeeper {
public:
  housekeeper(store_context node, lease_service& leases, watch_service& watches,
              archive_service& archive)
    : node_(node),
      leases_(leases),
      watches_(watches),
      archive_(archive) {}

  void on_elected();

  /// Proposes the entries that are due, at most once per tick and only on the leader. Call it after
  /// all queued events, so that a keep-alive among them still arrives in time.
  void propose();

  /// Records that a client watches on some member, or is likely to soon. Only the leader uses this.
  void record_watch_activity() noexcept {
    last_watched_ms_ = node_.now_ms();
  }

  /// Returns the `watched` flag for an outgoing Raft message.
  bool take_watched_flag(bool is_to_leader) noexcept;

  /// Returns the history size above which the leader compacts.
  std::uint64_t history_limit_bytes() const noexcept;

private:
  bool is_watched() const noexcept;
  bool take_local_history_demand() noexcept;
  std::uint64_t bytes_to_retain(bool watched) const noexcept;
  bool has_large_surplus(bool watched) const;
  revision take_compaction_target();
  revision target_past_oversized_revision(std::uint64_t retained_bytes);
  revision target_by_age();
  revision newest_compaction_target() const;
  void trim_sessions();
  void expire_idle_sessions();

  store_context node_;
  lease_service& leases_;
  watch_service& watches_;
  archive_service& archive_;
  log_index applied_at_last_run_{};

  // Reset at each election.
  std::uint64_t last_run_ms_ = 0;
  std::uint64_t last_compaction_ms_ = 0;
  log_index last_session_trim_{};
  revision oversized_revision_{};
  std::uint64_t oversized_since_ms_ = 0;
  std::optional<std::uint64_t> last_watched_ms_;
  history_expiry history_expiry_;
};

} // namespace quorate::driver
