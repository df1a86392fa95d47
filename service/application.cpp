#include "quorate/service/application.hpp"

#include "platform/threads.hpp"
#include "service/application_options.hpp"
#include "service/config_check.hpp"
#include "service/run_process.hpp"
#include "service/stop_signals.hpp"

#include <chrono>
#include <cstdlib>
#include <exception>
#include <future>
#include <iostream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

namespace quorate::service {

namespace {

constexpr int exit_invalid_options = 2;

result<void> check_application_config(const application_settings& settings,
                                      const std::vector<port_settings>& ports,
                                      const std::vector<application_option>& custom_options,
                                      const application_hooks& hooks) {
  process_config config{settings.node, settings.process, ports};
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
  state(lifecycle& process, const application_settings& settings)
    : process_(process),
      settings_(settings) {
    // nop
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;
  ~state() {
    process_.on_stop_request({});
    release_stopper(false);
    if (stopper_.joinable())
      stopper_.join();
  }

  lifecycle& process() noexcept {
    return process_;
  }
  const application_settings& settings() const noexcept {
    return settings_;
  }

  caf::actor_system& actor_system() {
    std::call_once(actor_system_started_, [this] { actor_system_ = make_actor_system(); });
    return *actor_system_;
  }

  void on_shutdown(std::function<void()> stop) {
    stopper_ = platform::start_thread("q.on-shutdown", [this, is_due = is_stop_due_.get_future(),
                                                        stop = std::move(stop)]() mutable {
      if (is_due.get())
        call_stop(stop);
    });
    process_.expect_reaction();
    process_.on_stop_request([this] { release_stopper(true); });
  }

private:
  void call_stop(const std::function<void()>& stop) {
    const auto report = [this](const std::string& what) {
      process_.services().log().failed(
        "shutdown",
        make_error(errc::handler_failed, "The on_shutdown callback has thrown: " + what));
    };
    try {
      stop();
    } catch (const std::exception& thrown) {
      report(thrown.what());
    } catch (...) {
      report("something that isn't a std::exception.");
    }
  }

  void release_stopper(bool is_due) {
    std::call_once(stopper_released_, [&] { is_stop_due_.set_value(is_due); });
  }

  lifecycle& process_;
  const application_settings& settings_;
  std::once_flag actor_system_started_;
  std::shared_ptr<caf::actor_system> actor_system_;
  std::once_flag stopper_released_;
  std::promise<bool> is_stop_due_;
  std::thread stopper_;
};

quorate::node& application::node() noexcept {
  return state_.process().node();
}

quorate::client application::client() {
  return node().client();
}

service_log& application::log() noexcept {
  return services().log();
}

node_service& application::services() noexcept {
  return state_.process().services();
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
  state_.process().wait_for_stop_request();
}

bool application::shutdown_requested() {
  state_.process().expect_reaction();
  return state_.process().wait_for_stop_request({});
}

void application::on_shutdown(std::function<void()> stop) {
  state_.on_shutdown(std::move(stop));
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
  const auto serve = [&](lifecycle& process, const application_settings& settings) -> result<void> {
    application::state state{process, settings};
    application self{state};
    self.set_ready(!hooks.reports_ready);
    try {
      return service_main(self);
    } catch (const std::exception& thrown) {
      return make_error(errc::handler_failed,
                        std::string{"The service's function has thrown: "} + thrown.what());
    }
  };
  return run_process(argc, argv, custom_options, {serve}, procedures, hooks);
}

int run_process(int argc, const char* const* argv,
                const std::vector<application_option>& custom_options, const process_main& main,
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
  const auto ports = main.ports ? main.ports(*settings) : std::vector<port_settings>{};
  if (settings->check_requested) {
    const auto valid = check_application_config(*settings, ports, custom_options, hooks);
    return valid ? EXIT_SUCCESS : fail(valid.error(), exit_invalid_options);
  }
  lifecycle_settings wanted{settings->node, settings->process};
  wanted.node.procedures = procedures;
  wanted.later_ports = ports;
  const auto process = std::make_shared<lifecycle>(std::move(wanted));
  stop_on_signals(process, [](errc) { return EXIT_FAILURE; });
  const auto started = process->start();
  if (!started)
    return fail(started.error(), started.error().code == errc::invalid_argument
                                   ? exit_invalid_options
                                   : EXIT_FAILURE);
  if (!*started)
    return EXIT_SUCCESS;
  const auto served = process->wait_until_joined() ? main.serve(*process, *settings)
                                                   : result<void>{};
  const auto stopped = process->stop();
  if (served && stopped)
    return EXIT_SUCCESS;
  const auto& failure = served ? stopped.error() : served.error();
  return fail(
    failure, EXIT_FAILURE,
    settings->is_dev && failure.code == errc::invalid_argument
      ? " After a change of a type, you can instead start with an empty store by removing the directory "
          + settings->node.data_dir + '.'
      : "");
}

} // namespace quorate::service
