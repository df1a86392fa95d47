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
  void asked(const etcd::watch_request& what, revision acknowledged);
  void told(const etcd::watch_response& said);
  /// Requests for progress that were made so far may stay without a response.
  void excuse_progress() noexcept {
    progress_owed_.reset();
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
    etcd::watch_creation what;
    revision acknowledged{};
    bool may_be_taken = false;            ///< Its id.
    std::vector<std::int64_t> canceled{}; ///< Ids that were canceled before it was answered.
  };
  struct watch {
    etcd::watch_creation what;
    expected_events events;
    std::optional<revision> position; ///< It would go on behind it. None: it wasn't told any.
    bool is_canceled = false;         ///< By a request.
  };

  void create(const etcd::watch_creation& what, revision acknowledged);
  void answered(const etcd::watch_response& said);
  void take_events(watch& of, const etcd::watch_response& said);
  void take_progress(watch& of, revision at);
  void take_progress_of_all(revision at);
  void take_end(const watch& of, const error& why);

  const store_model& store() const noexcept {
    return world_.log().store();
  }

  world& world_;
  const etcd::stream_settings settings_;
  std::deque<request> requested_;
  std::map<std::int64_t, watch> watches_;
  std::optional<std::int64_t> in_fragments_; ///< The watch whose response goes on.
  /// What was acknowledged at each request for progress. One response may do for several.
  std::deque<revision> progress_asked_;
  std::optional<revision> progress_owed_; ///< A response with that revision or a later one.
  revision latest_start_{};               ///< Of all watches that were asked for.
};

} // namespace quorate::sim
