// The node's counters. The metrics endpoint exports them under the same names.
#pragma once

#include "quorate/errc.hpp"
#include "quorate/membership.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/paged_disk.hpp"
#include "messages/storage.hpp"
#include "runtime/base/tables/latency_histogram.hpp"

#include <cstdint>
#include <map>
#include <vector>

namespace quorate::driver {

/// Thread safety: not thread-safe. Memory is bounded by one counter per lifecycle event and error
/// code.
class counters {
public:
  void count(lifecycle_event transition);
  void count(errc refusal);
  void count_message_dropped();
  void count_raft_log_dropped();
  void count_bytes_encoded(std::uint64_t bytes);
  void count_bytes_stored(const storage::write_batch& batch);
  void count_bytes_stored(const storage::io_request& request);
  void count_disk_sync(std::uint64_t took_us);
  /// Counts the start or the end of a disk stall.
  void count_disk_stall(bool begins);
  /// Counts an outgoing message by size and type.
  void count_message_sent(const node_message& message);

  /// Returns all counters, sorted by name. The buckets of the sync latency histogram are in
  /// ascending order.
  std::vector<ops::counter> all_counters() const;

private:
  std::map<lifecycle_event, std::uint64_t> lifecycle_event_counts_;
  std::map<errc, std::uint64_t> refusal_counts_;
  std::uint64_t messages_dropped_ = 0;
  std::uint64_t raft_logs_dropped_ = 0;
  std::uint64_t bytes_encoded_ = 0;
  std::uint64_t bytes_sent_ = 0;
  std::uint64_t bytes_stored_ = 0;
  base::latency_histogram sync_latencies_;
  std::uint64_t disk_stalls_ = 0; ///< Disk stalls that have started.
  std::uint64_t disk_stalls_ended_ = 0;
  /// Counts membership heartbeats (`join_request`), not Raft heartbeats.
  std::uint64_t heartbeats_sent_ = 0;
  std::uint64_t registrations_sent_ = 0;
  std::uint64_t member_lists_sent_ = 0;
  std::uint64_t messages_sent_ = 0; ///< Counts sent messages of all types.
};

} // namespace quorate::driver
