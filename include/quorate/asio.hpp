// Adapts any operation that takes a callback to Boost.Asio. `quorate.hpp` doesn't include it.
//
//   auto start = [&](auto done) { store.put("greeting", "hello", quorate::any, std::move(done)); };
//   auto put = co_await quorate::async_operation<revision>(executor, start, use_awaitable);
#pragma once

#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <memory>
#include <optional>
#include <utility>

namespace quorate {

/// Completes with a `result<T>` on the handler's associated executor, or else on `fallback`. The
/// operation counts as outstanding work of that executor, whose context must outlive it.
template <class T, class Executor, class Start, class Token>
auto async_operation(Executor fallback, Start start, Token&& token) {
  namespace asio = boost::asio;
  // NOLINTNEXTLINE(performance-unnecessary-value-param): `begin` may be a mutable lambda.
  const auto initiate = [](auto handler, const Executor& other, Start begin) {
    auto executor = asio::prefer(asio::get_associated_executor(handler, other),
                                 asio::execution::outstanding_work.tracked);
    // The callback must be copyable but handlers are move-only, so share the handler. It is reset
    // on completion, so that a leftover copy of the callback does not keep the executor busy.
    using operation = std::pair<decltype(executor), decltype(handler)>;
    auto pending = std::make_shared<std::optional<operation>>(std::in_place, std::move(executor),
                                                              std::move(handler));
    begin(client::callback<T>{[pending](result<T> outcome) {
      auto taken = std::move(**pending);
      pending->reset();
      asio::post(taken.first,
                 [complete = std::move(taken.second), outcome = std::move(outcome)]() mutable {
                   complete(std::move(outcome));
                 });
    }});
  };
  return asio::async_initiate<Token, void(result<T>)>(initiate, token, std::move(fallback),
                                                      std::move(start));
}

/// Sends a request through a `durable_entities` or a `service::service_client`, which must outlive
/// the start of the operation. `token` is any completion token, such as a move-only callback.
template <class Executor, class Sender, class Message, class Token, class... Listed>
auto async_request(Executor fallback, const Sender& sender, entity_ref<Listed...> receiver,
                   Message message, request_options options, Token&& token) {
  auto start = [&sender, to = std::move(receiver), sent = std::move(message),
                settings = std::move(options)](client::callback<reply_to<Message>> done) {
    sender.request(to, sent, settings, std::move(done));
  };
  return async_operation<reply_to<Message>>(std::move(fallback), std::move(start),
                                            std::forward<Token>(token));
}

} // namespace quorate
