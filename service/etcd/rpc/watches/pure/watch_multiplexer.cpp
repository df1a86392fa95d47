// Creates, opens and cancels the watches of a stream.
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"

#include "runtime/base/mutants.hpp"

#include <quorate/error_kind.hpp>

#include <algorithm>
#include <utility>

namespace quorate::etcd {

std::vector<watch_response> watch_multiplexer::take_responses() {
  return std::exchange(responses_, {});
}

std::vector<watch_action> watch_multiplexer::take_actions() {
  return std::exchange(actions_, {});
}

void watch_multiplexer::send(watch_response response) {
  constexpr std::size_t bytes_without_events = 64;
  response.estimated_bytes += bytes_without_events + response.reason.message.size();
  queued_bytes_ += response.estimated_bytes;
  highest_sent_revision_ = std::max(highest_sent_revision_,
                                    response.resume_revision.value_or(revision{}));
  responses_.push_back(std::move(response));
}

void watch_multiplexer::on_timer(const watch_timer& timer) {
  if (const auto* reopening = std::get_if<reopen_watch_timer>(&timer)) {
    if (auto* closed = find(reopening->store_watch))
      open_store_watch(*closed);
  } else if (const auto* hold = std::get_if<event_hold_timer>(&timer)) {
    on_event_hold_timeout(hold->hold_id);
  } else {
    actions_.emplace_back(query_newest_revision{revision_query_purpose::periodic_notification});
  }
}

// -- requests -------------------------------------------------------------------------------------

void watch_multiplexer::on_request(watch_request request) {
  if (auto* wanted = std::get_if<watch_create_request>(&request))
    create_watch(std::move(*wanted));
  else if (const auto* unwanted = std::get_if<watch_cancel_request>(&request))
    cancel(unwanted->id);
  else
    start_progress_query();
  advance_progress_query();
}

void watch_multiplexer::create_watch(watch_create_request wanted) {
  if (!wanted.keys.to.empty() && wanted.keys.to <= wanted.keys.from)
    return refuse_create_request(response_kind::range_empty);
  wanted.id = allocate_id(wanted.id);
  if (wanted.id == no_watch_id)
    return refuse_create_request(response_kind::id_taken);
  auto& created = watches_by_id_[wanted.id];
  created.request = std::move(wanted);
  created.create_sequence = ++last_sequence_;
  pending_creations_[created.create_sequence].id = created.request.id;
  if (created.request.wants_progress_notify)
    schedule_progress_notify();
  add_to_progress_query(created);
  open_store_watch(created);
}

void watch_multiplexer::refuse_create_request(response_kind kind) {
  pending_creations_[++last_sequence_].responses.push_back({kind});
  send_create_responses();
}

/// Returns the requested watch id, or an unused id if 0 was requested. Returns `no_watch_id` if the
/// id is taken.
std::int64_t watch_multiplexer::allocate_id(std::int64_t wanted) {
  if (wanted != 0)
    return watches_by_id_.count(wanted) == 0 ? wanted : no_watch_id;
  while (watches_by_id_.count(next_watch_id_) != 0)
    ++next_watch_id_;
  return next_watch_id_++;
}

void watch_multiplexer::cancel(std::int64_t id) {
  const auto found = watches_by_id_.find(id);
  if (found == watches_by_id_.end())
    return;
  if (found->second.is_create_response_sent) {
    send({response_kind::canceled, id});
  } else {
    auto& responses = pending_creations_.at(found->second.create_sequence).responses;
    if (responses.empty())
      responses.push_back({response_kind::created, id});
    responses.push_back({response_kind::canceled, id});
  }
  erase(found->second);
  send_create_responses();
}

/// Sends create responses in request order, up to the first request that is still pending. Their
/// watches may then send events.
void watch_multiplexer::send_create_responses() {
  while (!pending_creations_.empty() && !pending_creations_.begin()->second.responses.empty()) {
    const auto first = pending_creations_.extract(pending_creations_.begin());
    for (auto& each : first.mapped().responses)
      send(std::move(each));
    const auto found = watches_by_id_.find(first.mapped().id);
    if (found == watches_by_id_.end() || found->second.create_sequence != first.key())
      continue; // The watch was removed, and its id may have been reused.
    found->second.is_create_response_sent = true;
    if (!mutated(mutant::stream_progress_awaits_a_batch))
      on_watch_advanced(found->second);
    request_next_batch(found->second);
  }
}

// -- store watches --------------------------------------------------------------------------------

store_watch_ref watch_multiplexer::store_watch_of(const watch_state& x) {
  return {x.request.id, x.generation};
}

watch_multiplexer::watch_state* watch_multiplexer::find(const store_watch_ref& source) {
  const auto found = watches_by_id_.find(source.id);
  const bool is_current = found != watches_by_id_.end()
                          && found->second.generation == source.generation;
  return is_current ? &found->second : nullptr;
}

void watch_multiplexer::open_store_watch(watch_state& opened) {
  opened.generation = ++last_sequence_;
  auto options = opened.request.options;
  if (opened.sent_revision)
    options.from = revision{opened.sent_revision->value + 1};
  actions_.emplace_back(open_watch{store_watch_of(opened), opened.request.keys, options,
                                   opened.sent_revision.has_value()});
}

void watch_multiplexer::close_store_watch(watch_state& closed) {
  closed.awaits_batch = false;
  if (std::exchange(closed.is_open, false))
    actions_.emplace_back(close_watch{store_watch_of(closed)});
}

void watch_multiplexer::erase(watch_state& erased) {
  const auto id = erased.request.id;
  close_store_watch(erased);
  pending_bytes_ -= erased.pending_bytes;
  paused_watch_ids_.erase(id);
  held_back_watch_ids_.erase(id);
  if (progress_query_)
    progress_query_->lagging_watch_ids.erase(id);
  watches_by_id_.erase(id);
}

void watch_multiplexer::on_opened(const store_watch_ref& source, const result<revision>& from) {
  auto* found = find(source); // Null if the watch was canceled meanwhile.
  if (found != nullptr && from)
    on_open_succeeded(*found, *from);
  else if (found != nullptr)
    on_open_failed(*found, from.error());
  else if (from)
    actions_.emplace_back(close_watch{source});
  advance_progress_query();
}

void watch_multiplexer::on_open_succeeded(watch_state& watcher, revision from) {
  watcher.is_open = true;
  if (watcher.is_create_response_sent)
    return request_next_batch(watcher);
  watcher.sent_revision = revision{from.value - 1};
  // Without a start revision, clients assume that events begin right after the header's revision.
  const auto at = watcher.request.options.from ? std::nullopt : watcher.sent_revision;
  pending_creations_.at(watcher.create_sequence)
    .responses.push_back({response_kind::created, watcher.request.id, at});
  send_create_responses();
}

/// Retries while the cluster is unreachable; other errors cancel or refuse the watch.
void watch_multiplexer::on_open_failed(watch_state& watcher, const error& reason) {
  if (kind_of(reason.code) == error_kind::unreachable && reason.code != errc::shutting_down) {
    actions_.emplace_back(
      start_timer{settings_.retry_delay, reopen_watch_timer{store_watch_of(watcher)}});
    return;
  }
  const auto id = watcher.request.id;
  watch_response last{response_kind::canceled, id, {}, reason};
  if (watcher.is_create_response_sent)
    send(std::move(last));
  else if (reason.code == errc::compacted)
    pending_creations_.at(watcher.create_sequence).responses = {{response_kind::created, id},
                                                                std::move(last)};
  else
    pending_creations_.at(watcher.create_sequence).responses = {
      {response_kind::refused, no_watch_id, {}, reason}};
  erase(watcher);
  send_create_responses();
}

} // namespace quorate::etcd
