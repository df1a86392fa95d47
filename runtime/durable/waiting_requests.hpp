// The requests that wait for a change of their entities (ADR 51). They are apart from the
// activations, so an entity may be passivated while requests wait for it.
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
  /// request from the steady time `due_ms` on.
  void add(const address& entity, task request, std::uint64_t due_ms);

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
  };

  struct entity_requests {
    std::map<waiter_id, entry> by_age;
    std::set<std::pair<std::string, waiter_id>> by_idempotency_key;
  };

  task release(const address& entity, entry& removed);

  std::map<address, entity_requests> by_entity_;
  std::map<call_id, waiter_id> by_call_;
  timer_map timers_;
  std::size_t bytes_ = 0;
};

} // namespace quorate::durable
