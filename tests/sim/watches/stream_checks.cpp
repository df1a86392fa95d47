#include "tests/sim/watches/stream_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

using etcd::response_kind;

kv::record stored_record(const key_value& entry) {
  kv::record out;
  out.key = entry.key;
  out.value = entry.value;
  out.create_revision = entry.created;
  out.mod_revision = entry.modified;
  out.version = entry.version;
  out.lease = entry.lease;
  return out;
}

kv::watch_begin to_store_watch(const etcd::watch_create_request& x) {
  return {{},
          {x.keys.from, x.keys.to},
          x.options.from,
          x.options.previous,
          x.options.puts,
          x.options.erasures};
}

/// Returns a lower bound of the events' encoded size.
std::size_t size_lower_bound(const std::vector<key_event>& all) {
  constexpr std::size_t numbers_bytes = 32;
  const auto size_of = [](const key_value& x) {
    return numbers_bytes + x.key.size() + x.value.size();
  };
  std::size_t out = 0;
  for (const auto& each : all)
    out += size_of(each.now) + (each.before ? size_of(*each.before) : 0);
  return out;
}

} // namespace

// -- requests -----------------------------------------------------------------------------------------------------

void stream_checks::on_request(const etcd::watch_request& message, revision acknowledged) {
  if (const auto* wanted = std::get_if<etcd::watch_create_request>(&message))
    return create(*wanted, acknowledged);
  if (const auto* unwanted = std::get_if<etcd::watch_cancel_request>(&message)) {
    if (const auto found = watches_.find(unwanted->id); found != watches_.end())
      found->second.is_canceled = true;
    for (auto& each : requested_)
      each.canceled.push_back(unwanted->id);
    return;
  }
  progress_requests_.push_back(acknowledged);
  if (latest_start_.value <= acknowledged.value + 1)
    progress_due_ = acknowledged;
}

void stream_checks::create(const etcd::watch_create_request& message, revision acknowledged) {
  const auto found = watches_.find(message.id);
  const bool may_be_taken = (found != watches_.end() && !found->second.is_canceled)
                            || std::any_of(requested_.begin(), requested_.end(), [&](auto& x) {
                                 return x.creation.id == message.id || x.creation.id == 0;
                               });
  requested_.push_back({message, acknowledged, message.id != 0 && may_be_taken});
  latest_start_ = std::max(latest_start_, message.options.from);
  // The start revision may be in the future.
  if (message.options.from.value > acknowledged.value + 1)
    waive_progress_responses();
}

// -- responses ----------------------------------------------------------------------------------------------------

void stream_checks::on_response(const etcd::watch_response& response) {
  require(response.resume_revision <= store().current(),
          "a stream tells no revision that is yet to come", response.id, "at",
          response.resume_revision.value_or(revision{}).value);
  require(!fragmented_watch_
            || (response.id == *fragmented_watch_ && response.kind == response_kind::events),
          "nothing comes between fragments", response.id);
  if (response.kind == response_kind::progress && response.id == etcd::no_watch_id)
    return check_stream_progress(response.resume_revision.value());
  if (response.kind < response_kind::events)
    return check_create_response(response);
  const auto found = watches_.find(response.id);
  require(found != watches_.end(), "a watch is heard of between created and canceled", response.id);
  auto& watched = found->second;
  if (response.kind == response_kind::events) {
    check_events(watched, response);
  } else if (response.kind == response_kind::progress) {
    require(watched.creation.wants_progress_notify, "reports are for who wants them", response.id);
    world_.situations().hit(situation::stream_watch_reported);
    check_progress(watched, response.resume_revision.value());
  } else {
    check_cancellation(watched, response.reason);
    watches_.erase(found);
  }
}

