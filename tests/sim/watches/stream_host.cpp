#include "tests/sim/watches/stream_host.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/change_client.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

key_value public_record(const kv::record& x) {
  return {x.key,  std::string{x.value.view()}, x.create_revision, x.mod_revision, x.version,
          x.lease};
}

void add_updates(std::vector<watch_update>& updates, const kv::watch_batch& batch) {
  revision last{};
  for (const auto& change : batch.events) {
    if (std::exchange(last, change.current.mod_revision) != change.current.mod_revision)
      updates.push_back({last});
    auto& event = updates.back().events.emplace_back();
    event.erased = change.erased;
    event.now = public_record(change.current);
    if (change.previous)
      event.before = public_record(*change.previous);
  }
  updates.back().complete = batch.is_revision_complete;
}

/// Takes the updates up to the first event of a multi-event revision, to mimic a large write that
/// is split.
std::vector<watch_update> take_partial_batch(std::vector<watch_update>& updates) {
  const auto cut = std::find_if(updates.begin(), updates.end(),
                                [](const watch_update& x) { return x.events.size() > 1; });
  if (cut == updates.end())
    return std::exchange(updates, {});
  std::vector<watch_update> out{std::move_iterator{updates.begin()}, std::move_iterator{cut}};
  out.push_back({cut->at, {std::move(cut->events.front())}, false});
  cut->events.erase(cut->events.begin());
  updates.erase(updates.begin(), cut);
  return out;
}

} // namespace

void revision_reader::query(int attempts, const std::function<void(revision)>& then) {
  const auto failed = [this, attempts, then] {
    after(ms(20), [this, attempts, then] { attempts > 1 ? query(attempts - 1, then) : then({}); });
  };
  attempt(
    kv::store_request{kv::store_status_request{}}, ms(500),
    [this, failed, then](const driver::reply_body& reply) {
      const auto* refusal = refusal_in(reply);
      if (refusal == nullptr)
        return then(std::get<kv::store_state>(std::get<kv::store_reply>(reply)).current_revision);
      follow(*refusal);
      failed();
    },
    [this, failed] {
      ask_another();
      failed();
    });
}

stream_host::stream_host(world& sim_world, base::random rng, const etcd::stream_settings& with,
                         std::function<void()> ready, std::function<void()> unanswered)
  : world_(sim_world),
    rng_(rng),
    settings_(with),
    on_ready_(std::move(ready)),
    on_progress_failed_(std::move(unanswered)),
    connections_(sim_world, rng_,
                 [this](kv::watch_id id, const auto& update) { on_update(id, update); }),
    request_reader_(sim_world, rng.fork(2)),
    report_reader_(sim_world, rng.fork(3)),
    watches_(with) {
  // nop
}

// -- client interface -----------------------------------------------------------------------------

void stream_host::request(const etcd::watch_request& message) {
  handle([&] { watches_.on_request(message); });
  if (const auto* canceled = std::get_if<etcd::watch_cancel_request>(&message))
    closed_at_.erase(canceled->id); // The id may be reused by a new watch.
}

std::optional<etcd::watch_response> stream_host::take() {
  if (queue_.empty())
    return std::nullopt;
  auto out = std::move(queue_.front());
  queue_.pop_front();
  queued_bytes_ -= out.estimated_bytes;
  handle([&] { watches_.on_response_taken(out.estimated_bytes); });
  return out;
}

void stream_host::break_connection() {
  connections_.break_connection();
  connections_.run_effects();
}

void stream_host::close() {
  closed_ = true;
  queue_.clear();
  for (const auto& [id, each] : std::exchange(store_watches_, {}))
    connections_.client().cancel(id);
  connections_.run_effects();
}

bool stream_host::is_idle_with(std::size_t watches) const {
  return queue_.empty() && in_flight_ == 0 && store_watches_.size() == watches
         && std::all_of(store_watches_.begin(), store_watches_.end(),
                        [](const auto& each) { return each.second.is_awaited; });
}

void stream_host::handle(const std::function<void()>& event) {
  if (closed_ || !world_.watched())
    return;
  const bool was_full = queued_bytes_ > settings_.queued_bytes_max;
  event();
  for (auto& each : watches_.take_responses()) {
    require(!was_full || each.events.empty(), "no events are queued for a client that is behind",
            "bytes", queued_bytes_);
    queued_bytes_ += each.estimated_bytes;
    queue_.push_back(std::move(each));
  }
  for (const auto& each : watches_.take_actions())
    std::visit([this](const auto& action) { perform(action); }, each);
  if (!queue_.empty())
    on_ready_();
}

void stream_host::run_soon(std::function<void()> task) {
  connections_.run_later(rng_.chance(95) ? 100 : ms(30), [this, message = std::move(task)] {
    message();
    connections_.run_effects();
  });
}

// -- actions ------------------------------------------------------------------------------------------------------

