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

#include <cstddef>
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

  /// Adds workers for a queue's typed jobs, as `job_queue::work` does. They start after the sets
  /// are joined, and finish their jobs before the process hands off its shards.
  template <class... Messages, class Handler>
  durable_service& work(const job_queue<Messages...>& jobs, std::size_t concurrency,
                        Handler handler, work_options options = {}) {
    workers_.emplace_back([jobs, concurrency, function = std::move(handler),
                           settings = std::move(options)](const client& store) {
      return jobs.work(store, concurrency, function, settings);
    });
    return *this;
  }

  /// Checks and uses an option's value. An error ends the process with that message.
  using option_setter = std::function<result<void>(const std::string& value)>;
  /// Gives `run` an option, which may also come from the environment or the configuration file.
  /// `set` is called before any handler or worker runs, and by `--check-config`.
  durable_service& option(application_option declared, option_setter set) {
    options_.emplace_back(std::move(declared), std::move(set));
    return *this;
  }
  /// Likewise, and stores the value in `target`, which must outlive `run`.
  durable_service& option(application_option declared, std::string& target) {
    return option(std::move(declared), [&target](const std::string& value) {
      target = value;
      return result<void>{};
    });
  }

  /// Serves constant `content` for `GET path` at the entities' port, with the access rules of
  /// `/openapi.json`. A page from there needs no `--allowed-origins`.
  durable_service& page(const std::string& path, std::string content,
                        std::string content_type = "text/html; charset=utf-8") {
    pages_[path] = {200, std::move(content_type), std::move(content)};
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
  /// `application_hooks::reports_ready`: joins the sets, starts the workers, turns ready, and
  /// serves HTTP at `address`, which may be `off`, until shutdown is requested. Then completes the
  /// requests in progress, and hands off the shards. If a handler then outlasts the sets'
  /// `patience`, **the process exits with code 1**. The port uses `own_tls`, from any CA, or else
  /// the node's TLS. Errors: the permanent errors of `durable_entities::join`; `invalid_argument`;
  /// `address_unusable`.
  result<void> serve(application& app, const std::string& address,
                     const tls_options& own_tls = {}) const;

private:
  struct hosted_set {
    durable_options options;
    std::function<result<durable_entities>(const client&, const durable_options&)> join;
  };

  using worker_starter = std::function<result<queue_workers>(const client&)>;

  result<void> apply_options(const std::map<std::string, std::string>& values);
  result<void> apply_database_options(const std::map<std::string, std::string>& values);

  std::vector<hosted_set> sets_;
  std::string database_option_;
  database_opener open_database_;
  entity_authorizer authorizer_;
  std::vector<worker_starter> workers_;
  std::vector<std::pair<application_option, option_setter>> options_;
  std::map<std::string, web::response> pages_;
};

} // namespace quorate::service
