// Sends the cluster's state to the live dashboard: twice a second as server-sent events, or on
// request.
#pragma once

#include "service/health_monitor.hpp"
#include "service/http/server.hpp"
#include "service/live/cluster_overview.hpp"
#include "service/live/dashboard_address_cache.hpp"
#include "service/live/sample_history.hpp"
#include "service/sampler.hpp"

#include <quorate/node_diagnostics.hpp>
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

struct dashboard_data_sources {
  /// Returns the node's current status. May block briefly.
  std::function<sampler<node_status>::sample()> status;
  /// Queries the leader, and may block until it replies. May be empty.
  std::function<result<cluster_overview>()> fetch_cluster_overview;
  std::function<error()> wait_reason;
  std::function<std::optional<std::int64_t>()> certificate_expires_s;     ///< May be empty.
  std::function<result<std::string>(const node_record&)> http_address_of; ///< May be empty.
  std::function<std::vector<member_contact>()> members;
  std::string version;
  /// Returns the result of the health checks. May block briefly, and may be empty.
  std::function<health_monitor::sample(const node_status&)> health;
};

/// Feeds cluster state to connected dashboards. The data sources are queried only while a dashboard
/// is open.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class live_feed {
public:
  /// The maximum number of concurrent event streams. A node is not expected to reach this limit.
  static constexpr std::size_t viewers_max = 32;

  explicit live_feed(dashboard_data_sources from);
  live_feed(const live_feed&) = delete;
  live_feed& operator=(const live_feed&) = delete;
  /// Stops the feed, and waits until any running `dashboard_data_sources` callback has returned.
  ~live_feed();

  /// Stops sending events and calling `dashboard_data_sources::status`. Idempotent.
  void stop();

  /// Streams events until the client disconnects. Responds with status 503 beyond `viewers_max`.
  void open_event_stream(const web::exchange_ptr& exchange);
  /// Returns the dashboard's current state and all metric samples as JSON. Dashboards poll this
  /// when they can't use the event stream. The first request blocks briefly. Returns an empty
  /// string if the node doesn't report its status.
  std::string poll_state_json();
  /// Records a sample. Call at least once per second, even without viewers, because a newly opened
  /// dashboard shows the last ten minutes.
  void add_sample(const node_status& status);

private:
  struct viewer {
    web::exchange_ptr exchange;
    bool is_sending = false;       ///< The previous event is still being sent.
    bool needs_all_samples = true; ///< The viewer is new, or has missed samples.
    bool is_disconnected = false;
  };

  void run();
  void send_events();
  json current_state();
  bool was_polled_recently() const;
  bool has_fresh_state_json() const;
  std::chrono::milliseconds time_since_leader_change(node_id leader);

  const dashboard_data_sources sources_;
  sample_history samples_;
  std::optional<sampler<cluster_overview>> overview_sampler_;
  /// This member and the next three are accessed only by `thread_`.
  dashboard_address_cache dashboard_addresses_;
  sampler<cluster_overview>::sample overview_; ///< The last successful response, or null.
  node_id leader_;
  std::chrono::steady_clock::time_point leader_since_;

  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable viewers_changed_;
  std::vector<std::shared_ptr<viewer>> viewers_;
  /// The server-sent event for the newest metrics sample. Cleared once the event is sent.
  std::string unsent_sample_event_;
  std::optional<std::chrono::steady_clock::time_point> last_dashboard_poll_at_;
  std::optional<std::chrono::steady_clock::time_point> state_json_built_at_;
  std::string cached_state_json_;
  std::condition_variable state_json_changed_;
  bool stopped_ = false;
  std::thread thread_; ///< Declared last, because it uses all other members.
};

} // namespace quorate::service