void stream_host::perform(const etcd::open_watch& action) {
  const auto& options = action.options;
  if (const auto paused = closed_at_.extract(action.store_watch.id)) {
    world_.situations().hit(situation::stream_watch_resumed);
    require(options.from >= paused.mapped(), "a paused watch needs no history before what it lacks",
            "from", options.from.value, "lacks", paused.mapped().value);
  }
  const kv::watch_id id{action.store_watch.generation};
  store_watches_.emplace(id, store_watch{action.store_watch});
  const kv::watch_begin message{id,           {action.keys.from, action.keys.to},
                                options.from, options.previous,
                                options.puts, options.erasures};
  run_soon([this, message] {
    if (!closed_)
      connections_.client().start(message, false, connections_.now_ms());
  });
}

void stream_host::perform(const etcd::close_watch& action) {
  const auto closed = store_watches_.extract(kv::watch_id{action.store_watch.generation});
  require(closed && closed.mapped().begun, "a stream closes what is open", action.store_watch.id);
  if (const auto& x = closed.mapped();
      !x.is_awaited && x.delivered_from && x.failure.code == errc::none)
    closed_at_[action.store_watch.id] = x.delivered_from;
  run_soon([this, id = closed.key()] { connections_.client().cancel(id); });
}

void stream_host::perform(const etcd::acknowledge_batch& action) {
  const auto found = store_watches_.find(kv::watch_id{action.store_watch.generation});
  require(found != store_watches_.end() && found->second.begun && !found->second.is_awaited,
          "a stream waits for one batch of an open watch", action.store_watch.id);
  found->second.is_awaited = true;
  run_soon([this, id = found->first] { deliver_batch(id); });
}

void stream_host::perform(const etcd::request_progress& action) {
  const kv::watch_id id{action.store_watch.generation};
  require(store_watches_.count(id) != 0, "a stream asks an open watch", action.store_watch.id);
  run_soon([this, id, at = action.target] { connections_.client().request_progress(id, at); });
}

void stream_host::perform(const etcd::query_newest_revision& action) {
  constexpr int attempts = 4;
  const bool is_request = action.purpose == etcd::revision_query_purpose::client_progress_request;
  in_flight_ += is_request ? 1 : 0;
  (is_request ? request_reader_ : report_reader_).query(attempts, [=](revision newest) {
    in_flight_ -= is_request ? 1 : 0;
    if (is_request && !newest)
      on_progress_failed_();
    handle([&] { watches_.on_newest_revision(action.purpose, newest); });
  });
}

void stream_host::perform(const etcd::start_timer& action) {
  if (std::holds_alternative<etcd::event_hold_timer>(action.timer))
    world_.situations().hit(situation::stream_held_for_progress);
  if (std::holds_alternative<etcd::reopen_watch_timer>(action.timer))
    world_.situations().hit(situation::stream_found_no_node);
  const std::size_t counts = std::holds_alternative<etcd::progress_notify_timer>(action.timer) ? 0
                                                                                               : 1;
  in_flight_ += counts;
  world_.time().after(ms(static_cast<std::uint64_t>(action.delay.count())), [=] {
    in_flight_ -= counts;
    handle([&] { watches_.on_timer(action.timer); });
  });
}

// -- the store ----------------------------------------------------------------------------------------------------

void stream_host::on_update(kv::watch_id id, const client_side::watch_notification& update) {
  const auto found = store_watches_.find(id);
  if (found == store_watches_.end())
    return;
  auto& watched = found->second;
  const auto source = watched.source;
  if (const auto* started = std::get_if<client_side::watch_started>(&update)) {
    watched.begun = true;
    return handle([&] { watches_.on_opened(source, started->start_revision); });
  }
  if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
    add_updates(watched.waiting, *batch);
    watched.needs_acknowledgement = true;
  } else if (const auto* progress = std::get_if<client_side::watch_progress>(&update)) {
    watched.waiting.push_back({revision{progress->next_revision.value - 1}});
  } else if (const auto* failure = std::get_if<error>(&update)) {
    watched.failure = *failure;
    if (!watched.begun) {
      store_watches_.erase(found);
      return handle([&] { watches_.on_opened(source, *failure); });
    }
  }
  run_soon([this, id] { deliver_batch(id); });
}

void stream_host::deliver_batch(kv::watch_id id) {
  const auto found = store_watches_.find(id);
  if (found == store_watches_.end() || !found->second.is_awaited)
    return;
  auto& watched = found->second;
  if (watched.waiting.empty() && watched.failure.code == errc::none)
    return;
  watched.is_awaited = false;
  const auto source = watched.source;
  if (watched.waiting.empty())
    return handle([&, why = watched.failure] { watches_.on_batch(source, why); });
  auto batch = rng_.chance(30) ? take_partial_batch(watched.waiting)
                               : std::exchange(watched.waiting, {});
  if (watched.waiting.empty() && std::exchange(watched.needs_acknowledgement, false))
    connections_.client().acknowledge(id);
  const auto first = std::find_if(batch.begin(), batch.end(),
                                  [](const watch_update& each) { return !each.events.empty(); });
  if (first != batch.end())
    watched.delivered_from = first->at;
  handle([&] { watches_.on_batch(source, std::move(batch)); });
}

} // namespace quorate::sim
