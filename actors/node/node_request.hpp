// Requests to one node in another process.
#pragma once

#include "quorate/result.hpp"
#include "actors/framework/foreign_actors.hpp"
#include "actors/framework/mail.hpp"
#include "actors/framework/signals.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/system.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <variant>

namespace quorate::api {

/// Sends a request to the node at `address` and waits for the reply. A `connect_timeout` of zero
/// waits until the connection attempt fails.
template <class Reply, class Request>
result<Reply> request_from_node(system& process, const std::string& address, Request content,
                                std::chrono::milliseconds timeout,
                                std::chrono::milliseconds connect_timeout = {}) {
  if (auto may = check_may_block(); !may)
    return may.error();
  timeout = std::min(timeout, process.deadline().remaining());
  if (timeout.count() == 0)
    return make_error(errc::deadline_exceeded,
                      "The timeout expired before a request could be sent to " + address + '.');
  const auto peer = process.find_peer(address);
  if (!peer)
    return make_error(errc::shutting_down);
  result<Reply> out = make_error(errc::shutting_down);
  const actors::logger_reference_guard scope;
  caf::scoped_actor self{process.caf()};
  actors::request(
    self, peer, timeout,
    actors::node_call{std::move(content), static_cast<std::uint64_t>(connect_timeout.count())})
    .receive(
      [&](actors::node_call_reply& reply) {
        if (auto* found = std::get_if<Reply>(&reply.answer))
          out = std::move(*found);
        else if (auto* refused = std::get_if<error>(&reply.answer))
          out = std::move(*refused);
        else
          out = unexpected_reply_error();
      },
      [&](const caf::error& failure) {
        if (failure == caf::sec::request_timeout)
          out = make_error(errc::deadline_exceeded, address + " didn't respond in time.");
      });
  return out;
}

} // namespace quorate::api
