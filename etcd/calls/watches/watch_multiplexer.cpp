#include "etcd/calls/watches/watch_multiplexer.hpp"

#include "etcd/calls/texts.hpp"
#include "etcd/calls/watches/watch_responses.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

/// Of responses that the client hasn't taken: with more, watches pause.
constexpr std::size_t queued_bytes_max = std::size_t{4} << 20;
/// As long as etcd's requests, which every client can receive.
constexpr std::size_t fragment_bytes = std::size_t{1536} << 10;
/// Most clients take no longer message than 4 MiB, with its header.
constexpr std::size_t response_bytes_max = (std::size_t{4} << 20) - 256;

std::size_t bytes_at_most(const std::vector<key_event>& all) {
  constexpr std::size_t numbers_bytes = 64;
  const auto of = [](const key_value& x) { return numbers_bytes + x.key.size() + x.value.size(); };
  std::size_t out = 0;
  for (const auto& each : all)
    out += of(each.now) + (each.before ? of(*each.before) : 0);
  return out;
}

} // namespace

std::vector<watch_response> watch_multiplexer::take_responses() {
  return std::exchange(responses_, {});
}

std::vector<watch_action> watch_multiplexer::take_actions() {
  return std::exchange(actions_, {});
}

// -- requests -------------------------------------------------------------------------------------

void watch_multiplexer::on_request(const pb::WatchRequest& request) {
  switch (request.request_union_case()) {
  case pb::WatchRequest::kCreateRequest:
    return create(request.create_request());
  case pb::WatchRequest::kCancelRequest:
    return cancel(request.cancel_request().watch_id());
  case pb::WatchRequest::kProgressRequest:
    return query_progress();
  case pb::WatchRequest::REQUEST_UNION_NOT_SET:
    return;
  }
}

void watch_multiplexer::create(const pb::WatchCreateRequest& request) {
  auto wanted = to_store(request);
  if (is_empty(wanted.keys))
    return refuse(texts::watch_range_empty);
  const auto id = free_id(request.watch_id());
  if (id == no_watch)
    return refuse(texts::watch_id_taken);
  auto& created = entries_[id];
  created.keys = std::move(wanted.keys);
  created.options = wanted.how;
  created.in_fragments = request.fragment();
  created.reports_progress = request.progress_notify();
  creations_.push_back({id, {}});
  if (created.reports_progress && !std::exchange(reports_scheduled_, true))
    actions_.emplace_back(ask_newest_revision{progress_purpose::reports});
  open(id, created);
}

void watch_multiplexer::refuse(std::string_view reason) {
  creations_.push_back({no_watch, {{refused_response(reason), {}}}});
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
  if (entries_.count(id) == 0)
    return;
  erase(id);
  const auto creation = std::find_if(creations_.rbegin(), creations_.rend(),
                                     [&](const pending_creation& each) { return each.id == id; });
  if (creation == creations_.rend()) {
    responses_.push_back({canceled_response(id), {}});
    return;
  }
  if (creation->responses.empty())
    creation->responses.push_back({created_response(id), {}});
  creation->responses.push_back({canceled_response(id), {}});
  send_creations();
}

// -- openings -------------------------------------------------------------------------------------

watch_multiplexer::entry* watch_multiplexer::find(const watch_source& source) {
  const auto found = entries_.find(source.id);
  const bool is_current = found != entries_.end() && found->second.opening == source.opening;
  return is_current ? &found->second : nullptr;
}

void watch_multiplexer::open(std::int64_t id, entry& opened) {
  opened.opening = ++openings_;
  actions_.emplace_back(open_watch{{id, opened.opening}, opened.keys, opened.options});
}

void watch_multiplexer::close(std::int64_t id, entry& closed) {
  if (std::exchange(closed.is_open, false))
    actions_.emplace_back(close_watch{{id, closed.opening}});
}

void watch_multiplexer::erase(std::int64_t id) {
  const auto found = entries_.find(id);
  close(id, found->second);
  entries_.erase(found);
  paused_.erase(id);
  if (query_ && query_->behind.erase(id) != 0)
    answer_progress_query();
}

