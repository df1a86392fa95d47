// The cluster of the tests that host durable entities in their own process.
#pragma once

#include <quorate/local_cluster.hpp>

#include <chrono>
#include <cstdint>

namespace quorate {

/// Zero selects the default memory limit.
inline local_cluster start_single_node(std::uint64_t memory_limit_bytes = 0) {
  local_cluster_options settings;
  settings.nodes = 1;
  settings.tick = std::chrono::milliseconds{10};
  settings.deadline = std::chrono::seconds{30};
  settings.memory_limit_bytes = memory_limit_bytes;
  return local_cluster::start(settings).value();
}

template <class T>
errc code_of(const result<T>& outcome) {
  return outcome ? errc::none : outcome.error().code;
}

} // namespace quorate
