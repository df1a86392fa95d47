// The base class of quorate's actors, which hides the differences between CAF versions.
#pragma once

#include "actors/framework/lifetime/exit_listeners.hpp"

#include <caf/config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/timespan.hpp>

#include <utility>

namespace quorate::actors {

/// Provides the same send, request and termination interface with CAF 0.17 and 1.x. `Base` is a CAF
/// actor class that has a behavior.
template <class Base>
class portable_actor : public Base, public exit_listeners {
public:
  using Base::Base;

#if CAF_MAJOR_VERSION < 1
  bool cleanup(caf::error&& reason, caf::execution_unit* host) override {
    const auto exit_reason = reason;
    const bool first = Base::cleanup(std::move(reason), host); // CAF has already called `on_exit`.
    notify_exit(exit_reason);
    return first;
  }
#else
  void on_cleanup(const caf::error& reason) override {
    Base::on_cleanup(reason); // Calls `on_exit`.
    notify_exit(reason);
  }

  template <class Handle, class Message>
  void send(const Handle& to, Message&& message) {
    this->mail(std::forward<Message>(message)).send(to);
  }

  template <class Handle, class Message>
  void delayed_send(const Handle& to, caf::timespan delay, Message&& message) {
    this->mail(std::forward<Message>(message)).delay(delay).send(to);
  }

  template <class Handle, class Message>
  auto request(const Handle& to, caf::timespan timeout, Message&& message) {
    return this->mail(std::forward<Message>(message)).request(to, timeout);
  }

  // CAF 1.x deprecates `set_default_handler`, but its replacement, a handler for `caf::message`,
  // would have to be repeated in every behavior.
  CAF_PUSH_DEPRECATED_WARNING
  template <class Handler>
  void set_default_handler(Handler handler) {
    Base::set_default_handler(std::move(handler));
  }
  CAF_POP_WARNINGS
#endif
};

/// The base class of most actors.
using event_actor = portable_actor<caf::event_based_actor>;

} // namespace quorate::actors
