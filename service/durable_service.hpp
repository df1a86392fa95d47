// A complete service of durable entities, with an HTTP API for the messages that they expose:
//
//   int main(int argc, char** argv) {
//     return quorate::service::durable_service{}
//       .host(orders, order_behavior())
//       .host(stocks, stock_behavior())
//       .run(argc, argv);
//   }
#pragma once

#include "service/application.hpp"

#include <quorate/durable.hpp>

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

/// Thread safety: not thread-safe.
class durable_service {
public:
  /// Adds a set for the process to host.
  template <class State, class... Messages>
  durable_service& host(const entity_set<State, Messages...>& set, durable_behavior<State> behavior,
                        durable_options options = {}) {
    joins_.emplace_back(
      [set, handlers = std::move(behavior), settings = std::move(options)](const client& store) {
        return durable_entities::join(store, set, handlers, settings);
      });
    return *this;
  }

  /// Calls `run_application` with the option `--api` for the address, and returns the exit code.
  int run(int argc, const char* const* argv) const;

  /// For a service with its own `run_application`: joins the sets, and serves HTTP at `address`,
  /// which may be `off`, until shutdown is requested. Then completes the requests in progress, and
  /// hands off the shards. The port uses the node's TLS. Errors: the permanent errors of
  /// `durable_entities::join`; `invalid_argument`; `address_unusable`.
  result<void> serve(application& app, const std::string& address) const;

private:
  std::vector<std::function<result<durable_entities>(const client&)>> joins_;
};

} // namespace quorate::service
