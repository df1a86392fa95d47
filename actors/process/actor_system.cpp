#include "quorate/actor_system.hpp"

#include "actors/framework/foreign_actors.hpp"
#include "actors/framework/scheduling.hpp"
#include "platform/signal_blocker.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <sched.h>

#include <algorithm>
#include <optional>
#include <thread>

namespace quorate {

namespace {

/// Stops this worker thread from preempting the thread that wakes it. Otherwise, delivering a batch
/// of messages costs a context switch per message, which lowered entity throughput by a third on
/// two CPUs.
void disable_wakeup_preemption() {
  const sched_param unused{};
  if (::sched_getscheduler(0) == SCHED_OTHER)
    // A failure only affects performance.
    static_cast<void>(::sched_setscheduler(0, SCHED_BATCH, &unused));
}

} // namespace

std::shared_ptr<caf::actor_system> make_actor_system() {
  struct configured_system {
    caf::actor_system_config config;
    std::optional<caf::actor_system> system;
  };
  constexpr unsigned workers_min = 4; // The same as CAF's default.
  const auto made = std::make_shared<configured_system>();
  actors::set_scheduler(made->config, actors::scheduling::threads,
                        std::max(workers_min, std::thread::hardware_concurrency()),
                        disable_wakeup_preemption);
  const platform::signal_blocker held;
  const actors::logger_reference_guard scope;
  return {made, &made->system.emplace(made->config)};
}

} // namespace quorate
