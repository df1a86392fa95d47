// How the events of a stream's watches become responses, as fast as the client takes them.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::etcd {

namespace {

std::size_t bytes_at_most(const key_event& event) {
  constexpr std::size_t numbers_bytes = 64;
  const auto of = [](const key_value& x) { return numbers_bytes + x.key.size() + x.value.size(); };
  return of(event.now) + (event.before ? of(*event.before) : 0);
}

/// Several responses of `bytes` at most, or of one event.
std::vector<watch_response> in_fragments(watch_response whole, std::size_t bytes) {
  std::vector<watch_response> out;
  for (auto& each : whole.events) {
    const auto size = bytes_at_most(each);
    if (out.empty() || out.back().bytes + size > bytes)
      out.push_back({whole.kind, whole.id, whole.at, {}, {}, true});
    out.back().bytes += size;
    out.back().events.push_back(std::move(each));
  }
  out.back().is_fragment = false;
  return out;
}

} // namespace

void watch_multiplexer::on_batch(const watch_source& source,
                                 result<std::vector<watch_update>> batch) {
  auto* found = find(source);
  if (found == nullptr || !found->is_open)
    return;
  found->awaits_batch = false;
  if (batch) {
    found->updates = std::move(*batch);
    forward(*found);
  } else {
    send({response_kind::canceled, source.id, {}, batch.error()});
    erase(*found);
  }
  settle_progress();
}

/// Sends its updates, as far as it may.
void watch_multiplexer::forward(entry& of) {
  auto& all = of.updates;
  const auto first = std::find_if(all.begin(), all.end(),
                                  [](const watch_update& x) { return !x.events.empty(); });
  if (first != all.end() && is_full())
    return pause(of, first->at);
  auto next = all.begin();
  for (; next != all.end() && !is_held(next->at); ++next)
    add_events(of, std::move(*next));
  all.erase(all.begin(), next);
  if (!of.is_partial || mutated(mutant::stream_cuts_a_revision))
    send_pending(of);
  if (!all.empty()) {
    of.sent_up_to = std::max(*of.sent_up_to, query_->at);
    held_.insert(of.wanted.id);
  }
  note_progress(of);
  if (all.empty())
    acknowledge(of);
}

/// Events of one revision go into one response, and so do those of one batch as far as they fit.
void watch_multiplexer::add_events(entry& of, watch_update update) {
  if (!update.events.empty()) {
    std::size_t bytes = 0;
    for (const auto& each : update.events)
      bytes += bytes_at_most(each);
    const bool begins = !std::exchange(of.is_partial, !update.complete);
    if (begins && (of.is_partial || of.pending_bytes + bytes > settings_.response_bytes_max))
      send_pending(of);
    of.pending_bytes += bytes;
    std::move(update.events.begin(), update.events.end(), std::back_inserter(of.pending));
  }
  of.sent_up_to = std::max(*of.sent_up_to, revision{update.at.value - (update.complete ? 0 : 1)});
}

void watch_multiplexer::send_pending(entry& of) {
  if (of.pending.empty())
    return;
  of.had_events = true;
  watch_response next{response_kind::events, of.wanted.id, of.pending.back().now.modified};
  next.events = std::exchange(of.pending, {});
  next.bytes = std::exchange(of.pending_bytes, 0);
  if (!of.wanted.in_fragments || next.bytes <= settings_.fragment_bytes)
    return send(std::move(next));
  for (auto& each : in_fragments(std::move(next), settings_.fragment_bytes))
    send(std::move(each));
}

/// It has sent all that it has, and asks for more.
void watch_multiplexer::acknowledge(entry& of) {
  of.awaits_batch = true;
  if (query_ && !has_reached(of, query_->at))
    actions_.emplace_back(request_progress{source_of(of), query_->at});
  actions_.emplace_back(acknowledge_batch{source_of(of)});
}

// -- a client that is slow ------------------------------------------------------------------------

bool watch_multiplexer::is_full() const noexcept {
  return queued_bytes_ > settings_.queued_bytes_max;
}

/// `next`: of the first event that it doesn't send. It goes on there, and not behind the last one
/// that it has sent: after a long silence, the history between them may be gone.
void watch_multiplexer::pause(entry& of, revision next) {
  if (mutated(mutant::stream_resumes_behind_a_gap))
    ++next.value;
  if (!mutated(mutant::stream_resumes_at_its_last_event))
    of.sent_up_to = revision{next.value - 1};
  of.updates.clear();
  of.pending = std::vector<key_event>{}; // With its memory.
  of.pending_bytes = 0;
  of.is_partial = false;
  close(of);
  paused_.insert(of.wanted.id);
  note_progress(of);
}

void watch_multiplexer::on_taken(std::size_t bytes) {
  queued_bytes_ -= bytes;
  if (queued_bytes_ <= settings_.queued_bytes_max / 2)
    for (const auto id : std::exchange(paused_, {}))
      open(entries_.at(id));
}

} // namespace quorate::etcd
