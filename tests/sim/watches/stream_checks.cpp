#include "tests/sim/watches/stream_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

using etcd::response_kind;

kv::record stored_record(const key_value& x) {
  kv::record out;
  out.key = x.key;
  out.value = x.value;
  out.created = x.created;
  out.modified = x.modified;
  out.version = x.version;
  out.lease = x.lease;
  return out;
}

kv::watch_begin as_of_the_store(const etcd::watch_creation& x) {
  return {{},
          {x.keys.from, x.keys.to},
          x.options.from,
          x.options.previous,
          x.options.puts,
          x.options.erasures};
}

/// Less than any encoding takes.
std::size_t bytes_at_least(const std::vector<key_event>& all) {
  constexpr std::size_t numbers_bytes = 32;
  const auto of = [](const key_value& x) { return numbers_bytes + x.key.size() + x.value.size(); };
  std::size_t out = 0;
  for (const auto& each : all)
    out += of(each.now) + (each.before ? of(*each.before) : 0);
  return out;
}

} // namespace

// -- requests -----------------------------------------------------------------------------------------------------

void stream_checks::asked(const etcd::watch_request& what, revision acknowledged) {
  if (const auto* wanted = std::get_if<etcd::watch_creation>(&what))
    return create(*wanted, acknowledged);
  if (const auto* unwanted = std::get_if<etcd::watch_cancellation>(&what)) {
    if (const auto found = watches_.find(unwanted->id); found != watches_.end())
      found->second.is_canceled = true;
    for (auto& each : requested_)
      each.canceled.push_back(unwanted->id);
    return;
  }
  progress_asked_.push_back(acknowledged);
  if (latest_start_.value <= acknowledged.value + 1)
    progress_owed_ = acknowledged;
}

void stream_checks::create(const etcd::watch_creation& what, revision acknowledged) {
  const auto found = watches_.find(what.id);
  const bool may_be_taken = (found != watches_.end() && !found->second.is_canceled)
                            || std::any_of(requested_.begin(), requested_.end(), [&](auto& x) {
                                 return x.what.id == what.id || x.what.id == 0;
                               });
  requested_.push_back({what, acknowledged, what.id != 0 && may_be_taken});
  latest_start_ = std::max(latest_start_, what.options.from);
  if (what.options.from.value > acknowledged.value + 1) // The store may not be there.
    excuse_progress();
}

// -- responses ----------------------------------------------------------------------------------------------------

void stream_checks::told(const etcd::watch_response& said) {
  require(said.resume_revision <= store().current(),
          "a stream tells no revision that is yet to come", said.id, "at",
          said.resume_revision.value_or(revision{}).value);
  require(!in_fragments_ || (said.id == *in_fragments_ && said.kind == response_kind::events),
          "nothing comes between fragments", said.id);
  if (said.kind == response_kind::progress && said.id == etcd::no_watch)
    return take_progress_of_all(said.resume_revision.value());
  if (said.kind < response_kind::events)
    return answered(said);
  const auto found = watches_.find(said.id);
  require(found != watches_.end(), "a watch is heard of between created and canceled", said.id);
  auto& x = found->second;
  if (said.kind == response_kind::events) {
    take_events(x, said);
  } else if (said.kind == response_kind::progress) {
    require(x.what.reports_progress, "reports are for who wants them", said.id);
    world_.situations().hit(situation::stream_watch_reported);
    take_progress(x, said.resume_revision.value());
  } else {
    take_end(x, said.reason);
    watches_.erase(found);
  }
}

