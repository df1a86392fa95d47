// Waits until nodes have joined their cluster.
#pragma once

#include "quorate/result.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::actors {

struct join_wait {
  std::vector<std::pair<std::string, caf::actor>> nodes; ///< By name; at least one.
  std::chrono::milliseconds at_most{};                   ///< From now on.
  /// Called once, on a thread of the actor system: with the first error, or with success.
  std::function<void(result<void>)> done;
};

/// Sends each node a `joined_request`, which a node answers once it has joined, or when it can't.
/// Ends with the last answer, the first error or the deadline.
class join_wait_actor final : public event_actor {
public:
  join_wait_actor(caf::actor_config& config, join_wait what);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void wait();
  void request_from(const std::string& name, const caf::actor& node);
  void finish(const result<void>& how);

  join_wait what_;
  std::size_t missing_;
};

} // namespace quorate::actors
