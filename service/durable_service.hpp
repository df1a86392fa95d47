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
#include "service/entity_request.hpp"

#include <quorate/durable.hpp>

#include <functional>
#include <map>
#include <memory>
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
    sets_.push_back({std::move(options), [set, handlers = std::move(behavior)](
                                           const client& store, const durable_options& settings) {
                       return durable_entities::join(store, set, handlers, settings);
                     }});
    return *this;
  }

  /// Returns the database of a URL, such as `postgres::open`.
  using database_opener = std::function<result<std::shared_ptr<entity_database>>(
    const std::string&)>;
  /// Gives `run` the option `--NAME URL`, which attaches a database to all sets, and the option
  /// `--evict-after`.
  durable_service& database(std::string name, database_opener open) {
    database_option_ = std::move(name);
    open_database_ = std::move(open);
    return *this;
  }

  /// Lets the service decide on each HTTP request to an entity of any set, for example by a token
  /// in its headers. **This replaces the cluster's users and roles at that port.**
  durable_service& authorize(entity_authorizer decide) {
    authorizer_ = std::move(decide);
    return *this;
  }

  /// Calls `run_application` with the options `--api`, `--api-cert`, `--api-key` and `--api-ca`,
  /// and returns the exit code.
  int run(int argc, const char* const* argv) const;

  /// For a service with its own `run_application`, which should set
  /// `application_hooks::reports_ready`: joins the sets, turns ready, and serves HTTP at `address`,
  /// which may be `off`, until shutdown is requested. Then completes the requests in progress, and
  /// hands off the shards. The port uses `own_tls`, from any CA, or else the node's TLS. Errors:
  /// the permanent errors of `durable_entities::join`; `invalid_argument`; `address_unusable`.
  result<void> serve(application& app, const std::string& address,
                     const tls_options& own_tls = {}) const;

private:
  struct hosted_set {
    durable_options options;
    std::function<result<durable_entities>(const client&, const durable_options&)> join;
  };

  result<void> apply_database_options(const std::map<std::string, std::string>& values);

  std::vector<hosted_set> sets_;
  std::string database_option_;
  database_opener open_database_;
  entity_authorizer authorizer_;
};

} // namespace quorate::service
