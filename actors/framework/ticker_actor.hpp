// One timer for all nodes of the process.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"

#include <caf/actor_addr.hpp>
#include <caf/actor_clock.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <unordered_map>
#include <utility>

namespace quorate::actors {

struct ticker_options {
  std::chrono::milliseconds tick{10}; ///< The time between two beats.
};

/// Answers `request_ticks` by `tick`, and `request_alarm` by `alarm`, at the first beat after the
/// time that was asked for. A beat costs O(nodes with a log), and O(log nodes) for each other node
/// that is due.
///
/// Derived: `loop_ticker_actor`, in a process with connections.
class ticker_actor : public event_actor {
public:
  ticker_actor(caf::actor_config& config, ticker_options options,
               caf::actor_clock::time_point start);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

  /// Sets the timer for the next beat, if somebody waits for one. Called after each request.
  virtual void wait();
  /// Called when the timer fires.
  virtual void ring();
  /// Answers `request_flush`. The default uses CAF's clock, which does not guarantee a poll.
  virtual void schedule_flush(const caf::actor& receiver);
  void beat();
  /// When the next beat is needed; none: nobody waits.
  std::optional<std::uint64_t> next_ms() const;
  std::uint64_t now_ms() const;
  std::uint64_t tick_ms() const {
    return static_cast<std::uint64_t>(options_.tick.count());
  }

private:
  struct sleeper {
    caf::actor node;
    std::uint64_t at_ms = 0;
  };

  void forget(caf::actor_id node);

  ticker_options options_;
  caf::actor_clock::time_point start_;
  std::unordered_map<caf::actor_id, caf::actor> awake_; ///< Nodes that get every tick.
  std::unordered_map<caf::actor_id, sleeper> sleepers_;
  std::set<std::pair<std::uint64_t, caf::actor_id>> due_; ///< The sleepers by their time.
  std::multimap<std::uint64_t, caf::actor_addr> alarms_;  ///< By their time.
  bool waiting_ = false;
};

} // namespace quorate::actors
