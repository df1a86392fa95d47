#include "runtime/durable/waiting_requests.hpp"

#include "runtime/base/debug_check.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

/// The shard call holds a second copy of each text.
std::size_t waiting_size(const address& entity, const task& request) {
  constexpr std::size_t call_bytes = 1'024;
  return sizeof(task) + call_bytes
         + 2
             * (entity.second.size() + request.idempotency_key.size()
                + request.content.message.size() + request.traceparent.size()
                + (request.caller ? request.caller->size() : 0));
}

} // namespace

void waiting_requests::add(const address& entity, task request, std::uint64_t end_ms,
                           std::uint64_t rerun_ms, const std::string& line) {
  bytes_ += waiting_size(entity, request);
  auto& [location, requests] = *by_entity_.try_emplace(entity).first;
  const auto waiter = request.wait.id;
  QUORATE_DEBUG_CHECK(waiter && requests.by_age.count(waiter) == 0, "key", entity.second);
  by_call_.emplace(request.call, waiter);
  if (!request.idempotency_key.empty())
    requests.by_idempotency_key.emplace(request.idempotency_key, waiter);
  if (line.empty()) {
    if (!request.wait.awaits_reply)
      requests.outside_lines.insert(waiter);
  } else if (auto& [members, current] = requests.lines[line];
             members.empty() || waiter < *members.begin()) {
    members.insert(current = waiter);
  } else {
    members.insert(waiter);
    rerun_ms = never;
  }
  const auto timer = timers_.emplace(std::min(end_ms, rerun_ms), std::pair{&location, waiter});
  requests.by_age.emplace(waiter, entry{std::move(request), timer, line});
}

std::list<task> waiting_requests::take_for_change(const address& entity) {
  const auto requests = by_entity_.find(entity);
  if (requests == by_entity_.end())
    return {};
  if (requests->second.outside_lines.size() == requests->second.by_age.size())
    return take_all(entity);
  for (auto& [name, line] : requests->second.lines)
    line.current = {};
  std::list<task> out;
  for (const auto& waiter : std::exchange(requests->second.outside_lines, {}))
    out.push_back(take(entity, waiter).value());
  return out;
}

const waiter_id* waiting_requests::first_stale(const address& entity) const {
  const waiter_id* out = nullptr;
  if (const auto requests = by_entity_.find(entity); requests != by_entity_.end())
    for (const auto& [name, line] : requests->second.lines)
      if (const auto& first = *line.members.begin();
          first != line.current && (out == nullptr || first < *out))
        out = &first;
  return out;
}

task waiting_requests::release(const address& entity, entry& removed) {
  bytes_ -= waiting_size(entity, removed.request);
  timers_.erase(removed.timer);
  by_call_.erase(removed.request.call);
  return std::move(removed.request);
}

std::list<task> waiting_requests::take_all(const address& entity) {
  std::list<task> out;
  if (auto requests = by_entity_.extract(entity))
    for (auto& [waiter, each] : requests.mapped().by_age)
      out.push_back(release(entity, each));
  return out;
}

std::optional<task> waiting_requests::take(const address& entity, const waiter_id& waiter) {
  const auto requests = by_entity_.find(entity);
  if (requests == by_entity_.end())
    return std::nullopt;
  auto found = requests->second.by_age.extract(waiter);
  if (!found)
    return std::nullopt;
  auto out = release(entity, found.mapped());
  requests->second.by_idempotency_key.erase({out.idempotency_key, waiter});
  requests->second.outside_lines.erase(waiter);
  if (auto& lines = requests->second.lines; !found.mapped().line.empty()) {
    const auto line = lines.find(found.mapped().line);
    line->second.members.erase(waiter);
    if (line->second.current == waiter)
      line->second.current = {};
    if (line->second.members.empty())
      lines.erase(line);
  }
  if (requests->second.by_age.empty())
    by_entity_.erase(requests);
  return out;
}

std::optional<task> waiting_requests::take(const address& entity, call_id call) {
  const auto found = by_call_.find(call);
  return found != by_call_.end() ? take(entity, waiter_id{found->second}) : std::nullopt;
}

std::list<task> waiting_requests::take_attempts(const address& entity,
                                                const std::string& idempotency_key) {
  std::vector<waiter_id> attempts;
  if (const auto requests = by_entity_.find(entity); requests != by_entity_.end()) {
    const auto& keys = requests->second.by_idempotency_key;
    for (auto next = keys.lower_bound({idempotency_key, {}});
         next != keys.end() && next->first == idempotency_key; ++next)
      attempts.push_back(next->second);
  }
  std::list<task> out;
  for (const auto& waiter : attempts)
    out.push_back(take(entity, waiter).value());
  return out;
}

std::optional<std::pair<address, task>> waiting_requests::take_due(std::uint64_t now_ms) {
  if (due_ms() > now_ms)
    return std::nullopt;
  const auto [location, waiter] = timers_.begin()->second;
  auto entity = *location;
  auto request = take(entity, waiter);
  return std::pair{std::move(entity), std::move(*request)};
}

std::vector<address> waiting_requests::entities(std::optional<std::uint32_t> shard) const {
  std::vector<address> out;
  for (auto next = by_entity_.lower_bound({shard.value_or(0), {}});
       next != by_entity_.end() && (!shard || next->first.first == *shard); ++next)
    out.push_back(next->first);
  return out;
}

std::size_t waiting_requests::count(const address& entity) const {
  const auto requests = by_entity_.find(entity);
  return requests != by_entity_.end() ? requests->second.by_age.size() : 0;
}

} // namespace quorate::durable
