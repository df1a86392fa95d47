// Checks the responses of an etcd watch stream against the log.
//
// Thread safety: not thread-safe.
#pragma once

#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/watches/expected_events.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace quorate::sim {

class stream_checks {
public:
  stream_checks(world& in, const etcd::stream_settings& with) : world_(in), settings_(with) {
    // nop
  }

  /// Records a request. `acknowledged` is the newest revision known to any client.
  void on_request(const etcd::watch_request& message, revision acknowledged);
  void on_response(const etcd::watch_response& response);
  /// Stops expecting a response to the progress requests made so far.
  void stop_expecting_progress() noexcept {
    expected_progress_revision_.reset();
  }

  /// Returns the ids of watches that were created and not canceled.
  std::vector<std::int64_t> active_watch_ids() const;
  /// Returns the number of active and requested watches.
  std::size_t size() const noexcept {
    return watches_.size() + pending_creates_.size();
  }
  /// Returns whether all expected responses, events and progress notifications have arrived.
  bool has_all_expected_responses() const;

private:
  struct pending_create {
    etcd::watch_create_request create_request;
    revision acknowledged_revision{};
    bool id_may_be_in_use = false;                  ///< The requested id may already be in use.
    std::vector<std::int64_t> canceled_watch_ids{}; ///< Ids canceled while this request was
                                                    ///< pending.
  };
  struct watch {
    etcd::watch_create_request create_request;
    expected_events events;
    /// The revision after which the watch would resume, if known.
    std::optional<revision> resume_revision;
    bool is_canceled = false; ///< The client requested cancellation.
  };

  void on_create_request(const etcd::watch_create_request& message, revision acknowledged);
  void check_create_response(const etcd::watch_response& response);
  void check_events(watch& watched, const etcd::watch_response& response);
  void check_progress(watch& watched, revision reported);
  void check_stream_progress(revision reported);
  void check_cancellation(const watch& watched, const error& reason);

  const store_model& store() const noexcept {
    return world_.log().store();
  }

  world& world_;
  const etcd::stream_settings settings_;
  std::deque<pending_create> pending_creates_;
  std::map<std::int64_t, watch> watches_;
  /// The watch whose fragmented response is incomplete.
  std::optional<std::int64_t> fragmented_watch_;
  /// For each unanswered progress request, the newest acknowledged revision at the time it was
  /// sent. One response may cover several requests.
  std::deque<revision> progress_requests_;
  std::optional<revision> expected_progress_revision_; ///< A progress response at this revision or
                                                       ///< later is due.
  revision highest_start_revision_{}; ///< The highest start revision of any requested watch.
};

} // namespace quorate::sim
