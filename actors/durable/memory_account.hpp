// Connects a set's engine to the memory budget that all sets of the process share, even those of
// different clusters (ADR 55).
#pragma once

#include "runtime/durable/engine.hpp"

#include <cstdint>

namespace quorate::api {

/// Does nothing in a simulation, or if the process's memory is unknown.
///
/// Thread safety: an account isn't thread-safe, but different accounts may be used concurrently.
class memory_account {
public:
  memory_account();
  ~memory_account();
  memory_account(const memory_account&) = delete;
  memory_account& operator=(const memory_account&) = delete;

  /// Reports the engine's memory, and sets its share. Cheap enough to call for each event.
  void update(durable::engine& engine);
  /// Returns the steady time of the next `update` for an engine that gets no events.
  std::uint64_t due_ms(const durable::engine& engine) const noexcept;

private:
  const bool is_enabled_;
  std::uint64_t next_update_ms_ = 0;
  bool has_reported_entities_ = false;
};

} // namespace quorate::api
