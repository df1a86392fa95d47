#include "tests/sim/watches/stream_host.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/change_client.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

key_value to_public_key_value(const kv::record& x) {
  return {x.key,  std::string{x.value.view()}, x.create_revision, x.mod_revision, x.version,
          x.lease};
}

void append_batch_as_updates(std::vector<watch_update>& updates, const kv::watch_batch& batch) {
  revision last{};
  for (const auto& change : batch.events) {
    if (std::exchange(last, change.current.mod_revision) != change.current.mod_revision)
      updates.push_back({last});
    auto& event = updates.back().events.emplace_back();
    event.erased = change.erased;
    event.now = to_public_key_value(change.current);
    if (change.previous)
      event.before = to_public_key_value(*change.previous);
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
      const auto* refusal = find_error_in_reply(reply);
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
    progress_request_reader_(sim_world, rng.fork(2)),
    progress_notify_reader_(sim_world, rng.fork(3)),
    multiplexer_(with) {
  // nop
}

// -- client interface -----------------------------------------------------------------------------

void stream_host::send_request(const etcd::watch_request& message) {
  process_event([&] { multiplexer_.on_request(message); });
  if (const auto* canceled = std::get_if<etcd::watch_cancel_request>(&message))
    paused_at_revision_.erase(canceled->id); // The id may be reused by a new watch.
}

std::optional<etcd::watch_response> stream_host::take_response() {
  if (response_queue_.empty())
    return std::nullopt;
  auto out = std::move(response_queue_.front());
  response_queue_.pop_front();
  queued_bytes_ -= out.estimated_bytes;
  process_event([&] { multiplexer_.on_response_taken(out.estimated_bytes); });
  return out;
}

void stream_host::break_connection() {
  connections_.break_connection();
  connections_.perform_client_effects();
}

void stream_host::close() {
  closed_ = true;
  response_queue_.clear();
  for (const auto& [id, each] : std::exchange(store_watches_, {}))
    connections_.client().cancel(id);
  connections_.perform_client_effects();
}

bool stream_host::is_idle_with_watch_count(std::size_t watches) const {
  return response_queue_.empty() && pending_operation_count_ == 0
         && store_watches_.size() == watches
         && std::all_of(store_watches_.begin(), store_watches_.end(),
                        [](const auto& each) { return each.second.is_batch_requested; });
}

void stream_host::process_event(const std::function<void()>& event) {
  if (closed_ || !world_.watched())
    return;
  const bool was_full = queued_bytes_ > settings_.queued_bytes_max;
  if (!is_throttled_ && rng_.chance(2)) { // Other streams exhaust the port's budget for a while.
    multiplexer_.set_throttled(is_throttled_ = true);
    world_.time().after(ms(rng_.below(100)), [this] {
      process_event([this] { multiplexer_.set_throttled(is_throttled_ = false); });
    });
  }
  event();
  for (auto& each : multiplexer_.take_responses()) {
    require((!was_full && !is_throttled_) || each.events.empty(),
            "no events are queued for a client that is behind", "bytes", queued_bytes_);
    queued_bytes_ += each.estimated_bytes;
    response_queue_.push_back(std::move(each));
  }
  require(multiplexer_.buffered_bytes() >= queued_bytes_,
          "the queued responses count against the port's budget", queued_bytes_);
  for (const auto& each : multiplexer_.take_actions())
    std::visit([this](const auto& action) { perform(action); }, each);
  if (!response_queue_.empty())
    on_ready_();
}

void stream_host::run_soon(std::function<void()> task) {
  connections_.run_later(rng_.chance(95) ? 100 : ms(30), [this, message = std::move(task)] {
    message();
    connections_.perform_client_effects();
  });
}

// -- actions ------------------------------------------------------------------------------------------------------

void stream_host::perform(const etcd::open_watch& action) {
  const auto& options = action.options;
  if (const auto paused = paused_at_revision_.extract(action.store_watch.id)) {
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
  require(closed && closed.mapped().has_started, "a stream closes what is open",
          action.store_watch.id);
  if (const auto& x = closed.mapped();
      !x.is_batch_requested && x.last_batch_start_revision && x.failure.code == errc::none)
    paused_at_revision_[action.store_watch.id] = x.last_batch_start_revision;
  run_soon([this, id = closed.key()] { connections_.client().cancel(id); });
}

void stream_host::perform(const etcd::acknowledge_batch& action) {
  const auto found = store_watches_.find(kv::watch_id{action.store_watch.generation});
  require(found != store_watches_.end() && found->second.has_started
            && !found->second.is_batch_requested,
          "a stream waits for one batch of an open watch", action.store_watch.id);
  found->second.is_batch_requested = true;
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
  pending_operation_count_ += is_request ? 1 : 0;
  (is_request ? progress_request_reader_ : progress_notify_reader_)
    .query(attempts, [=, this](revision newest) {
      pending_operation_count_ -= is_request ? 1 : 0;
      if (is_request && !newest)
        on_progress_failed_();
      process_event([&] { multiplexer_.on_newest_revision(action.purpose, newest); });
    });
}

void stream_host::perform(const etcd::start_timer& action) {
  if (std::holds_alternative<etcd::event_hold_timer>(action.timer))
    world_.situations().hit(situation::stream_held_for_progress);
  if (std::holds_alternative<etcd::reopen_watch_timer>(action.timer))
    world_.situations().hit(situation::stream_found_no_node);
  const std::size_t counts = std::holds_alternative<etcd::progress_notify_timer>(action.timer) ? 0
                                                                                               : 1;
  pending_operation_count_ += counts;
  world_.time().after(ms(static_cast<std::uint64_t>(action.delay.count())), [=, this] {
    pending_operation_count_ -= counts;
    process_event([&] { multiplexer_.on_timer(action.timer); });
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
    watched.has_started = true;
    return process_event([&] { multiplexer_.on_opened(source, started->start_revision); });
  }
  if (const auto* batch = std::get_if<kv::watch_batch>(&update)) {
    append_batch_as_updates(watched.undelivered_updates, *batch);
    watched.needs_acknowledgement = true;
  } else if (const auto* progress = std::get_if<client_side::watch_progress>(&update)) {
    watched.undelivered_updates.push_back({revision{progress->next_revision.value - 1}});
  } else if (const auto* failure = std::get_if<error>(&update)) {
    watched.failure = *failure;
    if (!watched.has_started) {
      store_watches_.erase(found);
      return process_event([&] { multiplexer_.on_opened(source, *failure); });
    }
  }
  run_soon([this, id] { deliver_batch(id); });
}

void stream_host::deliver_batch(kv::watch_id id) {
  const auto found = store_watches_.find(id);
  if (found == store_watches_.end() || !found->second.is_batch_requested)
    return;
  auto& watched = found->second;
  if (watched.undelivered_updates.empty() && watched.failure.code == errc::none)
    return;
  watched.is_batch_requested = false;
  const auto source = watched.source;
  if (watched.undelivered_updates.empty())
    return process_event([&, why = watched.failure] { multiplexer_.on_batch(source, why); });
  auto batch = rng_.chance(30) ? take_partial_batch(watched.undelivered_updates)
                               : std::exchange(watched.undelivered_updates, {});
  if (watched.undelivered_updates.empty() && std::exchange(watched.needs_acknowledgement, false))
    connections_.client().acknowledge(id);
  const auto first = std::find_if(batch.begin(), batch.end(),
                                  [](const watch_update& each) { return !each.events.empty(); });
  if (first != batch.end())
    watched.last_batch_start_revision = first->at;
  process_event([&] { multiplexer_.on_batch(source, std::move(batch)); });
}

} // namespace quorate::sim