void watch_multiplexer::on_opened(const watch_source& source, revision from) {
  auto* opened = find(source);
  if (opened == nullptr) { // It was cancelled meanwhile.
    actions_.emplace_back(close_watch{source});
    return;
  }
  const bool has_history = static_cast<bool>(opened->options.from);
  opened->options.from = from;
  opened->sent_up_to = revision{from.value - 1};
  opened->is_open = true;
  opened->awaits_batch = false;
  if (std::exchange(opened->is_created, true))
    return acknowledge(source.id, *opened);
  // Without history, clients take the header's revision for the last one before the first event.
  const auto at = has_history ? std::nullopt : std::optional{opened->sent_up_to};
  set_creation_responses(source.id, {{created_response(source.id), at}});
  send_creations();
}

/// Without a leader, it is tried again until there is one.
void watch_multiplexer::on_open_failed(const watch_source& source, const error& reason) {
  const auto* failed = find(source);
  if (failed == nullptr)
    return;
  const auto failure = outcome_of(reason);
  if (failure.code == status_code::unavailable && reason.code != errc::shutting_down) {
    actions_.emplace_back(reopen_later{source});
    return;
  }
  const auto id = source.id;
  if (failed->is_created)
    return end_watch(id, reason);
  if (reason.code == errc::compacted)
    set_creation_responses(
      id, {{created_response(id), {}}, {compacted_response(id, reason.at), revision{}}});
  else
    set_creation_responses(id, {{refused_response(cancel_reason_of(reason)), {}}});
  erase(id);
  send_creations();
}

void watch_multiplexer::on_reopen(const watch_source& source) {
  if (auto* closed = find(source))
    open(source.id, *closed);
}

void watch_multiplexer::set_creation_responses(std::int64_t id,
                                               std::vector<watch_response> responses) {
  for (auto& each : creations_)
    if (each.id == id && each.responses.empty()) {
      each.responses = std::move(responses);
      return;
    }
}

/// Sends the responses of all requests before the first that has none yet. Their watches may send
/// events from then on.
void watch_multiplexer::send_creations() {
  for (; !creations_.empty() && !creations_.front().responses.empty(); creations_.pop_front()) {
    auto& first = creations_.front();
    for (auto& each : first.responses)
      responses_.push_back(std::move(each));
    if (const auto found = entries_.find(first.id); found != entries_.end())
      acknowledge(first.id, found->second);
  }
}

// -- events ---------------------------------------------------------------------------------------

void watch_multiplexer::acknowledge(std::int64_t id, entry& of) {
  if (!of.is_open || std::exchange(of.awaits_batch, true))
    return;
  const watch_source source{id, of.opening};
  if (query_ && of.sent_up_to < query_->at)
    actions_.emplace_back(request_progress{source, query_->at});
  actions_.emplace_back(acknowledge_batch{source});
}

void watch_multiplexer::on_batch(const watch_source& source,
                                 result<std::vector<watch_update>> batch,
                                 std::size_t queued_bytes) {
  auto* found = find(source);
  if (found == nullptr || !found->is_open)
    return;
  found->awaits_batch = false;
  if (!batch)
    return end_watch(source.id, batch.error());
  if (queued_bytes > queued_bytes_max) {
    found->options.from = revision{found->sent_up_to.value + 1};
    found->pending.clear_events();
    found->is_partial = false;
    close(source.id, *found);
    paused_.insert(source.id);
    return;
  }
  add_events(source.id, *found, std::move(*batch));
  on_progress(source.id, *found);
  acknowledge(source.id, *found);
}

/// Events of one revision go into one response, and so do those of one batch as far as they fit.
void watch_multiplexer::add_events(std::int64_t id, entry& of, std::vector<watch_update> updates) {
  std::size_t pending_bytes = of.pending.ByteSizeLong();
  for (auto& update : updates) {
    if (update.events.empty()) { // It only reports progress.
      of.sent_up_to = std::max(of.sent_up_to, update.at);
      continue;
    }
    const bool begins = !of.is_partial;
    of.is_partial = !update.complete;
    const auto bytes = bytes_at_most(update.events);
    if (begins && (of.is_partial || pending_bytes + bytes > response_bytes_max)) {
      send_pending(id, of);
      pending_bytes = 0;
    }
    pending_bytes += bytes;
    for (auto& each : update.events)
      fill(*of.pending.add_events(), std::move(each));
    if (update.complete)
      of.sent_up_to = std::max(of.sent_up_to, update.at);
  }
  if (!of.is_partial)
    send_pending(id, of);
}

