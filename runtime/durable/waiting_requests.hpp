// The requests that wait for a change of their entities (ADR 51). They are apart from the
// activations, so an entity may be passivated while requests wait for it.
//
// The oldest request of a *line* is *stale* unless it has been parked as the oldest, and after the
// entity's last change.
//
// Thread safety: not thread-safe. Complexity: O(log requests) per request.
#pragma once

#include "runtime/durable/activation.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

class waiting_requests {
public:
  /// The entity must have no waiting request with the same `wait_state::id`. `take_due` returns the
  /// request from the steady time `end_ms` on, or from `rerun_ms` on unless it is behind another
  /// request of its `line`. An empty name is no line.
  void add(const address& entity, task request, std::uint64_t end_ms, std::uint64_t rerun_ms,
           const std::string& line);

  /// Follows a change of the entity. Removes the requests that are in no line and await no
  /// deferred reply, and returns them, the oldest first.
  std::list<task> take_for_change(const address& entity);
  /// Returns the oldest of the entity's stale requests, or null. O(lines).
  const waiter_id* first_stale(const address& entity) const;
  /// Removes the entity's requests, and returns them, the oldest first.
  std::list<task> take_all(const address& entity);
  std::optional<task> take(const address& entity, const waiter_id& waiter);
  std::optional<task> take(const address& entity, call_id call);
  /// Removes the entity's requests with that idempotency key.
  std::list<task> take_attempts(const address& entity, const std::string& idempotency_key);
  std::optional<std::pair<address, task>> take_due(std::uint64_t now_ms);

  /// Returns the entities with waiting requests: those of one shard, or all.
  std::vector<address> entities(std::optional<std::uint32_t> shard = std::nullopt) const;
  std::uint64_t due_ms() const noexcept {
    return timers_.empty() ? never : timers_.begin()->first;
  }
  std::size_t count(const address& entity) const;
  std::size_t size() const noexcept {
    return timers_.size();
  }
  /// Estimates the memory, including that of the requests' shard calls.
  std::size_t bytes() const noexcept {
    return bytes_;
  }

private:
  /// The address points to a key of `by_entity_`.
  using timer_map = std::multimap<std::uint64_t, std::pair<const address*, waiter_id>>;
  struct entry {
    task request;
    timer_map::iterator timer;
    std::string line;
  };
  struct request_line {
    std::set<waiter_id> members; ///< Never empty.
    waiter_id current{};         ///< The oldest member, unless that is stale.
  };

  struct entity_requests {
    std::map<waiter_id, entry> by_age;
    std::set<std::pair<std::string, waiter_id>> by_idempotency_key;
    std::set<waiter_id> outside_lines;
    std::map<std::string, request_line> lines;
  };

  task release(const address& entity, entry& removed);

  std::map<address, entity_requests> by_entity_;
  std::map<call_id, waiter_id> by_call_;
  timer_map timers_;
  std::size_t bytes_ = 0;
};

} // namespace quorate::durable
