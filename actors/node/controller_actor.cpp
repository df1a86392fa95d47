#include "actors/node/controller_actor.hpp"

#include <caf/all.hpp>

#include <utility>

namespace quorate::actors {

controller_actor::controller_actor(caf::actor_config& config, caf::actor node,
                                   membership::controller_settings options)
  : event_actor(config),
    node_(std::move(node)),
    controller_(options) {
  // nop
}

const char* controller_actor::name() const {
  return "controller";
}

caf::behavior controller_actor::make_behavior() {
  return {
    [this](const controller_inputs& x) {
      controller_outputs reply;
      for (const auto& input : x.inputs)
        controller_.handle(input, reply.outputs);
      if (!reply.outputs.empty())
        send(node_, std::move(reply));
    },
    [this](dismissed) { quit(); },
  };
}

void controller_actor::on_exit() {
  node_ = nullptr;
}

} // namespace quorate::actors
