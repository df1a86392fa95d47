// Delivers a reply to the caller through a callback, a future, or a blocking call.
#pragma once

#include "messages/store.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/facade.hpp"
#include "runtime/client/caller.hpp"

#include <functional>
#include <future>
#include <utility>
#include <variant>

namespace quorate::api {

/// Extracts the store's reply, or returns the request's error.
inline result<kv::store_reply> extract_store_reply(client_side::client_reply reply) {
  if (auto* failed = std::get_if<error>(&reply))
    return std::move(*failed);
  auto* store = std::get_if<kv::store_reply>(&reply);
  if (store == nullptr)
    return unexpected_reply_error();
  return std::move(*store);
}

/// Extracts a store reply of type `Reply`. Any other type is an error.
template <class Reply>
result<Reply> extract_reply(client_side::client_reply reply) {
  auto store = extract_store_reply(std::move(reply));
  if (!store)
    return store.error();
  auto* found = std::get_if<Reply>(&*store);
  if (found == nullptr)
    return unexpected_reply_error();
  return std::move(*found);
}

/// Returns a callback that converts a reply and passes it to `done` once. `done` must not block,
/// because its thread also delivers other replies.
template <class T, class Convert>
std::function<void(client_side::client_reply)> make_reply_callback(
  std::function<void(result<T>)> done, Convert convert) {
  if (!done)
    return [](const client_side::client_reply&) {};
  return [done = std::move(done), convert](client_side::client_reply x) mutable {
    invoke_user_callback(callback_kind::must_not_block, [&] {
      // Move the callback out, so that its captures are destroyed inside the callback scope.
      const auto once = std::exchange(done, nullptr);
      once(convert(std::move(x)));
    });
  };
}

/// Starts a request with `start(done)`, and returns a future for the reply.
template <class T, class Start>
std::future<result<T>> call_async(Start start) {
  reply_promise<T> promise;
  auto future = promise.future();
  if (auto allowed = check_not_in_procedure(); !allowed)
    promise(allowed.error());
  else
    start(std::move(promise));
  return future;
}

/// Starts a request and waits for the reply. Fails if this thread is needed to deliver the reply.
template <class T, class Start>
result<T> call_and_wait(Start start) {
  if (auto allowed = check_may_block(); !allowed)
    return allowed.error();
  return call_async<T>(std::move(start)).get();
}

} // namespace quorate::api
