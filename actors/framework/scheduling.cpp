#include "actors/framework/scheduling.hpp"

#include <caf/all.hpp>
#include <caf/thread_hook.hpp>

#if CAF_MAJOR_VERSION < 1
#include <caf/scheduler/test_coordinator.hpp>
#else
#include <caf/scheduler.hpp>
#endif

#include <algorithm>
#include <string>
#include <thread>

namespace quorate::actors {

namespace {

class thread_listener final : public caf::thread_hook {
public:
  explicit thread_listener(void (*started)()) : started_(started) {
    // nop
  }

  void init(caf::actor_system&) override {
    // nop
  }
#if CAF_MAJOR_VERSION < 1
  void thread_started() override {
#else
  void thread_started(caf::thread_owner) override {
#endif
    started_();
  }
  void thread_terminates() override {
    // nop
  }

private:
  void (*started_)();
};

} // namespace

#if CAF_MAJOR_VERSION < 1

void set_scheduler(caf::actor_system_config& config, scheduling mode, std::size_t threads,
                   void (*started)()) {
  const bool is_manual = mode == scheduling::manual;
  config.set("scheduler.policy", is_manual ? caf::atom("testing") : caf::atom("sharing"));
  config.set("scheduler.max-threads", threads);
  if (is_manual)
    config.set("logger.inline-output", true);
  if (started != nullptr)
    config.add_thread_hook<thread_listener>(started);
}

std::size_t worker_count(caf::actor_system& system) {
  return system.scheduler().num_workers();
}

bool has_manual_scheduler(caf::actor_system& system) {
  return dynamic_cast<caf::scheduler::test_coordinator*>(&system.scheduler()) != nullptr;
}

bool has_manual_multiplexer(caf::actor_system& system) {
  return caf::get_or(system.config(), "middleman.manual-multiplexing", false);
}

#else

void set_scheduler(caf::actor_system_config& config, scheduling mode, std::size_t threads,
                   void (*started)()) {
  config.set("caf.scheduler.policy", mode == scheduling::manual ? "testing" : "sharing");
  config.set("caf.scheduler.max-threads", threads);
  if (started != nullptr)
    config.add_thread_hook<thread_listener>(started);
}

std::size_t worker_count(caf::actor_system& system) {
  // The scheduler doesn't expose its size. By default, CAF starts one worker per processor, but at
  // least four, and doesn't store that number in the configuration.
  const std::size_t by_default = std::max(4U, std::thread::hardware_concurrency());
  return caf::get_or(system.config(), "caf.scheduler.max-threads", by_default);
}

bool has_manual_scheduler(caf::actor_system& system) {
  return caf::get_or(system.config(), "caf.scheduler.policy", std::string{}) == "testing";
}

bool has_manual_multiplexer(caf::actor_system&) {
  return false; // CAF 1.x has no such option.
}

#endif

} // namespace quorate::actors
