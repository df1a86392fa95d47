// Runs the archive, which is the store's history on disk (docs/internals/adr/0032): decides whether
// the cluster keeps one, paces the writing of chunks, and fetches chunks for reads and watches.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/store/leader_reminder.hpp"
#include "runtime/driver/store/scan_service.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/driver/store/watch_service.hpp"
#include "runtime/kv/archive/archive.hpp"
#include "runtime/kv/archive/chunk_search.hpp"
#include "runtime/kv/archive/past_range.hpp"

#include <cstdint>
#include <list>
#include <optional>
#include <utility>

namespace quorate::driver {

class archive_service {
public:
  archive_service(store_context node, watch_service& watches, scan_service& scans)
    : node_(node),
      watches_(watches),
      scans_(scans),
      archive_(node.settings().archive) {}

  /// Adopts the chunks that were found on disk at startup.
  void open(kv::archive_contents contents) {
    archive_.open(std::move(contents));
  }

  /// Sets whether this node's clients need the cluster to keep an archive.
  void set_wanted(bool wanted) noexcept {
    is_wanted_ = wanted;
  }

  bool is_wanted_but_unusable() const noexcept {
    return is_wanted_ && !archive_.is_configured();
  }
  std::uint64_t disk_bytes() const noexcept {
    return archive_.used_bytes();
  }
  bool has_disk_requests() const noexcept {
    return archive_.has_disk_requests();
  }
  auto take_disk_requests() {
    return archive_.take_disk_requests();
  }

  void receive(kv::archive_message& message);
  void on_chunk_read(kv::chunk_read_result chunk);

  void on_log_started();
  void on_log_dropped();

  // -- functions that require a log ---------------------------------------------------------------

  /// Continues the archive from the current store. Call it after a snapshot replaced the store.
  void restart();

  /// Adds the size of an applied entry to the budget for writing chunks.
  void add_log_bytes(std::uint64_t bytes) noexcept {
    active_->log_bytes += bytes;
  }

  /// Restarts the archive if the applied entry has enabled or disabled archiving.
  void on_applied();

  void on_leadership_established();
  void tick();

  /// Proposes to enable, disable or compact the archive, if necessary. Requires leadership.
  void propose_changes();

  /// Writes and fetches chunks. Call it in each event-loop iteration, after the watches' scan.
  void advance();

  bool has_chunk_to_write() const noexcept;
  bool is_fetching() const noexcept {
    return !active_->search.is_idle();
  }

  /// Starts an authorized range read at a revision that is no longer in memory.
  void read_range(request_token token, kv::range_query query);
  void fail_reads(errc code);

private:
  struct range_read {
    request_token token{};
    kv::past_range range;
    std::uint64_t deadline_ms = 0;
  };

  struct replica_state {
    explicit replica_state(kv::chunk_search initial) : search(std::move(initial)) {}

    kv::chunk_search search;
    std::list<range_read> reads;
    bool was_enabled = false; ///< Whether archiving was enabled at the last restart.
    /// Bytes of applied log entries for which no chunk has been written yet. The archive writes one
    /// chunk per fixed number of log bytes.
    std::uint64_t log_bytes = 0;
    std::uint64_t tick_budget_bytes = 0; ///< Additional chunk bytes allowed in this tick.
    leader_resend_timer request_reminder;
    std::optional<std::uint64_t> last_request_ms; ///< When a member last requested archiving.
    log_index last_proposal{};
    std::uint64_t last_proposal_ms = 0;
  };

  void write_chunks();
  void fetch_chunks();
  bool try_complete(range_read& read, const kv::chunk_search::results& results);

  store_context node_;
  watch_service& watches_;
  scan_service& scans_;
  kv::archive archive_;
  std::optional<replica_state> active_; ///< Set while the node has a log.
  bool is_wanted_ = false;
};

} // namespace quorate::driver
