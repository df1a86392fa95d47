// Non-blocking requests from CAF actors, whose continuations run inside the actor. Link
// `quorate::caf`.
//
//   auto reply = self->make_response_promise();
//   store.run(write, quorate::await_in(self, [=](quorate::result<quorate::txn_result> done) mutable
//   {
//     reply.deliver(done && done->succeeded);
//   }));
//
// The adapters fit every operation that takes a one-shot callback. The result isn't a CAF message,
// so it needs no type id.
#pragma once

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/config.hpp>
#include <caf/event_based_actor.hpp>
#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace quorate {

namespace detail {

/// A helper actor, `responder`, that accepts one request. It replies when `respond` is called, or
/// when the last copy of `respond` is destroyed.
struct deferred_response {
  caf::actor responder;
  std::function<void()> respond;
};
QUORATE_EXPORT deferred_response defer_response(caf::actor_system& host);

template <bool Awaits, class Self, class Argument>
auto continue_in(Self* self, std::function<void(Argument)> next) {
  using result_type = std::decay_t<Argument>;
  const auto slot = std::make_shared<result_type>(make_error(errc::shutting_down));
  auto deferred = defer_response(self->system());
  auto resume = [slot, next = std::move(next)](bool) { next(std::move(*slot)); };
#if CAF_MAJOR_VERSION < 1
  auto pending = self->request(deferred.responder, caf::infinite, true);
#else
  auto pending = self->mail(true).request(deferred.responder, caf::infinite);
#endif
  if constexpr (Awaits)
    std::move(pending).await(std::move(resume));
  else
    std::move(pending).then(std::move(resume));
  return std::function<void(result_type)>{
    [slot, respond = std::move(deferred.respond)](result_type outcome) {
      *slot = std::move(outcome);
      respond();
    }};
}

} // namespace detail

/// Returns a callback that runs `next` inside the actor `self`, unless the actor has terminated.
/// The actor handles no other message until then, so nothing comes between a read and the write
/// that depends on it. `next` takes a `result<T>`, and gets `shutting_down` if the callback is
/// destroyed without being called. Call this function inside `self`.
template <class Self, class Next>
auto await_in(Self* self, Next next) {
  return detail::continue_in<true>(self, std::function{std::move(next)});
}

/// Like `await_in`, but the actor handles other messages while it waits.
template <class Self, class Next>
auto then_in(Self* self, Next next) {
  return detail::continue_in<false>(self, std::function{std::move(next)});
}

} // namespace quorate
