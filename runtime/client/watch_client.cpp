#include "runtime/client/watch_client.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <algorithm>

namespace quorate::client_side {

namespace {

/// Attempt ids wrap around after this many attempts, long after any old message has arrived.
constexpr std::uint64_t attempt_ids_per_watch = 4'096;

/// Returns the retry backoff at which a watch has failed often enough to try the leader instead of
/// random nodes.
std::uint64_t try_leader_after_backoff_ms(const watch_client_options& x) {
  return std::min(4 * x.backoff_ms_min, x.backoff_ms_max / 2);
}

/// Returns the id under which a node knows this attempt of the watch. The id is unique within the
/// process, because all watches of a process share connections.
kv::watch_id id_of_attempt(kv::watch_id watch, std::uint64_t attempt) {
  if (mutated(mutant::watch_attempts_share_an_id))
    attempt = 0;
  return kv::watch_id{watch.value * attempt_ids_per_watch + attempt % attempt_ids_per_watch};
}

kv::watch_id watch_of_attempt(kv::watch_id attempt) {
  return kv::watch_id{attempt.value / attempt_ids_per_watch};
}

/// Returns whether every node would refuse with the same error.
bool is_permanent(errc code) {
  return base::has_trait(code, base::same_on_all_nodes | base::permanent);
}

} // namespace

watch_client::watch_client(watch_client_options from, base::random rng)
  : options_(std::move(from)),
    rng_(rng) {
  // nop
}

// -- user requests --------------------------------------------------------------------------------

void watch_client::start(kv::watch_begin request, bool progress, std::uint64_t now_ms,
                         std::optional<std::uint64_t> deadline_ms) {
  const auto id = request.id;
  auto [entry, fresh] = watches_.try_emplace(id);
  QUORATE_CHECK(fresh && id, "watch", id.value);
  auto& watched = entry->second;
  watched.request = std::move(request);
  watched.wants_progress = progress;
  watched.start_deadline_ms = now_ms + deadline_ms.value_or(options_.start_timeout_ms);
  watched.backoff_ms = options_.backoff_ms_min;
  start_attempt(watched, now_ms);
}

void watch_client::acknowledge(kv::watch_id id) {
  const auto found = watches_.find(id);
  if (found == watches_.end() || !found->second.awaits_user_ack)
    return;
  auto& watched = found->second;
  watched.awaits_user_ack = false;
  if (watched.buffered_batch) {
    deliver(watched, *std::exchange(watched.buffered_batch, std::nullopt));
    report_progress_if_reached(watched);
    return;
  }
  acknowledge_to_node(watched);
}

/// Acknowledges only if the current node has sent a batch. A spurious acknowledgement would let it
/// send two batches at once.
void watch_client::acknowledge_to_node(watch& watched) {
  if (std::exchange(watched.node_awaits_ack, false))
    send(watched.node, kv::watch_acknowledge{watched.attempt_id});
}

void watch_client::cancel(kv::watch_id id) {
  const auto found = watches_.find(id);
  if (found == watches_.end())
    return;
  if (!found->second.node.empty())
    send(found->second.node, kv::watch_end{found->second.attempt_id});
  remove(found);
}

void watch_client::request_progress(kv::watch_id id, revision reached) {
  const auto found = watches_.find(id);
  if (found == watches_.end())
    return;
  auto& x = found->second;
  x.progress_target = std::max(x.progress_target, reached);
  if (!report_progress_if_reached(x) && x.is_confirmed)
    send(x.node, kv::watch_request_progress{x.attempt_id, x.progress_target});
}

/// Reports progress if the requested revision is reached. Returns false if a request is still
/// pending.
bool watch_client::report_progress_if_reached(watch& watched) {
  if (!watched.progress_target)
    return true;
  if (watched.buffered_batch || watched.request.start_revision <= watched.progress_target)
    return false;
  watched.progress_target = revision{};
  effects_.notifications.emplace_back(watched.request.id,
                                      watch_progress{watched.request.start_revision});
  return true;
}

void watch_client::remove(watch_map::iterator entry) {
  auto& x = entry->second;
  set_timer(x, 0);
  if (!x.node.empty())
    watches_by_node_[x.node].erase(entry->first);
  watches_.erase(entry);
}

// -- node selection -------------------------------------------------------------------------------

/// Picks a node and opens the watch there. Tries the local node first, then random nodes to spread
/// the load. If few nodes are replicas, a random pick rarely succeeds, so after repeated failures
/// this uses the leader hint or the node that last accepted a watch.
void watch_client::start_attempt(watch& watched, std::uint64_t now_ms) {
  if (watched.buffered_batch) // Don't reconnect while a batch is buffered for a slow user.
    return set_timer(watched, now_ms + options_.backoff_ms_max);
  const bool again = watched.backoff_ms > options_.backoff_ms_min;
  const bool failed_repeatedly = watched.backoff_ms > try_leader_after_backoff_ms(options_);
  if (!options_.local_node.empty() && !again)
    watched.node = options_.local_node;
  else if (!watched.leader_hint.empty() && failed_repeatedly)
    watched.node = std::exchange(watched.leader_hint, {});
  else if (!last_serving_node_.empty() && failed_repeatedly)
    watched.node = last_serving_node_;
  else if (!options_.nodes.empty())
    watched.node = options_.nodes[rng_.below(options_.nodes.size())];
  else
    watched.node.clear();
  set_timer(watched,
            now_ms
              + (watched.node.empty() ? options_.backoff_ms_max : options_.attempt_timeout_ms));
  if (watched.node.empty())
    return;
  watched.events_to_skip = watched.partial_revision_events;
  watched.attempt_id = id_of_attempt(watched.request.id, watched.attempt_count++);
  watches_by_node_[watched.node].insert(watched.request.id);
  auto begin = watched.request;
  begin.id = watched.attempt_id;
  send(watched.node, std::move(begin));
}

/// Reports the interruption, and schedules another attempt after a backoff.
void watch_client::schedule_retry(watch& watched, std::uint64_t now_ms) {
  if (!watched.node.empty())
    watches_by_node_[watched.node].erase(watched.request.id);
  if (watched.node == last_serving_node_)
    last_serving_node_.clear();
  watched.node.clear();
  watched.is_confirmed = false;
  watched.node_awaits_ack = false;
  // A watch from "now" can't miss an event before it has started.
  if (watched.request.start_revision && !std::exchange(watched.interrupted, true))
    effects_.notifications.emplace_back(watched.request.id,
                                        watch_availability{false, watched.request.start_revision});
  set_timer(watched, now_ms + watched.backoff_ms / 2 + rng_.below(watched.backoff_ms / 2 + 1));
  watched.backoff_ms = base::backoff{options_.backoff_ms_min, options_.backoff_ms_max}
                         .next_delay_ms(watched.backoff_ms);
}

/// Sets the watch's timer. Zero cancels it.
void watch_client::set_timer(watch& watched, std::uint64_t due_ms) {
  if (watched.due_ms != 0)
    timers_.erase({watched.due_ms, watched.request.id});
  if (due_ms != 0 && watched.start_deadline_ms != 0)
    due_ms = std::min(due_ms, watched.start_deadline_ms);
  watched.due_ms = due_ms;
  if (due_ms != 0)
    timers_.emplace(due_ms, watched.request.id);
}

void watch_client::send(const std::string& to, kv::watch_request message) {
  effects_.requests_by_node[to].requests.push_back(std::move(message));
}

void watch_client::on_disconnect(const std::string& address, std::uint64_t now_ms) {
  for (const auto id : std::exchange(watches_by_node_[address], {}))
    schedule_retry(watches_.at(id), now_ms);
  watches_by_node_.erase(address);
}

void watch_client::set_node_addresses(std::vector<std::string> addresses, std::string local_node,
                                      std::uint64_t now_ms) {
  const bool knew_nobody = options_.nodes.empty() && options_.local_node.empty();
  options_.nodes = std::move(addresses);
  options_.local_node = std::move(local_node);
  if (!knew_nobody || (options_.nodes.empty() && options_.local_node.empty()))
    return;
  for (auto& [id, x] : watches_)
    if (x.node.empty())
      start_attempt(x, now_ms);
}

void watch_client::tick(std::uint64_t now_ms) {
  while (!timers_.empty() && timers_.begin()->first <= now_ms) {
    const auto found = watches_.find(timers_.begin()->second);
    auto& watched = found->second;
    if (watched.start_deadline_ms != 0 && now_ms >= watched.start_deadline_ms) {
      effects_.notifications.emplace_back(
        found->first, make_error(errc::deadline_exceeded, "No node started the watch in time."));
      cancel(found->first);
    } else if (watched.node.empty()) {
      start_attempt(watched, now_ms);
    } else { // The attempt timed out.
      send(watched.node, kv::watch_end{watched.attempt_id});
      schedule_retry(watched, now_ms);
    }
  }
}

std::optional<std::uint64_t> watch_client::next_due_ms() const {
  return timers_.empty() ? std::nullopt : std::optional{timers_.begin()->first};
}

// -- messages from nodes --------------------------------------------------------------------------

void watch_client::on_node_message(const std::string& from, kv::watch_notification message,
                                   std::uint64_t now_ms) {
  if (const auto* begun = std::get_if<kv::watch_begun>(&message))
    on_watch_started(from, *begun);
  else if (auto* batch = std::get_if<kv::watch_batch>(&message))
    on_batch(from, std::move(*batch));
  else if (const auto* mark = std::get_if<kv::watch_mark>(&message))
    on_progress_mark(from, *mark);
  else
    on_watch_cancelled(from, std::get<kv::watch_ended>(message), now_ms);
}

/// Returns the attempt's watch, or null if the watch was cancelled or has a newer attempt.
watch_client::watch* watch_client::find_attempt(const std::string& at, kv::watch_id attempt) {
  const auto found = watches_.find(watch_of_attempt(attempt));
  return found != watches_.end() && found->second.node == at && found->second.attempt_id == attempt
           ? &found->second
           : nullptr;
}

/// Like `find_attempt`, but also tells the node to cancel a stale attempt.
watch_client::watch* watch_client::find_or_cancel_attempt(const std::string& from,
                                                          kv::watch_id attempt) {
  auto* out = find_attempt(from, attempt);
  if (out == nullptr)
    send(from, kv::watch_end{attempt});
  return out;
}

void watch_client::on_watch_started(const std::string& from, const kv::watch_begun& begun) {
  auto* watched = find_or_cancel_attempt(from, begun.id);
  if (watched == nullptr)
    return;
  last_serving_node_ = from;
  watched->is_confirmed = true;
  watched->start_deadline_ms = 0;
  watched->backoff_ms = options_.backoff_ms_min;
  set_timer(*watched, 0);
  if (!watched->request.start_revision)
    watched->request.start_revision = begun.next_revision;
  if (!std::exchange(watched->start_reported, true))
    effects_.notifications.emplace_back(watched->request.id,
                                        watch_started{watched->request.start_revision});
  if (std::exchange(watched->interrupted, false))
    effects_.notifications.emplace_back(watched->request.id,
                                        watch_availability{true, watched->request.start_revision});
  if (!report_progress_if_reached(*watched)) // Repeat the pending progress request at the new node.
    send(from, kv::watch_request_progress{begun.id, watched->progress_target});
}

void watch_client::on_batch(const std::string& from, kv::watch_batch batch) {
  auto* watched = find_or_cancel_attempt(from, batch.id);
  if (watched == nullptr)
    return;
  const auto resumed = watched->request.start_revision;
  const auto repeated = std::min<std::size_t>(
    watched->events_to_skip,
    static_cast<std::size_t>(
      std::count_if(batch.events.begin(), batch.events.end(),
                    [&](const kv::watch_event& e) { return e.current.mod_revision == resumed; })));
  batch.events.erase(batch.events.begin(),
                     batch.events.begin() + static_cast<std::ptrdiff_t>(repeated));
  watched->events_to_skip -= repeated;
  // Count the events of an incomplete revision, so that they can be skipped after a failover.
  const auto of_next = static_cast<std::size_t>(
    std::count_if(batch.events.begin(), batch.events.end(), [&](const kv::watch_event& e) {
      return e.current.mod_revision == batch.next_revision;
    }));
  watched->partial_revision_events = batch.is_revision_complete
                                       ? 0
                                       : of_next
                                           + (batch.next_revision == resumed
                                                ? watched->partial_revision_events
                                                : 0);
  watched->request.start_revision = batch.next_revision;
  watched->node_awaits_ack = true;
  if (watched->awaits_user_ack)
    watched->buffered_batch = std::move(batch);
  else
    deliver(*watched, std::move(batch));
  report_progress_if_reached(*watched);
}

/// An empty batch is acknowledged immediately.
void watch_client::deliver(watch& watched, kv::watch_batch batch) {
  if (batch.events.empty())
    return acknowledge_to_node(watched);
  watched.awaits_user_ack = true;
  effects_.notifications.emplace_back(watched.request.id, std::move(batch));
}

void watch_client::on_progress_mark(const std::string& from, const kv::watch_mark& mark) {
  const auto there = watches_by_node_.find(from);
  if (there == watches_by_node_.end())
    return;
  for (const auto id : there->second) {
    auto& watched = watches_.at(id);
    const bool behind = std::find(mark.lagging_watches.begin(), mark.lagging_watches.end(),
                                  watched.attempt_id)
                        != mark.lagging_watches.end();
    if (watched.is_confirmed && !behind && watched.request.start_revision < mark.next_revision) {
      watched.request.start_revision = mark.next_revision;
      watched.partial_revision_events = watched.events_to_skip = 0;
      if (watched.wants_progress && !watched.awaits_user_ack)
        effects_.notifications.emplace_back(id, watch_progress{mark.next_revision});
      report_progress_if_reached(watched);
    }
  }
}

void watch_client::on_watch_cancelled(const std::string& from, const kv::watch_ended& cancelled,
                                      std::uint64_t now_ms) {
  auto* watched = find_attempt(from, cancelled.id);
  if (watched == nullptr)
    return;
  if (!is_permanent(cancelled.reason.code)) {
    if (!cancelled.reason.leader_address.empty())
      watched->leader_hint = cancelled.reason.leader_address;
    return schedule_retry(*watched, now_ms);
  }
  auto reason = cancelled.reason;
  reason.at = cancelled.at_revision;
  effects_.notifications.emplace_back(watched->request.id, std::move(reason));
  remove(watches_.find(watched->request.id));
}

watch_client::effects watch_client::take_effects() {
  return std::exchange(effects_, {});
}

} // namespace quorate::client_side
