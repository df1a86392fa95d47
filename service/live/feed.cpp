#include "service/live/feed.hpp"

#include "platform/threads.hpp"
#include "service/live/live_json.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace quorate::service {

namespace {

using std::chrono::steady_clock;

/// The update interval. A failed member shows as unresponsive after two intervals.
constexpr std::chrono::milliseconds update_interval{500};
/// The maximum age of the cached overview before the leader is queried again.
constexpr std::chrono::milliseconds overview_age_max{250};
/// How long to wait for the leader before showing its previous reply.
constexpr std::chrono::milliseconds cluster_overview_timeout{450};
/// After a dashboard has polled, the feed keeps refreshing the JSON snapshot for this time, so that
/// the next poll is served immediately.
constexpr std::chrono::seconds state_json_prefetch_duration{15};
/// The cached JSON state is served to a polling dashboard only if it is at most this old.
constexpr std::chrono::milliseconds state_json_age_max{1'500};
/// How long a polling dashboard waits for fresh JSON state, which requires querying the node and
/// the leader.
constexpr std::chrono::milliseconds dashboard_poll_timeout{2'000};

std::string format_sse_event(const char* name, const json& data) {
  return std::string{"event: "} + name + "\ndata: " + written(data) + "\n\n";
}

std::uint64_t largest_member_lag(const cluster_overview& cluster) {
  std::uint64_t out = 0;
  for (const auto& member : cluster.health.nodes)
    out = std::max(out, member.lacks);
  return out;
}

} // namespace

live_feed::live_feed(dashboard_data_sources from)
  : sources_(std::move(from)),
    dashboard_addresses_(sources_.http_address_of) {
  if (sources_.fetch_cluster_overview)
    overview_sampler_.emplace(
      sources_.fetch_cluster_overview,
      sampler_options{std::chrono::milliseconds{0}, cluster_overview_timeout});
  thread_ = platform::start_thread("q.dashboard", [this] { run(); });
}

live_feed::~live_feed() {
  stop();
}

void live_feed::stop() {
  {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
    viewers_changed_.notify_all();
    state_json_changed_.notify_all();
  }
  if (thread_.joinable())
    thread_.join();
}

void live_feed::open_event_stream(const web::exchange_ptr& exchange) {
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

std::string live_feed::poll_state_json() {
  std::unique_lock lock{mutex_};
  last_dashboard_poll_at_ = steady_clock::now();
  viewers_changed_.notify_all();
  const bool made = state_json_changed_.wait_for(
    lock, dashboard_poll_timeout, [this] { return stopped_ || has_fresh_state_json(); });
  return made && !stopped_ ? cached_state_json_ : std::string{};
}

bool live_feed::was_polled_recently() const {
  return last_dashboard_poll_at_
         && steady_clock::now() - *last_dashboard_poll_at_ < state_json_prefetch_duration;
}

bool live_feed::has_fresh_state_json() const {
  return state_json_built_at_ && steady_clock::now() - *state_json_built_at_ <= state_json_age_max;
}

void live_feed::add_sample(const node_status& status) {
  const auto now = steady_clock::now();
  if (!samples_.is_sample_due(now))
    return;
  auto sample = format_sse_event("sample", sample_json(samples_.add(status, now)));
  const std::lock_guard guard{mutex_};
  unsent_sample_event_ = std::move(sample);
}

void live_feed::run() {
  std::unique_lock lock{mutex_};
  while (!stopped_) {
    if (viewers_.empty() && !was_polled_recently()) {
      viewers_changed_.wait(
        lock, [this] { return stopped_ || !viewers_.empty() || was_polled_recently(); });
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
std::chrono::milliseconds live_feed::time_since_leader_change(node_id leader) {
  const auto now = steady_clock::now();
  if (std::exchange(leader_, leader) != leader)
    leader_since_ = now;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now - leader_since_);
}

/// Returns the dashboard's state as JSON, or null if the node doesn't report its status. In that
/// case no update is sent, which the dashboard detects.
json live_feed::current_state() {
  const auto status = sources_.status();
  if (!status || !*status)
    return nullptr;
  dashboard_inputs facts;
  facts.node = &**status;
  facts.time_since_leader_change = time_since_leader_change((*status)->leader);
  facts.wait_reason = sources_.wait_reason ? sources_.wait_reason() : error{};
  facts.now_s = static_cast<std::int64_t>(std::time(nullptr));
  if (sources_.certificate_expires_s)
    if (const auto when = sources_.certificate_expires_s())
      facts.certificate_remaining_s = *when - facts.now_s;
  facts.members = sources_.members();
  facts.version = sources_.version;
  const auto health = sources_.health ? sources_.health(**status) : nullptr;
  facts.health = health.get();
  if (overview_sampler_) {
    overview_sampler_->get(overview_age_max);
    if (auto newest = overview_sampler_->newest(); newest && *newest)
      overview_ = std::move(newest);
  }
  if (overview_) {
    const auto now = steady_clock::now();
    facts.cluster = &**overview_;
    facts.overview_age = std::chrono::duration_cast<std::chrono::milliseconds>(
      now - facts.cluster->requested_at);
    facts.dashboard_addresses = dashboard_addresses_.find(facts.cluster->node_list.nodes.rows,
                                                          (*status)->id, now);
    if (!is_overview_stale(facts))
      samples_.set_read_latency_and_lag(facts.cluster->read_latency_us,
                                        largest_member_lag(*facts.cluster));
  }
  return dashboard_state_json(facts);
}

void live_feed::send_events() {
  auto state = current_state();
  const auto state_event = state.is_null() ? std::string{} : format_sse_event("now", state);
  std::vector<std::pair<std::shared_ptr<viewer>, std::string>> sends;
  {
    const std::lock_guard guard{mutex_};
    viewers_.erase(std::remove_if(viewers_.begin(), viewers_.end(),
                                  [](const auto& watcher) { return watcher->is_disconnected; }),
                   viewers_.end());
    for (const auto& watcher : viewers_) {
      if (watcher->is_sending) {
        watcher->needs_all_samples = true;
        continue;
      }
      watcher->is_sending = true;
      sends.emplace_back(watcher, watcher->needs_all_samples
                                    ? format_sse_event("begin", samples_.time_series_json())
                                    : unsent_sample_event_);
      watcher->needs_all_samples = false;
    }
    unsent_sample_event_.clear();
    if (was_polled_recently()) {
      if (!state.is_null())
        state["series"] = samples_.time_series_json();
      cached_state_json_ = state.is_null() ? std::string{} : written(state);
      state_json_built_at_ = steady_clock::now();
      state_json_changed_.notify_all();
    }
  }
  for (auto& [watcher, samples] : sends)
    watcher->exchange->send_chunk(samples + state_event, [watcher = watcher, this](bool sent) {
      const std::lock_guard guard{mutex_};
      watcher->is_sending = false;
      watcher->is_disconnected |= !sent;
    });
}

} // namespace quorate::service
