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

/// Handles each message immediately on the sender's thread. The actor system doesn't wait for light
/// actors at shutdown.
#if CAF_MAJOR_VERSION < 1
class light_actor : public caf::monitorable_actor {
public:
  using caf::monitorable_actor::monitorable_actor;

  void enqueue(caf::mailbox_element_ptr envelope, caf::execution_unit*) final {
    receive(*envelope);
  }
  void on_destroy() override {
    cleanup(caf::exit_reason::unreachable, nullptr); // Notifies the monitors.
  }

protected:
  /// May be called concurrently from any thread.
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
    // Required by `caf::make_actor`.
  }

protected:
  /// May be called concurrently from any thread.
  virtual void receive(caf::mailbox_element& mail) = 0;

private:
  void force_close_mailbox() final {
    // A light actor has no mailbox.
  }
};
#endif

template <class Actor, class... Args>
caf::actor make_light_actor(caf::actor_system& host, Args&&... args) {
  caf::actor_config config;
  return caf::make_actor<Actor, caf::actor>(host.next_actor_id(), host.node(), &host, config,
                                            std::forward<Args>(args)...);
}

/// Returns whether CAF generated the error because the receiver terminated or dropped the request
/// without replying.
inline bool is_no_reply_error(const caf::error& x) {
#if CAF_MAJOR_VERSION < 1
  return x == caf::sec::request_receiver_down && x.context().size() == 0;
#else
  return (x == caf::sec::request_receiver_down || x == caf::sec::broken_promise)
         && x.context().empty();
#endif
}

/// The CAF type that schedules an actor when a message wakes the actor.
#if CAF_MAJOR_VERSION < 1
using execution_context = caf::execution_unit;
#else
using execution_context = caf::scheduler;
#endif

/// Enqueues a message on behalf of `from`, which may be null. If the calling actor passes its own
/// `context`, the receiver is scheduled on the caller's worker thread, which avoids waking another
/// thread.
inline void deliver(const caf::strong_actor_ptr& to, caf::strong_actor_ptr from, caf::message_id id,
                    caf::message content, execution_context* context = nullptr) {
#if CAF_MAJOR_VERSION < 1
  to->get()->enqueue(std::move(from), id, std::move(content), context);
#else
  to->get()->enqueue(caf::make_mailbox_element(std::move(from), id, std::move(content)), context);
#endif
}

/// The destination of a reply. With CAF 0.17, the reply may pass through forwarding stages first.
class reply_target {
public:
  explicit reply_target(caf::mailbox_element& envelope)
    : actor_(envelope.sender),
      request_id_(envelope.mid) {
#if CAF_MAJOR_VERSION < 1
    stages_ = std::move(envelope.stages);
#endif
  }

  /// Sends the reply. An error skips the forwarding stages.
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
