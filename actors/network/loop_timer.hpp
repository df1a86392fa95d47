// A timer in CAF's multiplexer.
#pragma once

#include "actors/network/read_handler.hpp"

#include <caf/actor_system.hpp>

#include <chrono>

namespace quorate::network {

/// The owner of a `loop_timer`. The same rules as for `stream_owner`.
class timer_owner {
public:
  virtual void rang() = 0;

protected:
  ~timer_owner() = default;
};

/// Replaces CAF's clock, whose own thread wakes up for each delayed message, again to send it, and
/// then wakes the multiplexer.
///
/// Thread safety: none; the multiplexer's thread only.
class loop_timer final : public read_handler<timer_owner> {
public:
  /// The system has to have the I/O module. Null: the process may open no more files.
  static loop_timer* make(caf::actor_system& system, timer_owner& owner);

  /// Calls the owner once, after that time. Replaces the last request.
  void ring_in(std::chrono::milliseconds delay);

  void handle_event(operation op) override;

private:
  loop_timer(caf::io::network::default_multiplexer& loop, int file, timer_owner& owner);
  ~loop_timer() override = default;
};

} // namespace quorate::network
