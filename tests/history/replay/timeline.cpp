#include "tests/history/replay/timeline.hpp"

#include "tests/history/replay/revision_writers.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::history {

void timeline::record_change(const std::string& key, std::uint64_t revision,
                             const std::string& value) {
  versions_by_key_[key].push_back({revision, value});
}

void timeline::add_observation(observation_kind type, const request& x, std::uint64_t revision) {
  observations_.push_back({type, revision, x.call_time, x.return_time, x.line_number, &x});
}

void timeline::record_write(const request& x, std::uint64_t revision) {
  add_observation(observation_kind::write, x, revision);
}

void timeline::record_read(const request& x, std::uint64_t revision) {
  add_observation(observation_kind::store_read, x, revision);
}

void timeline::record_key_read(const request& x) {
  add_observation(observation_kind::single_key_read, x, x.revision);
}

/// Records a watch. Its creation counts as a read of the revision just before its start revision.
/// Each event proves that its revision was committed when the event arrived.
void timeline::record_watch(const watch& x) {
  observations_.push_back({observation_kind::store_read, x.start_revision - 1, x.call_time,
                           x.return_time, x.line_number, nullptr});
  for (const auto& each : x.notifications)
    if (!each.events.empty())
      observations_.push_back({observation_kind::watch_event, each.revision, each.received_at,
                               each.received_at, each.line_number, nullptr});
}

std::string timeline::label_of(const observation& x) {
  return x.source != nullptr ? describe_request(*x.source)
                             : "line " + std::to_string(x.line_number) + " (a watch)";
}

void timeline::throw_order_violation(const observation& observed, std::uint64_t at,
                                     const observation& before, std::uint64_t reached) {
  throw_refutation(label_of(observed) + " took place at revision " + std::to_string(at)
                     + ", though the store had come to " + std::to_string(reached)
                     + " before it began: " + label_of(before),
                   {observed.line_number, before.line_number});
}

/// Returns the lowest revision from `reached` on at which the key had the observed state.
std::uint64_t timeline::lowest_matching_revision(const observation& observed,
                                                 std::uint64_t reached) const {
  const auto& req = *observed.source;
  static const std::vector<key_version> none;
  const auto found = versions_by_key_.find(req.key);
  const auto& states = found != versions_by_key_.end() ? found->second : none;
  const auto after = [&](std::uint64_t revision) {
    return std::upper_bound(
      states.begin(), states.end(), revision,
      [](std::uint64_t r, const key_version& s) { return r < s.since_revision; });
  };
  if (req.revision == 0) {
    auto next = after(reached);
    if (next == states.begin() || std::prev(next)->value.empty())
      return reached;
    while (next != states.end() && !next->value.empty())
      ++next;
    if (next == states.end())
      throw_refutation(label_of(observed) + " found no value where there was one",
                       {observed.line_number});
    return next->since_revision;
  }
  auto next = after(req.revision);
  const bool is_there = next != states.begin() && std::prev(next)->since_revision == req.revision
                        && !std::prev(next)->value.empty();
  if (!is_there || (req.kind == request_kind::get && std::prev(next)->value != req.value))
    throw_refutation(label_of(observed) + " saw what its key never was", {observed.line_number});
  if (next != states.end() && next->since_revision <= reached)
    throw_refutation(label_of(observed)
                       + " saw a stale value: the key was written again at revision "
                       + std::to_string(next->since_revision),
                     {observed.line_number});
  return std::max(reached, req.revision);
}

void timeline::check() const {
  struct call_or_return_event {
    std::int64_t time;
    bool is_return;
    std::uint32_t index;
  };
  std::vector<call_or_return_event> moments;
  for (std::uint32_t i = 0; i < observations_.size(); ++i) {
    if (observations_[i].type != observation_kind::watch_event)
      moments.push_back({observations_[i].call_time, false, i});
    if (observations_[i].return_time != never)
      moments.push_back({observations_[i].return_time, true, i});
  }
  std::sort(moments.begin(), moments.end(),
            [](const call_or_return_event& a, const call_or_return_event& b) {
              return std::tie(a.time, a.is_return, a.index)
                     < std::tie(b.time, b.is_return, b.index);
            });
  std::vector<std::uint64_t> places(observations_.size());
  std::uint64_t reached = empty_store_revision;
  const observation* latest = nullptr;
  for (const auto& now : moments) {
    const auto& observed = observations_[now.index];
    auto& position = places[now.index];
    if (now.is_return) {
      position = observed.type == observation_kind::watch_event ? observed.revision : position;
      if (position > reached) {
        reached = position;
        latest = &observed;
      }
      continue;
    }
    position = observed.type == observation_kind::single_key_read
                 ? lowest_matching_revision(observed, reached)
                 : observed.revision;
    if (latest != nullptr
        && (position < reached
            || (position == reached && observed.type == observation_kind::write)))
      throw_order_violation(observed, position, *latest, reached);
  }
}

} // namespace quorate::history
