#include "tests/sim/watches/stream_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

using etcd::response_kind;

kv::record to_store_record(const key_value& entry) {
  kv::record out;
  out.key = entry.key;
  out.value = entry.value;
  out.create_revision = entry.created;
  out.mod_revision = entry.modified;
  out.version = entry.version;
  out.lease = entry.lease;
  return out;
}

kv::watch_begin to_store_watch(const etcd::watch_create_request& create) {
  return {{},
          {create.keys.from, create.keys.to},
          create.options.from,
          create.options.previous,
          create.options.puts,
          create.options.erasures};
}

/// Returns a lower bound of the events' encoded size.
std::size_t size_lower_bound(const std::vector<key_event>& events) {
  constexpr std::size_t numbers_bytes = 32;
  const auto size_of = [](const key_value& x) {
    return numbers_bytes + x.key.size() + x.value.size();
  };
  std::size_t out = 0;
  for (const auto& each : events)
    out += size_of(each.now) + (each.before ? size_of(*each.before) : 0);
  return out;
}

} // namespace

// -- requests -----------------------------------------------------------------------------------------------------

void stream_checks::on_request(const etcd::watch_request& message, revision acknowledged) {
  if (const auto* wanted = std::get_if<etcd::watch_create_request>(&message))
    return on_create_request(*wanted, acknowledged);
  if (const auto* unwanted = std::get_if<etcd::watch_cancel_request>(&message)) {
    if (const auto found = watches_.find(unwanted->id); found != watches_.end())
      found->second.is_canceled = true;
    for (auto& each : pending_creates_)
      each.canceled_watch_ids.push_back(unwanted->id);
    return;
  }
  progress_requests_.push_back(acknowledged);
  if (highest_start_revision_.value <= acknowledged.value + 1)
    expected_progress_revision_ = acknowledged;
}

void stream_checks::on_create_request(const etcd::watch_create_request& message,
                                      revision acknowledged) {
  const auto found = watches_.find(message.id);
  const bool may_be_taken = (found != watches_.end() && !found->second.is_canceled)
                            || std::any_of(pending_creates_.begin(), pending_creates_.end(),
                                           [&](auto& x) {
                                             return x.create_request.id == message.id
                                                    || x.create_request.id == 0;
                                           });
  pending_creates_.push_back({message, acknowledged, message.id != 0 && may_be_taken});
  highest_start_revision_ = std::max(highest_start_revision_, message.options.from);
  // The watch may start at a future revision, in which case the stream sends no progress responses.
  if (message.options.from.value > acknowledged.value + 1)
    stop_expecting_progress();
}

// -- responses ----------------------------------------------------------------------------------------------------

void stream_checks::on_response(const etcd::watch_response& response) {
  require(response.resume_revision <= store().current_revision(),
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
    require(watched.create_request.wants_progress_notify, "reports are for who wants them",
            response.id);
    world_.situations().hit(situation::stream_watch_reported);
    check_progress(watched, response.resume_revision.value());
  } else {
    check_cancellation(watched, response.reason);
    watches_.erase(found);
  }
}

/// Matches a response to the oldest pending create request.
void stream_checks::check_create_response(const etcd::watch_response& response) {
  require(!pending_creates_.empty(), "a request for a watch is answered once", response.id);
  const auto pending = std::move(pending_creates_.front());
  pending_creates_.pop_front();
  const auto wanted = to_store_watch(pending.create_request);
  require(kv::is_empty(wanted.keys) == (response.kind == response_kind::range_empty)
            && (response.kind != response_kind::id_taken || pending.id_may_be_in_use)
            && response.kind != response_kind::refused,
          "a watch is refused for a reason", pending.create_request.id, to_string(response.reason));
  if (response.kind != response_kind::created)
    return;
  require((pending.create_request.id == 0 || response.id == pending.create_request.id)
            && watches_.count(response.id) == 0,
          "watches are created in order, each with an id of its own", response.id);
  watch watched{pending.create_request, expected_events{wanted}, response.resume_revision};
  watched.is_canceled = std::count(pending.canceled_watch_ids.begin(),
                                   pending.canceled_watch_ids.end(), response.id)
                        != 0;
  if (wanted.start_revision)
    watched.resume_revision = revision{wanted.start_revision.value - 1};
  else
    require(response.resume_revision ? *response.resume_revision >= pending.acknowledged_revision
                                     : watched.is_canceled,
            "a stream's watch begins behind what was acknowledged", response.id);
  if (watched.resume_revision)
    watched.events.expect_from_revision(revision{watched.resume_revision->value + 1}, store());
  if (watched.is_canceled)
    world_.situations().hit(situation::stream_watch_canceled_early);
  watches_.emplace(response.id, std::move(watched));
}

void stream_checks::check_events(watch& watched, const etcd::watch_response& response) {
  require(watched.resume_revision && !response.events.empty(),
          "events are of a watch that has begun", response.id);
  const auto first = response.events.front().now.modified;
  const auto last = response.events.back().now.modified;
  require(first > watched.resume_revision, "no event follows the revision that a watch was told",
          response.id, "at", first.value, "told", watched.resume_revision->value);
  for (const auto& each : response.events)
    watched.events.check_next_event(
      {each.erased, to_store_record(each.now),
       each.before ? std::optional{to_store_record(*each.before)} : std::nullopt},
      store());
  const auto bytes = size_lower_bound(response.events);
  require((bytes <= settings_.response_bytes_max || first == last)
            && (watched.create_request.allows_fragments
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

void stream_checks::check_progress(watch& watched, revision reported) {
  require(watched.resume_revision && reported >= watched.resume_revision,
          "the revision that a watch is told never falls", "at", reported.value, "before",
          watched.resume_revision.value_or(revision{}).value);
  watched.events.require_no_missed_events(revision{reported.value + 1}, store());
  watched.resume_revision = reported;
}

void stream_checks::check_stream_progress(revision reported) {
  require(!progress_requests_.empty() && reported >= progress_requests_.front(),
          "progress is asked for, and has all that was acknowledged by then", reported.value);
  progress_requests_.pop_front();
  if (reported >= expected_progress_revision_)
    expected_progress_revision_.reset();
  if (watches_.size() > 1)
    world_.situations().hit(situation::stream_progress_told);
  for (auto& [id, each] : watches_)
    check_progress(each, reported);
}

void stream_checks::check_cancellation(const watch& watched, const error& reason) {
  if (reason.code != errc::compacted)
    return require(reason.code == errc::none && watched.is_canceled,
                   "a stream's watch ends for a reason", to_string(reason));
  world_.situations().hit(situation::stream_watch_compacted);
  require(reason.at <= store().oldest_event_revision() && watched.resume_revision
            && watched.resume_revision->value + 1 < reason.at.value,
          "a stream's watch misses only what was compacted", "said", reason.at.value);
}

// -- final state ----------------------------------------------------------------------------------

std::vector<std::int64_t> stream_checks::active_watch_ids() const {
  std::vector<std::int64_t> out;
  out.reserve(watches_.size());
  for (const auto& [id, each] : watches_)
    out.push_back(id);
  return out;
}

bool stream_checks::has_all_expected_responses() const {
  return pending_creates_.empty() && !expected_progress_revision_
         && std::all_of(watches_.begin(), watches_.end(), [this](const auto& each) {
              const auto& x = each.second;
              return !x.is_canceled
                     && (x.resume_revision >= store().current_revision()
                         || (!x.create_request.wants_progress_notify
                             && x.events.has_received_all_events(store())));
            });
}

} // namespace quorate::sim
