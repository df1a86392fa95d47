// Sends the cluster's state to the live dashboard: twice a second as server-sent events, or on
// request.
#pragma once

#include "service/live/cluster_overview.hpp"
#include "service/live/page_addresses.hpp"
#include "service/live/sample_history.hpp"
#include "service/sampler.hpp"
#include "web/server.hpp"

#include <quorate/node_troubles.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace quorate::service {

struct feed_sources {
  /// Returns the node's current status. May block briefly.
  std::function<sampler<node_status>::sample()> status;
  /// Queries the leader, and may block until it replies. May be empty.
  std::function<result<cluster_overview>()> cluster;
  std::function<error()> waits_for;
  std::function<std::optional<std::int64_t>()> certificate_expires_s;     ///< May be empty.
  std::function<result<std::string>(const node_record&)> http_address_of; ///< May be empty.
  std::function<std::vector<member_contact>()> members;
  std::string version;
};

/// Queries its sources only while a dashboard is open.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class live_feed {
public:
  /// The maximum number of concurrent event streams; more than one node has viewers in practice.
  static constexpr std::size_t viewers_max = 32;

  explicit live_feed(feed_sources from);
  live_feed(const live_feed&) = delete;
  live_feed& operator=(const live_feed&) = delete;
  /// Waits for a running call of a source to return.
  ~live_feed();

  /// Stops sending events and calling `feed_sources::status`. Idempotent.
  void stop();

  /// Streams events until the client disconnects. Responds with status 503 beyond `viewers_max`.
  void open(const web::exchange_ptr& exchange);
  /// Returns the current state with all samples, for dashboards that poll because the stream limit
  /// is reached or a proxy buffers responses. Blocks briefly on the first request. Returns an empty
  /// string if the node doesn't report its status.
  std::string snapshot();
  /// Records a sample. Call at least once per second, even without viewers, because a newly opened
  /// dashboard shows the last ten minutes.
  void add_sample(const node_status& status);

private:
  struct viewer {
    web::exchange_ptr exchange;
    bool busy = false;             ///< The previous event is still being sent.
    bool needs_all_samples = true; ///< The viewer is new, or has missed samples.
    bool is_disconnected = false;
  };

  void run();
  void send_events();
  json current_state();
  bool needs_snapshots() const;
  bool has_fresh_snapshot() const;
  std::chrono::milliseconds leader_age(node_id leader);

  const feed_sources sources_;
  sample_history samples_;
  std::optional<sampler<cluster_overview>> cluster_;
  page_addresses pages_; ///< This member and the next three belong to `thread_`.
  sampler<cluster_overview>::sample overview_; ///< The last successful response, or null.
  node_id leader_;
  std::chrono::steady_clock::time_point leader_since_;

  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable viewers_changed_;
  std::vector<std::shared_ptr<viewer>> viewers_;
  std::string sample_event_; ///< The newest sample; empty once it is sent.
  std::optional<std::chrono::steady_clock::time_point> snapshot_requested_at_;
  std::optional<std::chrono::steady_clock::time_point> snapshot_made_at_;
  std::string snapshot_;
  std::condition_variable snapshot_changed_;
  bool stopped_ = false;
  std::thread thread_; ///< Declared last, because it uses all other members.
};

} // namespace quorate::service
