#include "quorate/service/application.hpp"

#include "service/application_options.hpp"
#include "service/config_check.hpp"
#include "service/node_process.hpp"
#include "service/service_main.hpp"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace quorate::service {

namespace {

constexpr int exit_invalid_options = 2;
/// The timeout of one attempt to join. Attempts are repeated indefinitely.
constexpr std::chrono::seconds join_attempt_timeout{1};

/// Blocks until the node has joined the cluster. Returns false if a shutdown is requested first.
bool wait_until_joined(quorate::node& node, shutdown_request& shutdown) {
  for (;;) {
    const auto next_attempt = std::chrono::steady_clock::now() + join_attempt_timeout;
    if (node.wait_until_joined(join_attempt_timeout))
      return true;
    // Sleep for the rest of the interval, because on a halted node each attempt fails immediately.
    const auto backoff = std::chrono::ceil<std::chrono::milliseconds>(
      next_attempt - std::chrono::steady_clock::now());
    if (shutdown.wait_for(std::max(backoff, std::chrono::milliseconds{0})))
      return false;
  }
}

result<void> check_application_config(const application_settings& settings,
                                      const std::vector<application_option>& custom_options,
                                      const application_hooks& hooks) {
  process_config config{settings.node, settings.process};
  auto valid = hooks.check_config ? hooks.check_config(config, settings.custom_option_values)
                                  : result<void>{};
  if (valid)
    valid = check_process_config(config);
  if (!valid)
    return valid;
  print_process_config(config, std::cout, std::cerr);
  for (const auto& option : custom_options)
    if (const auto& value = settings.custom_option_values.at(option.name); value != option.preset)
      std::cout << (option.is_secret ? "# " + option.name + " is set, but may be a secret."
                                     : option.name + " = " + value)
                << '\n';
  return {};
}

} // namespace

class application::state {
public:
  state(quorate::node& node, node_service& services, shutdown_request& shutdown,
        const application_settings& settings)
    : node_(node),
      services_(services),
      shutdown_(shutdown),
      settings_(settings) {
    // nop
  }
  ~state() {
    if (shutdown_waiter_.joinable())
      shutdown_waiter_.join();
  }

  quorate::node& node() noexcept {
    return node_;
  }
  node_service& services() noexcept {
    return services_;
  }
  const application_settings& settings() const noexcept {
    return settings_;
  }
  shutdown_request& shutdown_state() noexcept {
    return shutdown_;
  }

  caf::actor_system& actor_system() {
    std::call_once(actor_system_started_, [this] { actor_system_ = make_actor_system(); });
    return *actor_system_;
  }

  void on_shutdown(std::function<void()> stop) {
    shutdown_waiter_ = std::thread{[this, stop = std::move(stop)] {
      std::unique_lock lock{mutex_};
      while (!has_finished_) {
        lock.unlock();
        const bool is_requested = shutdown_.wait_for(std::chrono::milliseconds{100}).has_value();
        if (is_requested)
          return stop();
        lock.lock();
      }
    }};
  }
  /// Records that the service's function has returned.
  void finish() {
    const std::lock_guard guard{mutex_};
    has_finished_ = true;
  }

private:
  quorate::node& node_;
  node_service& services_;
  shutdown_request& shutdown_;
  const application_settings& settings_;
  std::mutex mutex_; ///< Guards `has_finished_`.
  bool has_finished_ = false;
  std::thread shutdown_waiter_;
  std::once_flag actor_system_started_;
  std::shared_ptr<caf::actor_system> actor_system_;
};

quorate::node& application::node() noexcept {
  return state_.node();
}

quorate::client application::client() {
  return state_.node().client();
}

service_log& application::log() noexcept {
  return services().log();
}

node_service& application::services() noexcept {
  return state_.services();
}

void application::set_ready(bool is_ready) noexcept {
  services().set_ready(is_ready);
}

caf::actor_system& application::actor_system() {
  return state_.actor_system();
}

const std::string& application::option(const std::string& name) const {
  return state_.settings().custom_option_values.at(name);
}

const node_options& application::settings() const noexcept {
  return state_.settings().node;
}

void application::wait_for_shutdown() {
  state_.shutdown_state().wait();
}

bool application::shutdown_requested() {
  return state_.shutdown_state().wait_for(std::chrono::milliseconds{0}).has_value();
}

void application::on_shutdown(std::function<void()> stop) {
  state_.on_shutdown(std::move(stop));
}

result<void> run_service_main(node& self, node_service& services, shutdown_request& shutdown,
                              const application_settings& settings,
                              const std::function<result<void>(application&)>& service_main) {
  if (!wait_until_joined(self, shutdown))
    return {};
  application::state impl{self, services, shutdown, settings};
  application app{impl};
  auto done = service_main(app);
  impl.finish();
  return done;
}

int run_application(int argc, const char* const* argv,
                    const std::vector<application_option>& custom_options,
                    const std::function<result<void>(application&)>& service_main,
                    const procedure_table& procedures) {
  return run_application(argc, argv, custom_options, service_main, procedures, {});
}

int run_application(int argc, const char* const* argv,
                    const std::vector<application_option>& custom_options,
                    const std::function<result<void>(application&)>& service_main,
                    const procedure_table& procedures, const application_hooks& hooks) {
  const std::string path = argc > 0 ? argv[0] : "service";
  const auto program = path.substr(path.rfind('/') + 1);
  const auto fail = [&program](const error& failure, int code, const std::string& advice = {}) {
    std::cerr << program << ": " << failure.message << advice << '\n';
    return code;
  };
  const std::vector<std::string> args(argv + (argc > 0 ? 1 : 0), argv + argc);
  const auto settings = read_application_options(args, custom_options);
  if (!settings)
    return fail(settings.error(), exit_invalid_options,
                args.empty() ? " For development, start with --dev." : "");
  if (settings->help_requested) {
    std::cout << "usage: " << program << " --name NAME [OPTIONS]\n\n"
              << describe_application_options(custom_options);
    return EXIT_SUCCESS;
  }
  if (settings->check_requested) {
    const auto valid = check_application_config(*settings, custom_options, hooks);
    return valid ? EXIT_SUCCESS : fail(valid.error(), exit_invalid_options);
  }
  shutdown_request shutdown; // Must be created before other threads, which inherit its signal mask.
  node_process process;
  process.node = settings->node;
  process.node.procedures = procedures;
  process.process = settings->process;
  process.version = program;
  process.main_reports_ready = true;
  process.main_function = [&](quorate::node& node, node_service& services) -> result<void> {
    return run_service_main(node, services, shutdown, *settings, [&](application& self) {
      self.set_ready(!hooks.reports_ready);
      return service_main(self);
    });
  };
  const auto outcome = run(process, shutdown);
  if (outcome.status == node_process_outcome::kind::done)
    return EXIT_SUCCESS;
  if (outcome.failure.code != errc::invalid_argument)
    return fail(outcome.failure, EXIT_FAILURE);
  if (outcome.status == node_process_outcome::kind::start_failed)
    return fail(outcome.failure, exit_invalid_options);
  return fail(
    outcome.failure, EXIT_FAILURE,
    settings->is_dev
      ? " After a change of a type, you can instead start with an empty store by removing the directory "
          + settings->node.data_dir + '.'
      : "");
}

} // namespace quorate::service
