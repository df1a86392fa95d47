// Requests to entities in another process.
#pragma once

#include "quorate/client.hpp"

#include <nlohmann/json.hpp>

#include <cstddef>
#include <memory>

namespace quorate::bench {

/// Thread safety: not thread-safe. Errors: throws `std::runtime_error`.
class entity_load {
public:
  /// If `hosts_entities` is set, this process hosts all entities, which echo each message.
  /// Otherwise it only sends requests.
  entity_load(const client& store, bool hosts_entities);
  ~entity_load();

  /// Keeps one request in flight for each of `keys` entities. Returns the requests per second.
  double measure_throughput(std::size_t keys, std::size_t bytes, double seconds);
  /// Sends one entity ten times as many requests as it can handle. Measures another entity's
  /// latency before and during the overload, and how long the overloaded entity needs to recover.
  nlohmann::ordered_json measure_overload(double seconds);

private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace quorate::bench
