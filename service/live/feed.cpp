#include "service/live/feed.hpp"

#include "service/live/live_json.hpp"

#include <algorithm>
#include <utility>

namespace quorate::service {

namespace {

using std::chrono::steady_clock;

/// The update interval. A failed member shows as unresponsive after two intervals.
constexpr std::chrono::milliseconds update_interval{500};
/// The maximum age of the cached overview before the leader is queried again.
constexpr std::chrono::milliseconds cluster_age_max{250};
/// How long to wait for the leader before showing its previous reply.
constexpr std::chrono::milliseconds overview_timeout{450};
/// How long snapshots keep being prepared after a request, so that the next poll is served
/// immediately.
constexpr std::chrono::seconds snapshot_prefetch_duration{15};
/// The maximum age of a snapshot that is served.
constexpr std::chrono::milliseconds snapshot_age_max{1'500};
/// The timeout of a snapshot request that has to query the node and its leader first.
constexpr std::chrono::milliseconds snapshot_timeout{2'000};

std::string event(const char* name, const json& data) {
  return std::string{"event: "} + name + "\ndata: " + written(data) + "\n\n";
}

std::uint64_t lag_of(const cluster_overview& cluster) {
  std::uint64_t out = 0;
  for (const auto& member : cluster.health.nodes)
    out = std::max(out, member.lacks);
  return out;
}

} // namespace

live_feed::live_feed(feed_sources from)
  : sources_(std::move(from)),
    pages_(sources_.http_address_of) {
  if (sources_.cluster)
    cluster_.emplace(sources_.cluster,
                     sampler_options{std::chrono::milliseconds{0}, overview_timeout});
  thread_ = std::thread{[this] { run(); }};
}

live_feed::~live_feed() {
  stop();
}

void live_feed::stop() {
  {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
    viewers_changed_.notify_all();
    snapshot_changed_.notify_all();
  }
  if (thread_.joinable())
    thread_.join();
}

void live_feed::open(const web::exchange_ptr& exchange) {
  auto added = std::make_shared<viewer>();
  added->exchange = exchange;
  {
    const std::lock_guard guard{mutex_};
    if (viewers_.size() < viewers_max && !stopped_) {
      viewers_.push_back(added);
      viewers_changed_.notify_all();
    } else {
      added.reset();
    }
  }
  if (!added)
    return exchange->respond(
      {503, "text/plain; charset=utf-8", "Too many clients are connected to the dashboard.\n", {}});
  // The headers stop proxies from buffering or compressing the event stream.
  exchange->begin_stream(
    {200,
     "text/event-stream",
     "retry: 1000\n\n",
     {{"Cache-Control", "no-store, no-transform"}, {"X-Accel-Buffering", "no"}}});
  exchange->on_disconnect([weak = std::weak_ptr<viewer>{added}, this] {
    if (const auto alive = weak.lock()) {
      const std::lock_guard guard{mutex_};
      alive->is_disconnected = true;
    }
  });
}

std::string live_feed::snapshot() {
  std::unique_lock lock{mutex_};
  snapshot_requested_at_ = steady_clock::now();
  viewers_changed_.notify_all();
  const bool made = snapshot_changed_.wait_for(lock, snapshot_timeout,
                                               [this] { return stopped_ || has_fresh_snapshot(); });
  return made && !stopped_ ? snapshot_ : std::string{};
}

bool live_feed::needs_snapshots() const {
  return snapshot_requested_at_
         && steady_clock::now() - *snapshot_requested_at_ < snapshot_prefetch_duration;
}

bool live_feed::has_fresh_snapshot() const {
  return snapshot_made_at_ && steady_clock::now() - *snapshot_made_at_ <= snapshot_age_max;
}

void live_feed::add_sample(const node_status& status) {
  const auto now = steady_clock::now();
  if (!samples_.is_due(now))
    return;
  auto sample = event("sample", sample_json(samples_.add(status, now)));
  const std::lock_guard guard{mutex_};
  sample_event_ = std::move(sample);
}

void live_feed::run() {
  std::unique_lock lock{mutex_};
  while (!stopped_) {
    if (viewers_.empty() && !needs_snapshots()) {
      viewers_changed_.wait(lock,
                            [this] { return stopped_ || !viewers_.empty() || needs_snapshots(); });
      continue;
    }
    const auto next = steady_clock::now() + update_interval;
    lock.unlock();
    send_events();
    lock.lock();
    viewers_changed_.wait_until(lock, next, [this] { return stopped_; });
  }
}

/// Returns how long this node has known the current leader.
std::chrono::milliseconds live_feed::leader_age(node_id leader) {
  const auto now = steady_clock::now();
  if (std::exchange(leader_, leader) != leader)
    leader_since_ = now;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now - leader_since_);
}

/// Returns null if the node doesn't report its status. The dashboard then notices the missing
/// updates.
json live_feed::current_state() {
  const auto status = sources_.status();
  if (!status || !*status)
    return nullptr;
  dashboard_inputs facts;
  facts.node = &**status;
  facts.leader_age = leader_age((*status)->leader);
  facts.waits_for = sources_.waits_for ? sources_.waits_for() : error{};
  if (sources_.certificate_expires_s)
    if (const auto when = sources_.certificate_expires_s())
      facts.certificate_remaining_s = *when
                                      - std::chrono::duration_cast<std::chrono::seconds>(
                                          std::chrono::system_clock::now().time_since_epoch())
                                          .count();
  facts.members = sources_.members();
  facts.version = sources_.version;
  if (cluster_) {
    cluster_->get(cluster_age_max);
    if (auto newest = cluster_->newest(); newest && *newest)
      overview_ = std::move(newest);
  }
  if (overview_) {
    const auto now = steady_clock::now();
    facts.cluster = &**overview_;
    facts.cluster_age = std::chrono::duration_cast<std::chrono::milliseconds>(
      now - facts.cluster->requested_at);
    facts.pages = pages_.find(facts.cluster->page.nodes.rows, (*status)->id, now);
    if (!is_stale(facts))
      samples_.set_cluster_values(facts.cluster->read_us, lag_of(*facts.cluster));
  }
  return live_json(facts);
}

void live_feed::send_events() {
  auto state = current_state();
  const auto state_event = state.is_null() ? std::string{} : event("now", state);
  std::vector<std::pair<std::shared_ptr<viewer>, std::string>> sends;
  {
    const std::lock_guard guard{mutex_};
    viewers_.erase(std::remove_if(viewers_.begin(), viewers_.end(),
                                  [](const auto& watcher) { return watcher->is_disconnected; }),
                   viewers_.end());
    for (const auto& watcher : viewers_) {
      if (watcher->busy) {
        watcher->needs_all_samples = true;
        continue;
      }
      watcher->busy = true;
      sends.emplace_back(watcher, watcher->needs_all_samples ? event("begin", samples_.series())
                                                             : sample_event_);
      watcher->needs_all_samples = false;
    }
    sample_event_.clear();
    if (needs_snapshots()) {
      if (!state.is_null())
        state["series"] = samples_.series();
      snapshot_ = state.is_null() ? std::string{} : written(state);
      snapshot_made_at_ = steady_clock::now();
      snapshot_changed_.notify_all();
    }
  }
  for (auto& [watcher, samples] : sends)
    watcher->exchange->send_chunk(samples + state_event, [watcher = watcher, this](bool sent) {
      const std::lock_guard guard{mutex_};
      watcher->busy = false;
      watcher->is_disconnected |= !sent;
    });
}

} // namespace quorate::service
