#include "actors/process/host.hpp"

#include "quorate/caf.hpp"
#include "actors/framework/scheduling.hpp"

#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/default_multiplexer.hpp>

namespace quorate {

void prepare(caf::actor_system_config& config) {
  config.load<caf::io::middleman>();
}

namespace api {

result<void> can_host(caf::actor_system& host) {
  if (!host.has_middleman())
    return make_error(errc::invalid_argument, "the actor system has no I/O module: call "
                                              "quorate::prepare on its configuration.");
  // Connections are made for this multiplexer, and by its own thread (docs/internals/adr/0017).
  using caf::io::network::default_multiplexer;
  if (dynamic_cast<default_multiplexer*>(&host.middleman().backend()) == nullptr
      || actors::has_manual_multiplexer(host))
    return make_error(
      errc::invalid_argument,
      "the actor system's I/O module must be CAF's default, and run in its own thread.");
  if (actors::has_manual_scheduler(host))
    return make_error(errc::invalid_argument,
                      "the actor system is scheduled manually, so its nodes would never start.");
  return {};
}

} // namespace api
} // namespace quorate
