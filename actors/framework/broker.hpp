// An actor in the thread of CAF's multiplexer.
#pragma once

#include "actors/framework/actor.hpp"

#include <caf/io/broker.hpp>
#include <caf/io/network/default_multiplexer.hpp>

#include <utility>

namespace quorate::actors {

#if CAF_MAJOR_VERSION < 1

/// CAF's broker, but for its end. CAF 0.17 doesn't close the mailbox of a broker that has ended:
/// what was said to it stays there, and keeps its sender, which may be the broker itself, so that
/// neither is ever freed. Here it ends as any other actor does, and requests to it are answered.
class closing_broker : public caf::io::broker {
public:
  using caf::io::broker::broker;

  bool cleanup(caf::error&& reason, caf::execution_unit* host) override {
    close_all();
    return caf::scheduled_actor::cleanup(std::move(reason), host); // Not CAF's broker's.
  }
};

#else

using closing_broker = caf::io::broker;

#endif

class broker : public portable_actor<closing_broker> {
public:
  explicit broker(caf::actor_config& config) : portable_actor<closing_broker>(config) {
    // CAF answers what a handler can't take by an error, at which a broker would end without a
    // word.
    CAF_PUSH_DEPRECATED_WARNING
    set_error_handler([](caf::error&) {});
    CAF_POP_WARNINGS
  }

protected:
  /// For sockets that are handlers of their own.
  caf::io::network::default_multiplexer& loop() {
    return static_cast<caf::io::network::default_multiplexer&>(backend());
  }
};

} // namespace quorate::actors
