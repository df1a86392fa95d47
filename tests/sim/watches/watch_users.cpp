#include "tests/sim/watches/watch_users.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/random_requests.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

watch_user::watch_user(world& in, base::random rng, const workload& shared)
  : world_(in),
    rng_(rng),
    workload_(shared),
    connections_(in, rng_, [this](kv::watch_id id, const client_side::watch_notification& news) {
      std::visit([this, id](const auto& x) { handle_update(id, x); }, news);
    }) {
  // nop
}

void watch_user::begin() {
  connections_.run_later(workload_.pause, [this] {
    for (auto left = rng_.between(1, 3); left > 0; --left)
      add_watch(random_watch(rng_, workload_));
    connections_.perform_client_effects();
  });
  schedule_random_action();
}

void watch_user::add_watch(kv::watch_begin request) {
  request.id = kv::watch_id{++last_watch_id_};
  watch x{request, expected_events{request}};
  x.events.expect_from_revision(request.start_revision, world_.log().store());
  x.acked_revision_at_request = workload_.newest_acknowledged;
  watches_.emplace(request.id, std::move(x));
  connections_.client().start(std::move(request), rng_.chance(50), connections_.now_ms());
}

void watch_user::schedule_random_action() {
  connections_.run_later(ms(700), [this] {
    if (quiescing_)
      return;
    if (rng_.chance(30)) {
      connections_.break_connection();
    } else if (!watches_.empty() && rng_.chance(40)) {
      const auto old = std::next(watches_.begin(),
                                 static_cast<std::ptrdiff_t>(rng_.below(watches_.size())));
      connections_.client().cancel(old->first);
      watches_.erase(old);
      add_watch(random_watch(rng_, workload_));
    } else if (!watches_.empty()) {
      auto& [id, x] = *watches_.begin();
      x.progress_target = std::max(x.progress_target, workload_.newest_acknowledged);
      connections_.client().request_progress(id, x.progress_target);
    }
    connections_.perform_client_effects();
    schedule_random_action();
  });
}

// -- updates --------------------------------------------------------------------------------------

void watch_user::handle_update(kv::watch_id id, const client_side::watch_started& update) {
  auto& watched = watches_.at(id);
  require(!watched.has_started, "a watch begins once", id.value);
  watched.has_started = true;
  require(
    watched.request.start_revision ? update.start_revision == watched.request.start_revision
                                   : update.start_revision > watched.acked_revision_at_request,
    "a watch begins where it should", "from", update.start_revision.value, "wanted",
    watched.request.start_revision.value, "acknowledged", watched.acked_revision_at_request.value);
  watched.events.expect_from_revision(update.start_revision, world_.log().store());
}

void watch_user::handle_update(kv::watch_id id, const kv::watch_batch& update) {
  auto& watched = watches_.at(id);
  require(watched.has_started, "a watch is told nothing before it has begun", id.value);
  for (const auto& event : update.events)
    watched.events.check_next_event(event, world_.log().store());
  if (update.is_revision_complete)
    watched.events.require_no_missed_events(update.next_revision, world_.log().store());
  const auto taken = [this, id] {
    connections_.client().acknowledge(id);
    connections_.perform_client_effects();
  };
  connections_.run_later(quiescing_ || rng_.chance(70) ? ms(1) : ms(1'000), taken);
}

void watch_user::handle_update(kv::watch_id id, const client_side::watch_progress& update) {
  auto& x = watches_.at(id);
  x.events.require_no_missed_events(update.next_revision, world_.log().store());
  if (update.next_revision > x.progress_target)
    x.progress_target = revision{};
}

void watch_user::handle_update(kv::watch_id id, const client_side::watch_availability& update) {
  auto& x = watches_.at(id);
  require(x.is_available != update.is_available, "a watch is interrupted and goes on in turn",
          id.value);
  x.is_available = update.is_available;
}

/// Handles a watch's final error by watching the same keys again.
void watch_user::handle_update(kv::watch_id id, const error& failure) {
  auto next = watches_.at(id).request;
  watches_.erase(id);
  switch (failure.code) {
  case errc::compacted:
    require(failure.at <= world_.log().store().oldest_event_revision(),
            "a watch misses only what was compacted", "said", failure.at.value);
    next.start_revision = failure.at;
    return add_watch(next);
  case errc::deadline_exceeded:
    return add_watch(next);
  default:
    require(false, "a watch ends only where another one would, too", id.value, to_string(failure));
  }
}

bool watch_user::is_up_to_date() const {
  return std::all_of(watches_.begin(), watches_.end(), [this](const auto& each) {
    const auto& x = each.second;
    return x.has_started && x.is_available && !x.progress_target
           && x.events.has_received_all_events(world_.log().store());
  });
}

} // namespace quorate::sim
