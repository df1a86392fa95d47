// A complete service of durable entities, with an HTTP API for the messages that they expose:
//
//   int main(int argc, char** argv) {
//     return quorate::service::durable_service{}
//       .host(orders, order_behavior())
//       .host(stocks, stock_behavior())
//       .serve_sets(orders)
//       .run(argc, argv);
//   }
//
// A program that keeps its own `main` calls `start` instead of `run`.
#pragma once

#include <quorate/durable.hpp>
#include <quorate/service/application.hpp>
#include <quorate/service/entity_request.hpp>
#include <quorate/service/operation.hpp>
#include <quorate/service/running_service.hpp>

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::testing {
class durable_world;
} // namespace quorate::testing

namespace quorate::service {

class connected_sets;
class lifecycle;
struct port_settings;

/// Thread safety: not thread-safe.
class durable_service {
public:
  /// Adds a set for the process to host.
  template <class State, class... Messages>
  durable_service& host(const entity_set<State, Messages...>& set,
                        const durable_behavior<State>& behavior, durable_options options = {}) {
    sets_.push_back(
      {std::string{set.name}, behavior.template to_program<Messages...>(), std::move(options)});
    return connect(set);
  }

  /// Lets the `service_client` call a set that only other processes host.
  template <class State, class... Messages>
  durable_service& connect(const entity_set<State, Messages...>& set) {
    called_sets_.emplace(set.name);
    return *this;
  }

  /// Names the sets whose exposed messages the HTTP port serves, as `entity_set`s or as strings.
  /// They may belong to other services. Without this call, the port serves the hosted sets.
  template <class... Sets>
  durable_service& serve_sets(const Sets&... sets) {
    if (!served_sets_)
      served_sets_.emplace();
    (served_sets_->emplace(name_of(sets)), ...);
    return *this;
  }

  /// Adds workers for a queue's typed jobs, as `job_queue::work` does. They start after the sets
  /// are joined, and finish their jobs before the process hands off its shards. To call entities,
  /// `handler` takes a `const service_client&` as its third argument.
  template <class... Messages, class Handler>
  durable_service& work(const job_queue<Messages...>& jobs, std::size_t concurrency,
                        Handler handler, work_options options = {}) {
    workers_.push_back(
      {std::string{jobs.name}, concurrency, std::move(options),
       [function = std::move(handler)](const service_client& service) {
         return job_queue<Messages...>::handlers_of(job_handler<Handler>{function, service});
       }});
    return *this;
  }

  /// Serves `POST /MESSAGE` at the entities' port, with the JSON, the hooks and the admission of
  /// exposed messages. `handler(operation_call&, const Message&)` returns a `reply_to<Message>`, or
  /// a `result` of that type. It may block, runs on several threads at a time, and is no
  /// transaction.
  template <class Message, class Handler>
  durable_service& operation(Handler handler) {
    operations_.push_back(service_operation::of<Message>(std::move(handler)));
    return *this;
  }

  /// Checks and uses an option's value. An error ends the process with that message.
  using option_setter = std::function<result<void>(const std::string& value)>;
  /// Like `configure`, for a function that takes only the value.
  durable_service& option(application_option declared, option_setter set) {
    return configure(std::move(declared),
                     [setter = std::move(set)](const std::string& value, durable_service&) {
                       return setter(value);
                     });
  }
  /// Likewise, and stores the value in `target`, which must outlive `run`.
  durable_service& option(application_option declared, std::string& target) {
    return option(std::move(declared), [&target](const std::string& value) {
      target = value;
      return result<void>{};
    });
  }

