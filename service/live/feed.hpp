// Sends the state of the cluster to the live pages: twice a second by server-sent events, or on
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
  /// The node's present status. It may block for a moment.
  std::function<sampler<node_status>::sample()> status;
  /// Asks the leader, and may block until it answers. May be empty.
  std::function<result<cluster_overview>()> cluster;
  std::function<error()> waits_for;
  std::function<std::optional<std::int64_t>()> certificate_expires_s;     ///< May be empty.
  std::function<result<std::string>(const node_record&)> http_address_of; ///< May be empty.
  std::function<std::vector<member_contact>()> members;
  std::string version;
};

/// The sources aren't used while nobody watches a page.
///
/// Thread safety: all methods may be called from any thread, except the destructor.
class live_feed {
public:
  /// More than the people who watch one node at a time.
  static constexpr std::size_t viewers_max = 32;

  explicit live_feed(feed_sources from);
  live_feed(const live_feed&) = delete;
  live_feed& operator=(const live_feed&) = delete;
  /// Waits for a source that is being called.
  ~live_feed();

  /// Sends nothing more, and doesn't call `feed_sources::status` any more. Idempotent.
  void stop();

  /// Sends events until the client disconnects. Answers with status 503 beyond `watchers_max`.
  void open(const web::exchange_ptr& exchange);
  /// The present state with all samples, for pages that get no events: because there are too many,
  /// or because a proxy holds back answers that aren't complete. Blocks for a moment if nobody has
  /// watched before. Empty if the node doesn't report its status.
  std::string snapshot();
  /// Call it at least once a second, also without viewers: a new page shows the last ten minutes.
  void add_sample(const node_status& status);

private:
  struct viewer {
    web::exchange_ptr exchange;
    bool busy = false;             ///< The last event isn't sent yet.
    bool needs_all_samples = true; ///< It is new, or has missed some.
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
  page_addresses pages_;                       ///< Used by the thread only, as the next three.
  sampler<cluster_overview>::sample overview_; ///< The last successful response, or null.
  node_id leader_;
  std::chrono::steady_clock::time_point leader_since_;

  std::mutex mutex_; ///< Guards what follows.
  std::condition_variable viewers_changed_;
  std::vector<std::shared_ptr<viewer>> viewers_;
  std::string sample_event_; ///< The newest sample; empty once it is sent.
  std::optional<std::chrono::steady_clock::time_point> snapshot_requested_at_;
  std::optional<std::chrono::steady_clock::time_point> snapshot_made_at_;
  std::string snapshot_;
  std::condition_variable snapshot_changed_;
  bool stopped_ = false;
  std::thread thread_; ///< Last: it uses all of the above.
};

} // namespace quorate::service