/// The oldest request for a watch.
void stream_checks::answered(const etcd::watch_response& said) {
  require(!requested_.empty(), "a request for a watch is answered once", said.id);
  const auto asked = std::move(requested_.front());
  requested_.pop_front();
  const auto wanted = as_of_the_store(asked.what);
  require(
    kv::is_empty(wanted.keys) == (said.kind == response_kind::range_empty)
      && (said.kind != response_kind::id_taken || asked.may_be_taken)
      && (said.kind != response_kind::refused || said.reason.code == errc::feature_level_too_low),
    "a watch is refused for a reason", asked.what.id, to_string(said.reason));
  if (said.kind != response_kind::created)
    return;
  require((asked.what.id == 0 || said.id == asked.what.id) && watches_.count(said.id) == 0,
          "watches are created in order, each with an id of its own", said.id);
  watch x{asked.what, expected_events{wanted}, said.resume_revision};
  x.is_canceled = std::count(asked.canceled.begin(), asked.canceled.end(), said.id) != 0;
  if (wanted.from)
    x.position = revision{wanted.from.value - 1};
  else
    require(said.resume_revision ? *said.resume_revision >= asked.acknowledged : x.is_canceled,
            "a stream's watch begins behind what was acknowledged", said.id);
  if (x.position)
    x.events.begin_at(revision{x.position->value + 1}, store());
  if (x.is_canceled)
    world_.situations().hit(situation::stream_watch_canceled_early);
  watches_.emplace(said.id, std::move(x));
}

void stream_checks::take_events(watch& of, const etcd::watch_response& said) {
  require(of.position && !said.events.empty(), "events are of a watch that has begun", said.id);
  const auto first = said.events.front().now.modified;
  const auto last = said.events.back().now.modified;
  require(first > of.position, "no event follows the revision that a watch was told", said.id, "at",
          first.value, "told", of.position->value);
  for (const auto& each : said.events)
    of.events.take({each.erased, stored_record(each.now),
                    each.before ? std::optional{stored_record(*each.before)} : std::nullopt},
                   store());
  const auto bytes = bytes_at_least(said.events);
  require((bytes <= settings_.response_bytes_max || first == last)
            && (of.what.allows_fragments
                  ? bytes <= settings_.fragment_bytes || said.events.size() == 1
                  : !said.is_fragment),
          "a response is cut as its client wants it", said.id, "bytes", bytes);
  in_fragments_ = said.is_fragment ? std::optional{said.id} : std::nullopt;
  if (said.is_fragment)
    return world_.situations().hit(situation::stream_in_fragments);
  require(said.resume_revision == last, "a response has the revision of its last event", said.id);
  take_progress(of, last);
}

void stream_checks::take_progress(watch& of, revision at) {
  require(of.position && at >= of.position, "the revision that a watch is told never falls", "at",
          at.value, "before", of.position.value_or(revision{}).value);
  of.events.require_complete(revision{at.value + 1}, store());
  of.position = at;
}

void stream_checks::take_progress_of_all(revision at) {
  require(!progress_asked_.empty() && at >= progress_asked_.front(),
          "progress is asked for, and has all that was acknowledged by then", at.value);
  progress_asked_.pop_front();
  if (at >= progress_owed_)
    progress_owed_.reset();
  if (watches_.size() > 1)
    world_.situations().hit(situation::stream_progress_told);
  for (auto& [id, each] : watches_)
    take_progress(each, at);
}

void stream_checks::take_end(const watch& of, const error& why) {
  if (why.code != errc::compacted)
    return require(why.code == errc::none ? of.is_canceled
                                          : why.code == errc::feature_level_too_low,
                   "a stream's watch ends for a reason", to_string(why));
  world_.situations().hit(situation::stream_watch_compacted);
  require(why.at <= store().events_from() && of.position && of.position->value + 1 < why.at.value,
          "a stream's watch misses only what was compacted", "said", why.at.value);
}

// -- what is left -------------------------------------------------------------------------------------------------

std::vector<std::int64_t> stream_checks::ids() const {
  std::vector<std::int64_t> out;
  out.reserve(watches_.size());
  for (const auto& [id, each] : watches_)
    out.push_back(id);
  return out;
}

bool stream_checks::is_complete() const {
  return requested_.empty() && !progress_owed_
         && std::all_of(watches_.begin(), watches_.end(), [this](const auto& each) {
              const auto& x = each.second;
              return !x.is_canceled
                     && (x.position >= store().current()
                         || (!x.what.reports_progress && x.events.were_all_told(store())));
            });
}

} // namespace quorate::sim
