// Creates, opens and cancels the watches of a stream.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"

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
  response.bytes += bytes_without_events + response.reason.message.size();
  queued_bytes_ += response.bytes;
  reported_revision_ = std::max(reported_revision_, response.resume_revision.value_or(revision{}));
  responses_.push_back(std::move(response));
}

void watch_multiplexer::on_timer(const watch_timer& timer) {
  if (const auto* reopening = std::get_if<reopening_due>(&timer)) {
    if (auto* closed = find(reopening->source))
      open(*closed);
  } else if (const auto* hold = std::get_if<hold_expired>(&timer)) {
    on_hold_expired(hold->number);
  } else {
    actions_.emplace_back(query_newest_revision{progress_purpose::reports});
  }
}

// -- requests -------------------------------------------------------------------------------------

void watch_multiplexer::on_request(watch_request request) {
  if (auto* wanted = std::get_if<watch_creation>(&request))
    create(std::move(*wanted));
  else if (const auto* unwanted = std::get_if<watch_cancellation>(&request))
    cancel(unwanted->id);
  else
    query_progress();
  advance_progress_query();
}

void watch_multiplexer::create(watch_creation wanted) {
  if (!wanted.keys.to.empty() && wanted.keys.to <= wanted.keys.from)
    return refuse(response_kind::range_empty);
  wanted.id = allocate_id(wanted.id);
  if (wanted.id == no_watch)
    return refuse(response_kind::id_taken);
  auto& created = entries_[wanted.id];
  created.request = std::move(wanted);
  created.sequence = ++last_sequence_;
  creations_[created.sequence].id = created.request.id;
  if (created.request.reports_progress)
    schedule_reports();
  await_progress(created);
  open(created);
}

void watch_multiplexer::refuse(response_kind kind) {
  creations_[++last_sequence_].responses.push_back({kind});
  send_create_responses();
}

/// Returns the requested id, or an unused id for 0. Returns `no_watch` if the id is taken.
std::int64_t watch_multiplexer::allocate_id(std::int64_t wanted) {
  if (wanted != 0)
    return entries_.count(wanted) == 0 ? wanted : no_watch;
  while (entries_.count(next_id_) != 0)
    ++next_id_;
  return next_id_++;
}

void watch_multiplexer::cancel(std::int64_t id) {
  const auto found = entries_.find(id);
  if (found == entries_.end())
    return;
  if (found->second.created_sent) {
    send({response_kind::canceled, id});
  } else {
    auto& responses = creations_.at(found->second.sequence).responses;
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
  while (!creations_.empty() && !creations_.begin()->second.responses.empty()) {
    const auto first = creations_.extract(creations_.begin());
    for (auto& each : first.mapped().responses)
      send(std::move(each));
    const auto found = entries_.find(first.mapped().id);
    if (found == entries_.end() || found->second.sequence != first.key())
      continue; // The watch was removed, and its id may have been reused.
    found->second.created_sent = true;
    if (!mutated(mutant::stream_progress_awaits_a_batch))
      note_progress(found->second);
    acknowledge(found->second);
  }
}

// -- store watches --------------------------------------------------------------------------------

watch_source watch_multiplexer::source_of(const entry& x) {
  return {x.request.id, x.generation};
}

watch_multiplexer::entry* watch_multiplexer::find(const watch_source& source) {
  const auto found = entries_.find(source.id);
  const bool is_current = found != entries_.end() && found->second.generation == source.generation;
  return is_current ? &found->second : nullptr;
}

void watch_multiplexer::open(entry& opened) {
  opened.generation = ++last_sequence_;
  auto options = opened.request.options;
  if (opened.sent_up_to)
    options.from = revision{opened.sent_up_to->value + 1};
  actions_.emplace_back(
    open_watch{source_of(opened), opened.request.keys, options, opened.sent_up_to.has_value()});
}

void watch_multiplexer::close(entry& closed) {
  closed.awaits_batch = false;
  if (std::exchange(closed.is_open, false))
    actions_.emplace_back(close_watch{source_of(closed)});
}

void watch_multiplexer::erase(entry& erased) {
  const auto id = erased.request.id;
  close(erased);
  paused_.erase(id);
  held_.erase(id);
  if (query_)
    query_->lagging.erase(id);
  entries_.erase(id);
}

void watch_multiplexer::on_opened(const watch_source& source, const result<revision>& from) {
  auto* found = find(source); // Null if the watch was canceled meanwhile.
  if (found != nullptr && from)
    open_succeeded(*found, *from);
  else if (found != nullptr)
    open_failed(*found, from.error());
  else if (from)
    actions_.emplace_back(close_watch{source});
  advance_progress_query();
}

void watch_multiplexer::open_succeeded(entry& watcher, revision from) {
  watcher.is_open = true;
  if (watcher.created_sent)
    return acknowledge(watcher);
  watcher.sent_up_to = revision{from.value - 1};
  // Without a start revision, clients assume that events begin right after the header's revision.
  const auto at = watcher.request.options.from ? std::nullopt : watcher.sent_up_to;
  creations_.at(watcher.sequence)
    .responses.push_back({response_kind::created, watcher.request.id, at});
  send_create_responses();
}

/// Retries while the cluster is unreachable; other errors cancel or refuse the watch.
void watch_multiplexer::open_failed(entry& watcher, const error& reason) {
  if (kind_of(reason.code) == error_kind::unreachable && reason.code != errc::shutting_down) {
    actions_.emplace_back(start_timer{settings_.retry_delay, reopening_due{source_of(watcher)}});
    return;
  }
  const auto id = watcher.request.id;
  watch_response last{response_kind::canceled, id, {}, reason};
  if (watcher.created_sent)
    send(std::move(last));
  else if (reason.code == errc::compacted)
    creations_.at(watcher.sequence).responses = {{response_kind::created, id}, std::move(last)};
  else
    creations_.at(watcher.sequence).responses = {{response_kind::refused, no_watch, {}, reason}};
  erase(watcher);
  send_create_responses();
}

} // namespace quorate::etcd
