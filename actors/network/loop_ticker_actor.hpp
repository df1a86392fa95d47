// The ticker of a process with connections.
#pragma once

#include "actors/framework/ticker_actor.hpp"
#include "actors/network/loop_timer.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace quorate::network {

/// Runs in the thread of the multiplexer, like those that it wakes, and uses a timer of that: so a
/// beat wakes an idle process only once. There are no beats while nobody waits for one.
class loop_ticker_actor : public actors::ticker_actor, private timer_owner {
public:
  using ticker_actor::ticker_actor;

protected:
  void wait() override;
  void ring() override;
  void schedule_flush(const caf::actor& receiver) override;
  void on_exit() override;

private:
  /// The actors that wait for a `flush`. The timer expires immediately, but only a poll reports
  /// that.
  struct pending_flushes final : timer_owner {
    void rang() override;

    loop_timer* timer = nullptr;
    std::vector<caf::actor> receivers;
  };

  void rang() override;

  loop_timer* timer_ = nullptr;
  std::optional<std::uint64_t> armed_ms_;
  std::uint64_t beat_ms_ = 0; ///< When the last beat was due.
  pending_flushes flushes_;
};

} // namespace quorate::network
