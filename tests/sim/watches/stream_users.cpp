#include "tests/sim/watches/stream_users.hpp"

#include "tests/sim/clients/store_draws.hpp"

#include <algorithm>
#include <chrono>
#include <string>
#include <variant>

namespace quorate::sim {

namespace {

constexpr std::size_t stream_watches_max = 5;
/// So few that they are used again, and meet those that the stream chooses.
constexpr std::uint64_t own_ids = 4;

/// So small that some events fill them.
etcd::stream_settings draw_stream_settings(base::random draw) {
  etcd::stream_settings out;
  out.queued_bytes_max = draw.between(100, draw.chance(50) ? 1'000 : 10'000);
  out.response_bytes_max = draw.between(100, 2'000);
  out.fragment_bytes = draw.between(100, 500);
  out.report_interval = std::chrono::milliseconds{draw.between(100, 800)};
  out.hold_timeout = std::chrono::milliseconds{draw.between(1, 200)};
  return out;
}

std::string describe_request(const etcd::watch_request& what) {
  if (const auto* x = std::get_if<etcd::watch_creation>(&what))
    return "create " + std::to_string(x->id) + " [" + x->keys.from.c_str() + ", "
           + x->keys.to.c_str() + ") from " + std::to_string(x->options.from.value);
  if (const auto* x = std::get_if<etcd::watch_cancellation>(&what))
    return "cancel " + std::to_string(x->id);
  return "progress";
}

std::string describe_response(const etcd::watch_response& x) {
  constexpr const char* kinds[] = {"created", "range_empty", "id_taken", "refused",
                                   "events",  "progress",    "canceled"};
  return std::to_string(x.id) + ' ' + kinds[static_cast<std::size_t>(x.kind)]
         + (x.resume_revision ? " at " + std::to_string(x.resume_revision->value) : "")
         + (x.reason.code != errc::none ? ' ' + to_string(x.reason) : "");
}

} // namespace

stream_user::stream_user(world& in, base::random draw, const workload& shared)
  : world_(in),
    draw_(draw),
    shared_(shared),
    settings_(draw_stream_settings(draw.fork(1))),
    checks_(in, settings_),
    shell_(
      in, draw.fork(2), settings_, [this] { read_soon(); }, [this] { checks_.excuse_progress(); }) {
  // nop
}

void stream_user::begin() {
  change_mind();
}

bool stream_user::is_up_to_date() const {
  return checks_.is_complete() && shell_.rests_with(checks_.size());
}

/// Requests often follow each other at once, or before their answers.
void stream_user::change_mind() {
  const auto pause = draw_.chance(50) ? draw_.below(ms(5)) : draw_.below(ms(600));
  world_.time().after(pause, [this] {
    if (calm_)
      return;
    if (draw_.chance(5))
      shell_.hang_up();
    const auto next = draw_request();
    world_.lines().line(world_.now(), trace::nobody, "stream",
                        "is asked: ", [&] { return describe_request(next); });
    checks_.asked(next, shared_.newest_acknowledged);
    shell_.request(next);
    change_mind();
  });
}

etcd::watch_request stream_user::draw_request() {
  if (draw_.chance(40))
    return etcd::progress_request{};
  if (checks_.size() < stream_watches_max && draw_.chance(65))
    return draw_creation();
  const auto known = checks_.ids();
  if (known.empty() || draw_.chance(50))
    return etcd::watch_cancellation{static_cast<std::int64_t>(draw_.between(0, own_ids))};
  return etcd::watch_cancellation{known[draw_.below(known.size())]};
}

etcd::watch_creation stream_user::draw_creation() {
  const auto drawn = draw_watch(draw_, shared_);
  etcd::watch_creation out;
  out.id = draw_.chance(30) ? 0 : static_cast<std::int64_t>(draw_.between(1, own_ids));
  out.keys = draw_.chance(3) ? key_range{"k", "a"} : key_range{drawn.keys.from, drawn.keys.to};
  out.options = {drawn.from, drawn.previous, drawn.puts, drawn.erasures};
  const auto known = shared_.newest_acknowledged.value;
  if (draw_.chance(30))
    out.options.from = revision{known + 1 - std::min(known, draw_.below(100))};
  else if (draw_.chance(4))
    out.options.from = revision{known + draw_.between(2, 40)};
  out.allows_fragments = draw_.chance(30);
  out.reports_progress = draw_.chance(50);
  return out;
}

void stream_user::read_soon() {
  if (std::exchange(reads_, true))
    return;
  const auto most = !calm_ && draw_.chance(3) ? seconds(2) : ms(2);
  world_.time().after(draw_.below(most), [this] { read(); });
}

void stream_user::read() {
  reads_ = false;
  const auto said = shell_.take();
  if (!said || !world_.watched())
    return;
  world_.lines().line(world_.now(), trace::nobody, "stream",
                      "tells: ", [&] { return describe_response(*said); });
  checks_.told(*said);
}

} // namespace quorate::sim
