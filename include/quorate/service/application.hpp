// Runs a service whose processes are cluster nodes, so that `main` contains only the service's
// logic:
//
//   int main(int argc, char** argv) {
//     return quorate::service::run_application(
//       argc, argv, {{"web", "127.0.0.1:8080", "The web server's address."}},
//       [](quorate::service::application& self) -> quorate::result<void> {
//         server web{self.option("web"), self.client()};
//         self.on_shutdown([&] { web.stop(); });
//         return web.run();
//       });
//   }
//
// The service's options and those of `quorate serve` are read from the command line, the
// environment and a configuration file. The function is called after the node has joined and serves
// its health and metrics. When the function returns, the node shuts down gracefully.
#pragma once

#include <quorate/actor_system.hpp>
#include <quorate/client.hpp>
#include <quorate/node.hpp>
#include <quorate/procedure.hpp>
#include <quorate/result.hpp>
#include <quorate/service/node_service.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

/// A service-specific option. Its environment variable is `QUORATE_` plus the upper-case name.
struct application_option {
  std::string name;      ///< Without the leading `--`, such as `web`.
  std::string preset;    ///< The default value; empty makes the option required.
  std::string help;      ///< A one-sentence description for `--help`.
  bool is_secret = true; ///< `--check-config` doesn't print the value.
};

struct process_config;

/// Optional parts of a service.
struct application_hooks {
  /// If true, the process is unready until the service calls `application::set_ready(true)`.
  bool reports_ready = false;
  /// Validates the values of the service's own options for `--check-config`.
  std::function<result<void>(process_config& config,
                             const std::map<std::string, std::string>& values)>
    check_config{};
};

/// The context that is passed to a service's main function.
///
/// Thread safety: all methods may be called from any thread.
class application {
public:
  class state;
  explicit application(state& impl) noexcept : state_(impl) {
    // nop
  }
  application(const application&) = delete;
  application& operator=(const application&) = delete;

  quorate::node& node() noexcept;
  quorate::client client();
  service_log& log() noexcept;
  node_service& services() noexcept;
  /// Returns an actor system for the service's entities and other actors, separate from the node's.
  /// Starts on first use. After the service's function returns, `run_application` waits for all of
  /// these actors to terminate.
  caf::actor_system& actor_system();
  /// Returns the options with which the node was started.
  const node_options& settings() const noexcept;
  /// Returns the value of a service-specific option.
  const std::string& option(const std::string& name) const;

  /// Sets whether the service can take requests, which is one check of `/readyz`.
  void set_ready(bool is_ready) noexcept;

  /// Blocks until shutdown is requested by SIGTERM or SIGINT, or because the node has halted.
  /// SIGTERM makes the process unready immediately, and requests shutdown after `--shutdown-delay`.
  void wait_for_shutdown();
  /// Returns whether shutdown has been requested.
  bool shutdown_requested();
  /// Registers a function that stops the service's loop. It is called once, on a separate thread,
  /// when shutdown is requested. Register at most one function.
  void on_shutdown(std::function<void()> stop);

private:
  state& state_;
};

/// Runs the service, and returns the exit code: 0 on success, 1 on failure, 2 for invalid options.
/// An exception of `service_main` is a failure. `procedures` are registered before the node starts.
int run_application(int argc, const char* const* argv,
                    const std::vector<application_option>& custom_options,
                    const std::function<result<void>(application&)>& service_main,
                    const procedure_table& procedures = {});
int run_application(int argc, const char* const* argv,
                    const std::vector<application_option>& custom_options,
                    const std::function<result<void>(application&)>& service_main,
                    const procedure_table& procedures, const application_hooks& hooks);

} // namespace quorate::service
