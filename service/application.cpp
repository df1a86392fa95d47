#include "service/application.hpp"

#include "service/application_options.hpp"
#include "service/node_process.hpp"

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

constexpr int exit_wrong_options = 2;
/// A node may wait for the others of its cluster as long as that takes.
constexpr std::chrono::seconds join_attempt{1};

/// Returns false if the process has to exit first.
bool wait_until_joined(quorate::node& node, process_end& end) {
  for (;;) {
    const auto next_attempt = std::chrono::steady_clock::now() + join_attempt;
    if (node.wait_until_joined(join_attempt))
      return true;
    // A halted node fails the attempt immediately.
    const auto backoff = std::chrono::ceil<std::chrono::milliseconds>(
      next_attempt - std::chrono::steady_clock::now());
    if (end.wait_for(std::max(backoff, std::chrono::milliseconds{0})))
      return false;
  }
}

} // namespace

class application::state {
public:
  state(quorate::node& node, node_service& beside, process_end& end,
        const std::map<std::string, std::string>& own)
    : node_(node),
      beside_(beside),
      end_(end),
      own_(own) {
    // nop
  }
  ~state() {
    if (waits_.joinable())
      waits_.join();
  }

  quorate::node& node() noexcept {
    return node_;
  }
  service_log& log() noexcept {
    return beside_.log();
  }
  const std::string& option(const std::string& name) const {
    return own_.at(name);
  }
  process_end& end() noexcept {
    return end_;
  }

  caf::actor_system& actor_system() {
    std::call_once(actors_started_, [this] { actors_ = make_actor_system(); });
    return *actors_;
  }

  void on_end(std::function<void()> stop) {
    waits_ = std::thread{[this, stop = std::move(stop)] {
      std::unique_lock lock{mutex_};
      while (!is_over_) {
        lock.unlock();
        const bool ends = end_.wait_for(std::chrono::milliseconds{100}).has_value();
        if (ends)
          return stop();
        lock.lock();
      }
    }};
  }
  /// The service's function has returned.
  void finish() {
    const std::lock_guard guard{mutex_};
    is_over_ = true;
  }

private:
  quorate::node& node_;
  node_service& beside_;
  process_end& end_;
  const std::map<std::string, std::string>& own_;
  std::mutex mutex_; ///< Guards `is_over_`.
  bool is_over_ = false;
  std::thread waits_;
  std::once_flag actors_started_;
  std::shared_ptr<caf::actor_system> actors_;
};

quorate::node& application::node() noexcept {
  return state_.node();
}

quorate::client application::client() {
  return state_.node().client();
}

service_log& application::log() noexcept {
  return state_.log();
}

caf::actor_system& application::actor_system() {
  return state_.actor_system();
}

const std::string& application::option(const std::string& name) const {
  return state_.option(name);
}

void application::wait_for_end() {
  state_.end().wait();
}

bool application::is_to_end() {
  return state_.end().wait_for(std::chrono::milliseconds{0}).has_value();
}

void application::on_end(std::function<void()> stop) {
  state_.on_end(std::move(stop));
}

int run_application(int argc, const char* const* argv, const std::vector<application_option>& own,
                    const std::function<result<void>(application&)>& work,
                    const procedure_table& procedures) {
  const std::string path = argc > 0 ? argv[0] : "service";
  const auto program = path.substr(path.rfind('/') + 1);
  const auto fail = [&program](const error& why, int code) {
    std::cerr << program << ": " << why.message << '\n';
    return code;
  };
  const std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  const auto settings = read_application_options(words, own);
  if (!settings)
    return fail(settings.error(), exit_wrong_options);
  if (settings->shows_help) {
    std::cout << "usage: " << program << " --name NAME [OPTIONS]\n\n"
              << describe_application_options(own);
    return EXIT_SUCCESS;
  }
  process_end end; // Before there are other threads, which inherit what it does to signals.
  node_process what;
  what.node = settings->node;
  what.node.procedures = procedures;
  what.process = settings->process;
  what.version = program;
  what.work = [&](quorate::node& node, node_service& beside) -> result<void> {
    if (!wait_until_joined(node, end))
      return {};
    application::state of{node, beside, end, settings->own};
    application self{of};
    auto done = work(self);
    of.finish();
    return done;
  };
  const auto outcome = run(what, end);
  if (outcome.what == node_process_outcome::kind::done)
    return EXIT_SUCCESS;
  return fail(outcome.why, outcome.why.code == errc::invalid_argument
                               && outcome.what == node_process_outcome::kind::not_started
                             ? exit_wrong_options
                             : EXIT_FAILURE);
}

} // namespace quorate::service
