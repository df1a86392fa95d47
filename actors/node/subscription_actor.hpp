// Passes every transition of the cluster to subscribers, once and in order, and refusals.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/lifetime/monitors.hpp"
#include "actors/framework/signals.hpp"
#include "actors/node/subscription_signals.hpp"
#include "runtime/membership/answers/event_feed.hpp"
#include "runtime/membership/answers/transition_order.hpp"

#include <caf/actor_addr.hpp>
#include <caf/actor_clock.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace quorate::actors {

/// Merges `transitions_applied` of all nodes by `transition_order`, and passes `refusals_reported`
/// on. There are two kinds of subscribers:
///
/// - functions (`subscribe`, `subscribe_refusals`) are called at once, with all that comes after
///   they subscribed. They must not block or throw.
/// - actors (`subscribe_events`) get events as fast as they acknowledge them, and the whole table
///   in place of those that they are too slow for (`event_feed`).
///
/// The table comes from a node that has reported lately, so it is at least as new as the events
/// before it. If that node doesn't answer, the next one is asked.
class subscription_actor final : public event_actor {
public:
  subscription_actor(caf::actor_config& config, caf::actor_clock::time_point start);

  const char* name() const override;

  /// Nodes that may be asked for a table: more than have a log at a time.
  static constexpr std::size_t reporters_max = 32;
  /// How long a node may take for the table, and the pause before the next request for one.
  static constexpr std::uint64_t table_wait_ms = 100;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  std::uint64_t now_ms() const;
  void deliver(std::vector<transition> ready);

  // -- actors
  void subscribe(const subscribe_events& x);
  void forget(caf::actor_id who);
  void deliver_events();
  void request_table();
  void remember_reporter();

  monitors monitors_;
  caf::actor_clock::time_point start_;
  membership::transition_order order_;
  std::vector<std::function<void(const transition&)>> callbacks_;
  membership::event_feed feed_;
  std::map<membership::subscriber_id, caf::actor> subscribers_;
  std::deque<caf::actor_addr> reporters_; ///< The newest last.
  bool requested_table_ = false;
  std::vector<std::function<bool(const refusal_record&, std::uint64_t)>> refusal_callbacks_;
  std::optional<std::uint64_t> alarm_ms_;
};

} // namespace quorate::actors
