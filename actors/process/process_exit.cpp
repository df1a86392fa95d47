#include "actors/process/process_exit.hpp"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <set>
#include <typeindex>
#include <utility>
#include <vector>

namespace quorate::actors {

struct process_exit::shutdown_hook {
  std::function<void()> shutdown;
  std::mutex mutex; ///< Held while `shutdown` runs.
};

namespace {

std::atomic<bool> exiting{false};
std::atomic<int> shutdown_hook_count{0};
std::atomic<bool> forked_child{false};

/// The registered shutdown functions. Never destroyed, because exit handlers use the registry.
template <class Entry>
struct exit_registry {
  std::mutex mutex;
  std::vector<std::shared_ptr<Entry>> entries;
  std::set<std::type_index> started_types;

  static exit_registry& get() {
    static auto* const instance = new exit_registry;
    return *instance;
  }
};

/// Terminates a forked child. Runs in `exit` right after the handlers registered since the fork;
/// the remaining handlers would wait for threads that don't exist in the child.
void exit_forked_child(int status, void*) {
  std::cout.flush();
  std::clog.flush();
  static_cast<void>(std::fflush(nullptr));
  ::_exit(status);
}

void on_fork_in_child() {
  if (shutdown_hook_count == 0 || forked_child.exchange(true))
    return;
  static_cast<void>(::on_exit(exit_forked_child, nullptr)); // Fails only when out of memory.
}

} // namespace

process_exit::process_exit(std::function<void()> shutdown)
  : hook_(std::make_shared<shutdown_hook>()) {
  static const int atfork_result = ::pthread_atfork(nullptr, nullptr, on_fork_in_child);
  static_cast<void>(atfork_result); // Fails only when out of memory.
  hook_->shutdown = std::move(shutdown);
  auto& registry = exit_registry<shutdown_hook>::get();
  const std::lock_guard guard{registry.mutex};
  registry.entries.push_back(hook_);
  ++shutdown_hook_count;
}

process_exit::~process_exit() {
  auto& registry = exit_registry<shutdown_hook>::get();
  {
    const std::lock_guard guard{registry.mutex};
    registry.entries.erase(std::remove(registry.entries.begin(), registry.entries.end(), hook_),
                           registry.entries.end());
    --shutdown_hook_count;
  }
  const std::lock_guard guard{hook_->mutex};
  hook_->shutdown = nullptr;
}

void process_exit::register_atexit_for_type(const std::type_info& type) {
  auto& registry = exit_registry<shutdown_hook>::get();
  {
    const std::lock_guard guard{registry.mutex};
    if (!registry.started_types.emplace(type).second)
      return;
  }
  const auto shut_down_all = [] {
    if (is_forked_child())
      return;
    exiting = true;
    auto& handlers = exit_registry<shutdown_hook>::get();
    std::vector<std::shared_ptr<shutdown_hook>> pending;
    {
      const std::lock_guard guard{handlers.mutex};
      pending = handlers.entries;
    }
    for (const auto& each : pending) {
      const std::lock_guard guard{each->mutex};
      if (each->shutdown)
        std::exchange(each->shutdown, nullptr)();
    }
  };
  static_cast<void>(std::atexit(shut_down_all)); // Fails only when out of memory.
}

bool process_exit::is_exiting() noexcept {
  return exiting;
}

bool process_exit::is_forked_child() noexcept {
  return forked_child;
}

} // namespace quorate::actors
