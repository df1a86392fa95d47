#include "tests/history/replay/timeline.hpp"

#include "tests/history/replay/writers.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::history {

void timeline::record_change(const std::string& key, std::uint64_t revision,
                             const std::string& value) {
  keys_[key].push_back({revision, value});
}

void timeline::add(kind type, const request& x, std::uint64_t revision) {
  observations_.push_back({type, revision, x.call, x.ret, x.line, &x});
}

void timeline::record_write(const request& x, std::uint64_t revision) {
  add(kind::writes, x, revision);
}

void timeline::record_read(const request& x, std::uint64_t revision) {
  add(kind::reads, x, revision);
}

void timeline::record_key_read(const request& x) {
  add(kind::reads_key, x, x.revision);
}

/// A watch's creation counts as a read of the revision before its first. Each event proves that its
/// revision was visible by then.
void timeline::record_watch(const watch& x) {
  observations_.push_back({kind::reads, x.first - 1, x.call, x.ret, x.line, nullptr});
  for (const auto& each : x.notifications)
    if (!each.events.empty())
      observations_.push_back(
        {kind::watch_event, each.revision, each.received_at, each.received_at, each.line, nullptr});
}

std::string timeline::label_of(const observation& x) {
  return x.source != nullptr ? describe_request(*x.source)
                             : "line " + std::to_string(x.line) + " (a watch)";
}

void timeline::refute_order(const observation& observed, std::uint64_t at,
                            const observation& before, std::uint64_t reached) {
  refute(label_of(observed) + " took place at revision " + std::to_string(at)
           + ", though the store had come to " + std::to_string(reached)
           + " before it began: " + label_of(before),
         {observed.line, before.line});
}

/// Returns the lowest revision from `reached` on at which the key had the observed state.
std::uint64_t timeline::lowest_matching_revision(const observation& observed,
                                                 std::uint64_t reached) const {
  const auto& req = *observed.source;
  static const std::vector<state> none;
  const auto found = keys_.find(req.key);
  const auto& states = found != keys_.end() ? found->second : none;
  const auto after = [&](std::uint64_t revision) {
    return std::upper_bound(states.begin(), states.end(), revision,
                            [](std::uint64_t r, const state& s) { return r < s.from; });
  };
  if (req.revision == 0) {
    auto next = after(reached);
    if (next == states.begin() || std::prev(next)->value.empty())
      return reached;
    while (next != states.end() && !next->value.empty())
      ++next;
    if (next == states.end())
      refute(label_of(observed) + " found no value where there was one", {observed.line});
    return next->from;
  }
  auto next = after(req.revision);
  const bool is_there = next != states.begin() && std::prev(next)->from == req.revision
                        && !std::prev(next)->value.empty();
  if (!is_there || (req.kind == request_kind::get && std::prev(next)->value != req.value))
    refute(label_of(observed) + " saw what its key never was", {observed.line});
  if (next != states.end() && next->from <= reached)
    refute(label_of(observed) + " saw a stale value: the key was written again at revision "
             + std::to_string(next->from),
           {observed.line});
  return std::max(reached, req.revision);
}

void timeline::check() const {
  struct moment {
    std::int64_t time;
    bool is_return;
    std::uint32_t index;
  };
  std::vector<moment> moments;
  for (std::uint32_t i = 0; i < observations_.size(); ++i) {
    if (observations_[i].type != kind::watch_event)
      moments.push_back({observations_[i].call, false, i});
    if (observations_[i].ret != never)
      moments.push_back({observations_[i].ret, true, i});
  }
  std::sort(moments.begin(), moments.end(), [](const moment& a, const moment& b) {
    return std::tie(a.time, a.is_return, a.index) < std::tie(b.time, b.is_return, b.index);
  });
  std::vector<std::uint64_t> places(observations_.size());
  std::uint64_t reached = empty_store_revision;
  const observation* latest = nullptr;
  for (const auto& now : moments) {
    const auto& observed = observations_[now.index];
    auto& position = places[now.index];
    if (now.is_return) {
      position = observed.type == kind::watch_event ? observed.revision : position;
      if (position > reached) {
        reached = position;
        latest = &observed;
      }
      continue;
    }
    position = observed.type == kind::reads_key ? lowest_matching_revision(observed, reached)
                                                : observed.revision;
    if (latest != nullptr
        && (position < reached || (position == reached && observed.type == kind::writes)))
      refute_order(observed, position, *latest, reached);
  }
}

} // namespace quorate::history