void watch_multiplexer::send_pending(std::int64_t id, entry& of) {
  if (of.pending.events_size() == 0)
    return;
  of.had_events = true;
  auto next = std::exchange(of.pending, {});
  next.set_watch_id(id);
  const auto& last = next.events(next.events_size() - 1).kv();
  const revision at{static_cast<std::uint64_t>(last.mod_revision())};
  if (!of.in_fragments || next.ByteSizeLong() <= fragment_bytes) {
    responses_.push_back({std::move(next), at});
    return;
  }
  for (auto& each : in_fragments(std::move(next), fragment_bytes))
    responses_.push_back({std::move(each), at});
}

/// The store has ended it.
void watch_multiplexer::end_watch(std::int64_t id, const error& reason) {
  if (reason.code == errc::compacted) {
    responses_.push_back({compacted_response(id, reason.at), revision{}});
  } else {
    auto last = canceled_response(id);
    last.set_cancel_reason(cancel_reason_of(reason));
    responses_.push_back({std::move(last), {}});
  }
  erase(id);
}

bool watch_multiplexer::is_drained(std::size_t queued_bytes) noexcept {
  return queued_bytes <= queued_bytes_max / 2;
}

void watch_multiplexer::on_drained() {
  for (const auto id : std::exchange(paused_, {}))
    open(id, entries_.at(id));
}

// -- progress -------------------------------------------------------------------------------------

/// All events that are committed by now have to be sent before the response. A client that asks
/// again before it has the response gets one response for several requests.
void watch_multiplexer::query_progress() {
  if (std::exchange(progress_asked_, true))
    progress_asked_again_ = true;
  else
    actions_.emplace_back(ask_newest_revision{progress_purpose::request});
}

void watch_multiplexer::on_newest_revision(progress_purpose purpose, revision newest) {
  if (purpose == progress_purpose::reports)
    report_progress(newest);
  else if (newest)
    begin_progress_query(newest);
  else
    progress_asked_ = progress_asked_again_ = false; // The client repeats its request.
}

void watch_multiplexer::begin_progress_query(revision newest) {
  query_ = progress_query{newest, {}};
  for (const auto& [id, each] : entries_)
    if (each.sent_up_to < newest) {
      query_->behind.insert(id);
      if (each.is_open)
        actions_.emplace_back(request_progress{{id, each.opening}, newest});
    }
  answer_progress_query();
}

void watch_multiplexer::answer_progress_query() {
  if (!query_->behind.empty())
    return;
  pb::WatchResponse progress;
  progress.set_watch_id(no_watch);
  responses_.push_back({std::move(progress), query_->at});
  query_.reset();
  progress_asked_ = false;
  if (std::exchange(progress_asked_again_, false))
    query_progress();
}

/// For watches whose clients have asked for reports, and that had no events since the last one.
void watch_multiplexer::report_progress(revision newest) {
  for (auto& [id, each] : entries_) {
    if (!each.reports_progress || std::exchange(each.had_events, false) || !newest)
      continue;
    each.report_due_at = newest;
    if (each.is_open && each.sent_up_to < newest)
      actions_.emplace_back(request_progress{{id, each.opening}, newest});
    on_progress(id, each);
  }
  actions_.emplace_back(ask_newest_revision{progress_purpose::reports});
}

void watch_multiplexer::on_progress(std::int64_t id, entry& of) {
  if (of.report_due_at && of.sent_up_to >= of.report_due_at) {
    of.report_due_at = revision{};
    pb::WatchResponse progress;
    progress.set_watch_id(id);
    responses_.push_back({std::move(progress), of.sent_up_to});
  }
  if (query_ && of.sent_up_to >= query_->at && query_->behind.erase(id) != 0)
    answer_progress_query();
}

} // namespace quorate::etcd
