// One process of the benchmark: a node, and the same entity in three implementations.
#pragma once

#include <quorate/actor_system.hpp>
#include <quorate/entities.hpp>
#include <quorate/quorate.hpp>

#include <memory>
#include <stdexcept>
#include <string>

namespace quorate::bench {

template <class T>
T value_or_throw(result<T> outcome) {
  if (!outcome)
    throw std::runtime_error{to_string(outcome.error())};
  return std::move(*outcome);
}

inline constexpr std::size_t state_bytes = 200;

/// Changes an entity's state.
struct increment {
  using reply = std::uint64_t;
  bool sleeps = false; ///< Also sets a reminder for tomorrow, and passivates the entity.
  QUORATE_SCHEMA("increment", 1, sleeps)
};

struct entity_service {
  explicit entity_service(const node_options& options);

  node local_node;
  client store;
  std::shared_ptr<caf::actor_system> system;
  entities in_memory;
  entities blocking; ///< Each request waits for its own fenced transaction.
  durable_entities persistent;
};

} // namespace quorate::bench
