// How the watches of a stream begin and end.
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
  told_ = std::max(told_, response.at.value_or(revision{}));
  responses_.push_back(std::move(response));
}

void watch_multiplexer::on_timer(const watch_timer& which) {
  if (const auto* reopening = std::get_if<reopening_due>(&which)) {
    if (auto* closed = find(reopening->source))
      open(*closed);
  } else if (const auto* hold = std::get_if<hold_over>(&which)) {
    end_hold(hold->number);
  } else {
    actions_.emplace_back(ask_newest_revision{progress_purpose::reports});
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
  settle_progress();
}

void watch_multiplexer::create(watch_creation wanted) {
  if (!wanted.keys.to.empty() && wanted.keys.to <= wanted.keys.from)
    return refuse(response_kind::range_empty);
  wanted.id = free_id(wanted.id);
  if (wanted.id == no_watch)
    return refuse(response_kind::id_taken);
  auto& created = entries_[wanted.id];
  created.wanted = std::move(wanted);
  created.number = ++numbers_;
  creations_[created.number].id = created.wanted.id;
  if (created.wanted.reports_progress)
    schedule_reports();
  await_progress(created);
  open(created);
}

void watch_multiplexer::refuse(response_kind why) {
  creations_[++numbers_].responses.push_back({why});
  send_creations();
}

/// `wanted`, or any id for 0. `no_watch`: that id is taken.
std::int64_t watch_multiplexer::free_id(std::int64_t wanted) {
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
  if (found->second.is_announced) {
    send({response_kind::canceled, id});
  } else {
    auto& responses = creations_.at(found->second.number).responses;
    if (responses.empty())
      responses.push_back({response_kind::created, id});
    responses.push_back({response_kind::canceled, id});
  }
  erase(found->second);
  send_creations();
}

/// Sends the responses of all requests before the first that has none yet. Their watches may send
/// events from then on.
void watch_multiplexer::send_creations() {
  while (!creations_.empty() && !creations_.begin()->second.responses.empty()) {
    const auto first = creations_.extract(creations_.begin());
    for (auto& each : first.mapped().responses)
      send(std::move(each));
    const auto found = entries_.find(first.mapped().id);
    if (found == entries_.end() || found->second.number != first.key())
      continue; // It has ended, and a later one may have its id.
    found->second.is_announced = true;
    if (!mutated(mutant::stream_progress_awaits_a_batch))
      note_progress(found->second);
    acknowledge(found->second);
  }
}

// -- openings -------------------------------------------------------------------------------------

watch_source watch_multiplexer::source_of(const entry& x) {
  return {x.wanted.id, x.opening};
}

watch_multiplexer::entry* watch_multiplexer::find(const watch_source& source) {
  const auto found = entries_.find(source.id);
  const bool is_current = found != entries_.end() && found->second.opening == source.opening;
  return is_current ? &found->second : nullptr;
}

void watch_multiplexer::open(entry& opened) {
  opened.opening = ++numbers_;
  auto options = opened.wanted.how;
  if (opened.sent_up_to)
    options.from = revision{opened.sent_up_to->value + 1};
  actions_.emplace_back(
    open_watch{source_of(opened), opened.wanted.keys, options, opened.sent_up_to.has_value()});
}

void watch_multiplexer::close(entry& closed) {
  closed.awaits_batch = false;
  if (std::exchange(closed.is_open, false))
    actions_.emplace_back(close_watch{source_of(closed)});
}

void watch_multiplexer::erase(entry& erased) {
  const auto id = erased.wanted.id;
  close(erased);
  paused_.erase(id);
  held_.erase(id);
  if (query_)
    query_->behind.erase(id);
  entries_.erase(id);
}

void watch_multiplexer::on_opened(const watch_source& source, const result<revision>& from) {
  auto* found = find(source); // Null: it was canceled meanwhile.
  if (found != nullptr && from)
    opened(*found, *from);
  else if (found != nullptr)
    open_failed(*found, from.error());
  else if (from)
    actions_.emplace_back(close_watch{source});
  settle_progress();
}

void watch_multiplexer::opened(entry& which, revision from) {
  which.is_open = true;
  if (which.is_announced)
    return acknowledge(which);
  which.sent_up_to = revision{from.value - 1};
  // Without history, clients take the header's revision for the last one before the first event.
  const auto at = which.wanted.how.from ? std::nullopt : which.sent_up_to;
  creations_.at(which.number).responses.push_back({response_kind::created, which.wanted.id, at});
  send_creations();
}

/// Without a leader, it is tried again until there is one.
void watch_multiplexer::open_failed(entry& which, const error& reason) {
  if (kind_of(reason.code) == error_kind::unreachable && reason.code != errc::shutting_down) {
    actions_.emplace_back(start_timer{settings_.retry_delay, reopening_due{source_of(which)}});
    return;
  }
  const auto id = which.wanted.id;
  watch_response last{response_kind::canceled, id, {}, reason};
  if (which.is_announced)
    send(std::move(last));
  else if (reason.code == errc::compacted)
    creations_.at(which.number).responses = {{response_kind::created, id}, std::move(last)};
  else
    creations_.at(which.number).responses = {{response_kind::refused, no_watch, {}, reason}};
  erase(which);
  send_creations();
}

} // namespace quorate::etcd
