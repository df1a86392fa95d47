// Checks the responses of an etcd watch stream against the log.
//
// Thread safety: not thread-safe.
#pragma once

#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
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
  /// Allows the progress requests made so far to get no response.
  void waive_progress_responses() noexcept {
    progress_due_.reset();
  }

  /// Returns the ids of watches that were created and not canceled.
  std::vector<std::int64_t> ids() const;
  /// Returns the number of active and requested watches.
  std::size_t size() const noexcept {
    return watches_.size() + requested_.size();
  }
  /// Returns whether all expected responses, events and progress notifications have arrived.
  bool is_complete() const;

private:
  struct request {
    etcd::watch_create_request creation;
    revision acknowledged{};
    bool may_be_taken = false;            ///< The requested id may already be in use.
    std::vector<std::int64_t> canceled{}; ///< Ids canceled while this request was pending.
  };
  struct watch {
    etcd::watch_create_request creation;
    expected_events events;
    /// The revision after which the watch would resume, if known.
    std::optional<revision> position;
    bool is_canceled = false; ///< The client requested cancellation.
  };

  void create(const etcd::watch_create_request& message, revision acknowledged);
  void check_create_response(const etcd::watch_response& response);
  void check_events(watch& watched, const etcd::watch_response& response);
  void check_progress(watch& watched, revision at);
  void check_stream_progress(revision reported);
  void check_cancellation(const watch& watched, const error& reason);

  const store_model& store() const noexcept {
    return world_.log().store();
  }

  world& world_;
  const etcd::stream_settings settings_;
  std::deque<request> requested_;
  std::map<std::int64_t, watch> watches_;
  /// The watch whose fragmented response is incomplete.
  std::optional<std::int64_t> fragmented_watch_;
  /// The acknowledged revision at each progress request. One response may cover several requests.
  std::deque<revision> progress_requests_;
  std::optional<revision> progress_due_; ///< A progress response at this revision or later is due.
  revision latest_start_{};              ///< The highest start revision of any requested watch.
};

} // namespace quorate::sim
