// What the client of a stream of etcd's watches has to be told, compared with the log.
//
// Thread safety: none.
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

  /// `acknowledged`: the newest revision that any client knows by now.
  void on_request(const etcd::watch_request& message, revision acknowledged);
  void on_response(const etcd::watch_response& response);
  /// Requests for progress that were made so far may stay without a response.
  void waive_progress_responses() noexcept {
    progress_due_.reset();
  }

  /// Of watches that were created and not canceled.
  std::vector<std::int64_t> ids() const;
  /// Watches that are there or asked for.
  std::size_t size() const noexcept {
    return watches_.size() + requested_.size();
  }
  /// All requests are answered, and all events and reports told.
  bool is_complete() const;

private:
  struct request {
    etcd::watch_creation creation;
    revision acknowledged{};
    bool may_be_taken = false;            ///< Its id.
    std::vector<std::int64_t> canceled{}; ///< Ids that were canceled before it was answered.
  };
  struct watch {
    etcd::watch_creation creation;
    expected_events events;
    std::optional<revision> position; ///< It would go on behind it. None: it wasn't told any.
    bool is_canceled = false;         ///< By a request.
  };

  void create(const etcd::watch_creation& message, revision acknowledged);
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
  std::optional<std::int64_t> fragmented_watch_; ///< The watch whose response goes on.
  /// What was acknowledged at each request for progress. One response may do for several.
  std::deque<revision> progress_requests_;
  std::optional<revision> progress_due_; ///< A response with that revision or a later one.
  revision latest_start_{};              ///< Of all watches that were asked for.
};

} // namespace quorate::sim
