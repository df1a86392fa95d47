// Sends an operator's requests (runtime/durable/operator/requests.hpp) to the owners of a set.
//
// Thread safety: not thread-safe. All methods block.
#pragma once

#include "quorate/durable.hpp"
#include "actors/client/replies.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"
#include "runtime/durable/operator/requests.hpp"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

/// Returns the store and the real clock, for the procedures of runtime/durable/operator.
durable::bulk_endpoints bulk_endpoints_of(const client& store);

/// Calls `start(index, done)` for each of `count` requests, and returns their replies.
template <class Reply, class Start>
std::vector<result<Reply>> send_concurrently(std::size_t count, const Start& start) {
  using replies = std::vector<result<Reply>>;
  auto all = count == 0 ? replies{} : call_and_wait<replies>([&](const auto& done) {
    const auto received = std::make_shared<replies>(count, Reply{});
    const auto outstanding = std::make_shared<std::atomic<std::size_t>>(count);
    for (std::size_t index = 0; index < count; ++index)
      start(index, [received, outstanding, index, done](const result<Reply>& reply) {
        (*received)[index] = reply;
        if (--*outstanding == 0)
          done(std::move(*received));
      });
  });
  return all ? std::move(*all) : replies(count, all.error());
}

class operator_client {
public:
  /// Connects on first use, so that a mistyped name creates no shard set.
  operator_client(client store, std::string set) : store_(std::move(store)), set_(std::move(set)) {
    // nop
  }

  /// Sends each request to its key, at most once.
  template <class Request>
  auto send(const std::vector<std::pair<std::string, Request>>& requests) {
    using reply = typename Request::reply;
    const auto connected = connect();
    return send_concurrently<reply>(requests.size(), [&](std::size_t index, const auto& done) {
      if (!connected)
        return done(connected.error());
      start(requests[index].first, durable::write_operator_request(requests[index].second),
            [done](const result<std::string>& content) {
              done(content ? durable::read_record<reply>(*content) : content.error());
            });
    });
  }

  /// Sends a request that no entity handles to the owner of `key`.
  template <class Request>
  result<typename Request::reply> send_to_owner(const std::string& key, Request request) {
    const auto connected = connect();
    if (!connected)
      return connected.error();
    std::vector<std::pair<std::string, Request>> requests;
    requests.emplace_back(unused_key_beside(key), std::move(request));
    return std::move(send(requests).front());
  }

private:
  result<void> connect();
  std::string unused_key_beside(const std::string& key) const;
  void start(const std::string& key, std::string message, client::callback<std::string> done) const;

  client store_;
  std::string set_;
  std::shared_ptr<durable_entities::state> handle_;
};

} // namespace quorate::api
