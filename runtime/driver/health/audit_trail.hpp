// Collects a node's audit records until its process has logged them.
#pragma once

#include "quorate/node_diagnostics.hpp"
#include "runtime/driver/effects.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

/// Classifies requests for the audit trail and the latency histograms.
enum class request_class : std::uint8_t {
  other,
  read,
  write,
  procedure,
  session,
  lease,
  watch,
  queue,
  backup,
  auth,
  login,
  membership,
};

request_class class_of(const kv::request& request);
request_class class_of(const kv::store_request& request);

/// Thread safety: not thread-safe. Complexity: O(1) per event.
class audit_trail {
public:
  static constexpr std::size_t records_max = 1'024;
  static constexpr std::uint64_t retention_ms = 60'000;
  /// Maximum number of denied requests recorded per time window. The limit keeps a flood of denials
  /// from evicting other records.
  static constexpr std::uint64_t denial_records_per_window_max = 20;
  static constexpr std::uint64_t denial_window_ms = 10'000;

  /// Sets the commit index at startup. Auth changes up to this index are marked as replayed.
  void set_startup_commit_index(log_index commit) noexcept {
    startup_commit_index_ = commit;
  }
  /// Advances the time: reports suppressed denials, and discards expired records.
  void tick(std::uint64_t now_ms);

  void record_if_auditable(const applied_auth_change& applied);
  /// Adds an audit record if the reply denies the request or carries the first part of a backup.
  void record_if_auditable(request_class request, const std::string& requester,
                           const reply_body& body);
  /// Records a watch that was denied, or has lost its permission.
  void record_if_auditable(const kv::watch_notification& update);

  std::vector<audit_record> records() const;
  /// Returns the number of denials, including those suppressed by the rate limit.
  std::uint64_t denied_total() const noexcept {
    return denied_total_;
  }

private:
  void record_if_denied(request_class request, const std::string& requester, const error& reason);
  audit_record& append(audit_kind kind);

  /// The records and their times. Unlike a deque, an empty list allocates nothing.
  std::list<std::pair<std::uint64_t, audit_record>> records_;
  log_index startup_commit_index_{};
  std::uint64_t now_ms_ = 0;
  std::uint64_t last_record_number_ = 0;
  std::uint64_t denied_total_ = 0;
  std::uint64_t window_start_ms_ = 0;
  std::uint64_t denied_in_window_ = 0;
};

} // namespace quorate::driver
