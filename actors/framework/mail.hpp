// Sends messages from outside an actor or on behalf of another actor, with any CAF version.
#pragma once

#include <caf/actor.hpp>
#include <caf/actor_cast.hpp>
#include <caf/config.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>

#if CAF_MAJOR_VERSION >= 1
#include <caf/anon_mail.hpp>
#include <caf/mailbox_element.hpp>
#endif

#include <utility>

namespace quorate::actors {

/// Sends a message without a sender. Drops the message if `to` is null.
template <class Message>
void anon_send(const caf::actor& to, Message&& message) {
#if CAF_MAJOR_VERSION < 1
  caf::anon_send(to, std::forward<Message>(message));
#else
  caf::anon_mail(std::forward<Message>(message)).send(to);
#endif
}

/// Sends on behalf of `from`, which receives the reply.
template <class From, class Message>
void send_as(const From& from, const caf::actor& to, Message&& message) {
#if CAF_MAJOR_VERSION < 1
  caf::send_as(from, to, std::forward<Message>(message));
#else
  if (to)
    to->enqueue(caf::make_mailbox_element(caf::actor_cast<caf::strong_actor_ptr>(from),
                                          caf::make_message_id(), std::forward<Message>(message)),
                nullptr);
#endif
}

/// Sends a request from `sender`, which is a `caf::scoped_actor` or a pointer to the calling actor.
/// `timeout` may be `caf::infinite`.
template <class Actor, class Duration, class Message>
auto request(const Actor& sender, const caf::actor& to, Duration timeout, Message&& message) {
#if CAF_MAJOR_VERSION < 1
  return sender->request(to, timeout, std::forward<Message>(message));
#else
  return sender->mail(std::forward<Message>(message)).request(to, timeout);
#endif
}

} // namespace quorate::actors