/// Matches a response to the oldest pending create request.
void stream_checks::check_create_response(const etcd::watch_response& response) {
  require(!requested_.empty(), "a request for a watch is answered once", response.id);
  const auto pending = std::move(requested_.front());
  requested_.pop_front();
  const auto wanted = to_store_watch(pending.creation);
  require(kv::is_empty(wanted.keys) == (response.kind == response_kind::range_empty)
            && (response.kind != response_kind::id_taken || pending.may_be_taken)
            && (response.kind != response_kind::refused
                || response.reason.code == errc::feature_level_too_low),
          "a watch is refused for a reason", pending.creation.id, to_string(response.reason));
  if (response.kind != response_kind::created)
    return;
  require((pending.creation.id == 0 || response.id == pending.creation.id)
            && watches_.count(response.id) == 0,
          "watches are created in order, each with an id of its own", response.id);
  watch watched{pending.creation, expected_events{wanted}, response.resume_revision};
  watched.is_canceled = std::count(pending.canceled.begin(), pending.canceled.end(), response.id)
                        != 0;
  if (wanted.start_revision)
    watched.position = revision{wanted.start_revision.value - 1};
  else
    require(response.resume_revision ? *response.resume_revision >= pending.acknowledged
                                     : watched.is_canceled,
            "a stream's watch begins behind what was acknowledged", response.id);
  if (watched.position)
    watched.events.begin_at(revision{watched.position->value + 1}, store());
  if (watched.is_canceled)
    world_.situations().hit(situation::stream_watch_canceled_early);
  watches_.emplace(response.id, std::move(watched));
}

void stream_checks::check_events(watch& watched, const etcd::watch_response& response) {
  require(watched.position && !response.events.empty(), "events are of a watch that has begun",
          response.id);
  const auto first = response.events.front().now.modified;
  const auto last = response.events.back().now.modified;
  require(first > watched.position, "no event follows the revision that a watch was told",
          response.id, "at", first.value, "told", watched.position->value);
  for (const auto& each : response.events)
    watched.events.check_next(
      {each.erased, stored_record(each.now),
       each.before ? std::optional{stored_record(*each.before)} : std::nullopt},
      store());
  const auto bytes = size_lower_bound(response.events);
  require((bytes <= settings_.response_bytes_max || first == last)
            && (watched.creation.allows_fragments
                  ? bytes <= settings_.fragment_bytes_max || response.events.size() == 1
                  : !response.is_fragment),
          "a response is cut as its client wants it", response.id, "bytes", bytes);
  fragmented_watch_ = response.is_fragment ? std::optional{response.id} : std::nullopt;
  if (response.is_fragment)
    return world_.situations().hit(situation::stream_in_fragments);
  require(response.resume_revision == last, "a response has the revision of its last event",
          response.id);
  check_progress(watched, last);
}

void stream_checks::check_progress(watch& watched, revision at) {
  require(watched.position && at >= watched.position,
          "the revision that a watch is told never falls", "at", at.value, "before",
          watched.position.value_or(revision{}).value);
  watched.events.require_complete(revision{at.value + 1}, store());
  watched.position = at;
}

void stream_checks::check_stream_progress(revision reported) {
  require(!progress_requests_.empty() && reported >= progress_requests_.front(),
          "progress is asked for, and has all that was acknowledged by then", reported.value);
  progress_requests_.pop_front();
  if (reported >= progress_due_)
    progress_due_.reset();
  if (watches_.size() > 1)
    world_.situations().hit(situation::stream_progress_told);
  for (auto& [id, each] : watches_)
    check_progress(each, reported);
}

void stream_checks::check_cancellation(const watch& watched, const error& reason) {
  if (reason.code != errc::compacted)
    return require(reason.code == errc::none ? watched.is_canceled
                                             : reason.code == errc::feature_level_too_low,
                   "a stream's watch ends for a reason", to_string(reason));
  world_.situations().hit(situation::stream_watch_compacted);
  require(reason.at <= store().events_from() && watched.position
            && watched.position->value + 1 < reason.at.value,
          "a stream's watch misses only what was compacted", "said", reason.at.value);
}

// -- final state ----------------------------------------------------------------------------------

std::vector<std::int64_t> stream_checks::ids() const {
  std::vector<std::int64_t> out;
  out.reserve(watches_.size());
  for (const auto& [id, each] : watches_)
    out.push_back(id);
  return out;
}

bool stream_checks::is_complete() const {
  return requested_.empty() && !progress_due_
         && std::all_of(watches_.begin(), watches_.end(), [this](const auto& each) {
              const auto& x = each.second;
              return !x.is_canceled
                     && (x.position >= store().current()
                         || (!x.creation.wants_progress_notify && x.events.all_received(store())));
            });
}

} // namespace quorate::sim