  using option_handler = std::function<result<void>(const std::string& value, durable_service&)>;
  /// Gives `run` an option, which may also come from the environment or the configuration file.
  /// `apply` is called before any handler or worker runs, and by `--check-config`. It may add sets,
  /// hooks, workers and pages to the service.
  durable_service& configure(application_option declared, option_handler apply) {
    options_.emplace_back(std::move(declared), std::move(apply));
    return *this;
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
  /// Gives `run` the option `--NAME URL`, which keeps the data of all sets in a database.
  durable_service& database(std::string name, database_opener open) {
    database_option_ = std::move(name);
    open_database_ = std::move(open);
    return *this;
  }

  /// Lets the service verify each HTTP request, for example by a cookie or a signature. The
  /// handler's `self.caller()` is the returned name. **This replaces the cluster's users and roles
  /// at that port.** By default, the hosted sets then refuse the ports of other services.
  durable_service& authenticate(entity_authenticator verify) {
    return authenticate(without_client<entity_authenticator_with_client>(std::move(verify)));
  }
  /// Likewise, for a hook that calls entities.
  durable_service& authenticate(entity_authenticator_with_client verify) {
    authenticator_ = std::move(verify);
    return *this;
  }

  /// Lets the service decide on each HTTP request to any served set, after `authenticate` if there
  /// is that hook. **This also replaces the cluster's users and roles at that port**, and by
  /// default the hosted sets refuse the ports of other services.
  durable_service& authorize(entity_authorizer decide) {
    return authorize(without_client<entity_authorizer_with_client>(std::move(decide)));
  }
  /// Likewise, for a hook that calls entities.
  durable_service& authorize(entity_authorizer_with_client decide) {
    authorizer_ = std::move(decide);
    return *this;
  }

  /// Calls `run_application` with the options `--api`, `--api-cert`, `--api-key` and `--api-ca`,
  /// and returns the exit code. Joins the sets, starts the workers, turns ready, and serves HTTP
  /// until shutdown is requested. Then completes the requests in progress, and hands off the
  /// shards. If a handler then outlasts the sets' `patience`, **the process exits with code 1**.
  int run(int argc, const char* const* argv) const;

  /// Starts the node, and returns without waiting for other nodes. Then joins the sets, starts
  /// the workers and serves HTTP in the background. Errors: `invalid_argument`, also after `option`
  /// or `database`, which are for `run`; those of `node::start`.
  /// `running_service::wait_until_ready` returns later errors.
  result<running_service> start(const start_options& options) const;

private:
  friend class testing::durable_world;

  struct hosted_set {
    std::string name;
    detail::durable_program program;
    durable_options options;
  };
  struct queue_worker {
    std::string queue;
    std::size_t concurrency = 0;
    work_options options;
    std::function<std::vector<detail::job_handler>(const service_client&)> handlers;
  };
  /// Starts a queue's workers with the signal mask that their jobs should have.
  using worker_starter = std::function<result<queue_workers>(const queue_worker&,
                                                             const service_client&)>;

  template <class Hook, class Plain>
  static Hook without_client(Plain hook) {
    if (!hook)
      return nullptr;
    return [plain = std::move(hook)](const entity_request& request, const service_client&) {
      return plain(request);
    };
  }

  template <class Handler>
  struct job_handler {
    Handler function;
    service_client service;

    template <class Message>
    auto operator()(const job& claimed, const Message& message) const {
      if constexpr (std::is_invocable_v<const Handler&, const job&, const Message&>)
        return function(claimed, message);
      else
        return function(claimed, message, service);
    }
  };

  static std::string_view name_of(std::string_view set) noexcept {
    return set;
  }
  template <class State, class... Messages>
  static std::string_view name_of(const entity_set<State, Messages...>& set) noexcept {
    return set.name;
  }

  static result<queue_workers> start_workers(const queue_worker& worker,
                                             const service_client& service);
  result<void> serve(lifecycle& process, const port_settings& port) const;
  result<void> serve_until_shutdown(lifecycle& process, const port_settings& port,
                                    const std::shared_ptr<connected_sets>& callers,
                                    const worker_starter& start_worker) const;
  durable_options options_of(const hosted_set& set, const history_options& history_min) const;
  result<void> apply_options(const std::map<std::string, std::string>& values);
  result<void> apply_database_options(const std::map<std::string, std::string>& values);

  std::vector<hosted_set> sets_;
  std::string database_option_;
  database_opener open_database_;
  entity_authorizer_with_client authorizer_;
  std::vector<queue_worker> workers_;
  std::vector<service_operation> operations_;
  std::vector<std::pair<application_option, option_handler>> options_;
  std::map<std::string, web::response> pages_;
  std::set<std::string> called_sets_;
  std::optional<std::set<std::string>> served_sets_;
  entity_authenticator_with_client authenticator_;
};

} // namespace quorate::service
