#include "tests/sim/watches/etcd_watch_client.hpp"

#include "tests/sim/clients/random_requests.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>

namespace quorate::sim {

namespace {

constexpr std::size_t stream_watches_max = 5;
/// The highest watch id that a client picks itself. It is small, so that ids get reused and collide
/// with server-assigned ids.
constexpr std::uint64_t explicit_watch_id_max = 4;

/// Picks limits small enough for a few events to reach them.
etcd::stream_settings random_stream_settings(base::random rng) {
  etcd::stream_settings out;
  out.queued_bytes_max = rng.between(100, rng.chance(50) ? 1'000 : 10'000);
  out.response_bytes_max = rng.between(100, 2'000);
  out.fragment_bytes_max = rng.between(100, 500);
  out.progress_notify_interval = std::chrono::milliseconds{rng.between(100, 800)};
  out.event_hold_timeout = std::chrono::milliseconds{rng.between(1, 200)};
  return out;
}

std::string describe_request(const etcd::watch_request& request) {
  if (const auto* x = std::get_if<etcd::watch_create_request>(&request))
    return "create " + std::to_string(x->id) + " [" + x->keys.from.c_str() + ", "
           + x->keys.to.c_str() + ") from " + std::to_string(x->options.from.value);
  if (const auto* x = std::get_if<etcd::watch_cancel_request>(&request))
    return "cancel " + std::to_string(x->id);
  return "progress";
}

std::string describe_response(const etcd::watch_response& response) {
  constexpr const char* kinds[] = {"created", "range_empty", "id_taken", "refused",
                                   "events",  "progress",    "canceled"};
  return std::to_string(response.id) + ' ' + kinds[static_cast<std::size_t>(response.kind)]
         + (response.resume_revision ? " at " + std::to_string(response.resume_revision->value)
                                     : "")
         + (response.reason.code != errc::none ? ' ' + to_string(response.reason) : "");
}

} // namespace

etcd_watch_client::etcd_watch_client(world& sim_world, base::random rng, const workload& shared)
  : world_(sim_world),
    rng_(rng),
    workload_(shared),
    settings_(random_stream_settings(rng.fork(1))),
    checks_(sim_world, settings_),
    host_(
      sim_world, rng.fork(2), settings_, [this] { schedule_response_read(); },
      [this] { checks_.stop_expecting_progress(); }) {
  // nop
}

void etcd_watch_client::begin() {
  schedule_random_request();
}

bool etcd_watch_client::is_up_to_date() const {
  return checks_.has_all_expected_responses() && host_.is_idle_with_watch_count(checks_.size());
}

/// Schedules the next random request. The delay is often short, so that requests overlap with
/// earlier responses.
void etcd_watch_client::schedule_random_request() {
  const auto pause = rng_.chance(50) ? rng_.below(ms(5)) : rng_.below(ms(600));
  world_.time().after(pause, [this] {
    if (quiescing_)
      return;
    if (rng_.chance(5))
      host_.break_connection();
    const auto next = random_request();
    world_.lines().line(world_.now(), trace::nobody, "stream",
                        "is asked: ", [&] { return describe_request(next); });
    checks_.on_request(next, workload_.newest_acknowledged);
    host_.send_request(next);
    schedule_random_request();
  });
}

etcd::watch_request etcd_watch_client::random_request() {
  if (rng_.chance(40))
    return etcd::progress_request{};
  if (checks_.size() < stream_watches_max && rng_.chance(65))
    return random_create_request();
  const auto known = checks_.active_watch_ids();
  if (known.empty() || rng_.chance(50))
    return etcd::watch_cancel_request{
      static_cast<std::int64_t>(rng_.between(0, explicit_watch_id_max))};
  return etcd::watch_cancel_request{known[rng_.below(known.size())]};
}

etcd::watch_create_request etcd_watch_client::random_create_request() {
  const auto drawn = random_watch(rng_, workload_);
  etcd::watch_create_request out;
  out.id = rng_.chance(30) ? 0 : static_cast<std::int64_t>(rng_.between(1, explicit_watch_id_max));
  out.keys = rng_.chance(3) ? key_range{"k", "a"} : key_range{drawn.keys.from, drawn.keys.to};
  out.options = {drawn.start_revision, drawn.include_previous, drawn.include_puts,
                 drawn.include_deletions};
  const auto known = workload_.newest_acknowledged.value;
  if (rng_.chance(30))
    out.options.from = revision{known + 1 - std::min(known, rng_.below(100))};
  else if (rng_.chance(4))
    out.options.from = revision{known + rng_.between(2, 40)};
  out.allows_fragments = rng_.chance(30);
  out.wants_progress_notify = rng_.chance(50);
  return out;
}

void etcd_watch_client::schedule_response_read() {
  if (std::exchange(read_scheduled_, true))
    return;
  const auto most = !quiescing_ && rng_.chance(3) ? seconds(2) : ms(2);
  world_.time().after(rng_.below(most), [this] { read(); });
}

void etcd_watch_client::read() {
  read_scheduled_ = false;
  const auto response = host_.take_response();
  if (!response || !world_.watched())
    return;
  world_.lines().line(world_.now(), trace::nobody, "stream",
                      "tells: ", [&] { return describe_response(*response); });
  checks_.on_response(*response);
}

} // namespace quorate::sim
