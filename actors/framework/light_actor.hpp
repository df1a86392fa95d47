// Actors without a mailbox, for each version of CAF.
#pragma once

#include <caf/abstract_actor.hpp>
#include <caf/actor.hpp>
#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/config.hpp>
#include <caf/exit_reason.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/make_actor.hpp>
#include <caf/message.hpp>
#include <caf/sec.hpp>
#if CAF_MAJOR_VERSION < 1
#include <caf/monitorable_actor.hpp>
#endif

#include <utility>

namespace quorate::actors {

/// Handles what it gets at once, on the thread of whoever sends. No actor system waits for it.
#if CAF_MAJOR_VERSION < 1
class light_actor : public caf::monitorable_actor {
public:
  using caf::monitorable_actor::monitorable_actor;

  void enqueue(caf::mailbox_element_ptr envelope, caf::execution_unit*) final {
    receive(*envelope);
  }
  void on_destroy() override {
    cleanup(caf::exit_reason::unreachable, nullptr); // Tells who monitors it.
  }

protected:
  /// From any thread, and from several at once.
  virtual void receive(caf::mailbox_element& envelope) = 0;
};
#else
class light_actor : public caf::abstract_actor {
public:
  explicit light_actor(caf::actor_config& config) : caf::abstract_actor(config) {
    // nop
  }

  bool enqueue(caf::mailbox_element_ptr mail, caf::scheduler*) final {
    receive(*mail);
    return true;
  }
  void setup_metrics() {
    // CAF calls it where it makes actors.
  }

protected:
  /// From any thread, and from several at once.
  virtual void receive(caf::mailbox_element& mail) = 0;

private:
  void force_close_mailbox() final {
    // There is none.
  }
};
#endif

template <class Actor, class... Args>
caf::actor make_light_actor(caf::actor_system& host, Args&&... args) {
  caf::actor_config config;
  return caf::make_actor<Actor, caf::actor>(host.next_actor_id(), host.node(), &host, config,
                                            std::forward<Args>(args)...);
}

/// What CAF says in the name of an actor that has ended, or dropped a question, without an answer.
inline bool is_missing_reply(const caf::error& x) {
#if CAF_MAJOR_VERSION < 1
  return x == caf::sec::request_receiver_down && x.context().size() == 0;
#else
  return (x == caf::sec::request_receiver_down || x == caf::sec::broken_promise)
         && x.context().empty();
#endif
}

/// Where an actor is scheduled when a message wakes it.
#if CAF_MAJOR_VERSION < 1
using execution_context = caf::execution_unit;
#else
using execution_context = caf::scheduler;
#endif

/// Puts a message into an actor's mailbox in the name of `from`, which may be nobody. An actor that
/// passes its own `context` schedules the receiver on its own worker, which needs no wake-up.
inline void deliver(const caf::strong_actor_ptr& to, caf::strong_actor_ptr from, caf::message_id id,
                    caf::message content, execution_context* context = nullptr) {
#if CAF_MAJOR_VERSION < 1
  to->get()->enqueue(std::move(from), id, std::move(content), context);
#else
  to->get()->enqueue(caf::make_mailbox_element(std::move(from), id, std::move(content)), context);
#endif
}

/// Who wants an answer. With CAF 0.17 it may go on to other actors first.
class reply_target {
public:
  explicit reply_target(caf::mailbox_element& envelope)
    : actor_(envelope.sender),
      request_id_(envelope.mid) {
#if CAF_MAJOR_VERSION < 1
    stages_ = std::move(envelope.stages);
#endif
  }

  /// `is_error`: then it goes no further.
  void reply(caf::message content, [[maybe_unused]] bool is_error) const {
    if (actor_ == nullptr)
      return;
#if CAF_MAJOR_VERSION < 1
    if (!stages_.empty() && !is_error) {
      auto rest = stages_;
      const auto next = std::move(rest.back());
      rest.pop_back();
      next->enqueue(
        caf::make_mailbox_element(actor_, request_id_, std::move(rest), std::move(content)),
        nullptr);
      return;
    }
#endif
    deliver(actor_, nullptr, request_id_.response_id(), std::move(content));
  }

private:
  caf::strong_actor_ptr actor_;
  caf::message_id request_id_;
#if CAF_MAJOR_VERSION < 1
  caf::mailbox_element::forwarding_stack stages_;
#endif
};

} // namespace quorate::actors
