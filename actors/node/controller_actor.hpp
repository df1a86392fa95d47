// Runs the `membership::controller` of a node. Each node that has a log has one.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"
#include "runtime/membership/controller.hpp"

namespace quorate::actors {

/// Answers `controller_inputs` by `controller_outputs`, both in batches and in order, for its node
/// only. Ends with its node, or when it is `dismissed`, after all messages before that.
class controller_actor final : public event_actor {
public:
  controller_actor(caf::actor_config& config, caf::actor node,
                   membership::controller_settings options);

  const char* name() const override;

  const membership::controller& pure() const noexcept {
    return controller_;
  }

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  caf::actor node_;
  membership::controller controller_;
};

} // namespace quorate::actors
