// A semaphore whose permits expire, because a holder may crash, and a task that asks for a permit.
#pragma once

#include <quorate/durable.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>

namespace semaphore {

inline constexpr std::size_t permit_count = 2;
inline constexpr std::chrono::minutes permit_ttl{5};

struct permits {
  std::map<std::string, quorate::timestamp> expiries{}; ///< By holder.
  QUORATE_SCHEMA("permits", 1, expiries)
};

/// Also renews the holder's permit.
struct acquire {
  std::string holder{};
  QUORATE_SCHEMA("acquire", 1, holder)
};
struct release {
  std::string holder{};
  QUORATE_SCHEMA("release", 1, holder)
};

inline constexpr quorate::entity_set<permits, acquire, release> semaphores{"semaphores"};

using entity = quorate::durable_entity<permits>;

inline quorate::result<void> on_acquire(entity& self, const acquire& request) {
  auto& held = self->expiries;
  if (held.count(request.holder) == 0 && held.size() >= permit_count) {
    const auto is_earlier = [](const auto& a, const auto& b) { return a.second < b.second; };
    const auto oldest = std::min_element(held.begin(), held.end(), is_earlier);
    if (oldest->second > self.now())
      return self.wait_in_line_until(oldest->second);
    held.erase(oldest);
  }
  held[request.holder] = self.now() + permit_ttl;
  return {};
}

inline void on_release(entity& self, const release& request) {
  self->expiries.erase(request.holder);
}

inline quorate::durable_behavior<permits> behavior() {
  return quorate::durable_behavior<permits>{}.on<acquire>(on_acquire).on<release>(on_release);
}

// -- the asking side ------------------------------------------------------------------------------

struct task {
  std::string holder{}; ///< Set while the task waits for a permit, or has it.
  bool has_permit = false;
  QUORATE_SCHEMA("task", 1, holder, has_permit)
};
struct start {
  QUORATE_SCHEMA("start", 1)
};
/// Ends the work, or the wait for the permit.
struct stop {
  QUORATE_SCHEMA("stop", 1)
};

inline constexpr quorate::entity_set<task, start, stop> tasks{"tasks"};

using task_entity = quorate::durable_entity<task>;

inline void on_start(task_entity& self, const start&) {
  if (!self->holder.empty())
    return;
  // With a name of its own, the release of a late permit doesn't release the next permit.
  self->holder = self.key() + '/' + std::to_string(self.random());
  self.ask(semaphores["db"], acquire{self->holder},
           quorate::named("permit").timeout(std::chrono::minutes{1}));
}

inline void on_acquired(task_entity& self, const quorate::result<void>& permit) {
  self->has_permit = permit.has_value();
  if (!permit)
    self->holder.clear();
}

inline void on_stop(task_entity& self, const stop&) {
  if (!self.cancel_question("permit") && self->has_permit)
    self.send(semaphores["db"], release{self->holder});
  self.state() = {};
}

inline void on_late_permit(task_entity& self, const acquire& asked,
                           const quorate::result<void>& permit) {
  if (permit)
    self.send(semaphores["db"], release{asked.holder});
}

inline quorate::durable_behavior<task> task_behavior() {
  return quorate::durable_behavior<task>{}
    .on<start>(on_start)
    .on<stop>(on_stop)
    .on_reply<acquire>(on_acquired)
    .on_late_reply<acquire>(on_late_permit);
}

} // namespace semaphore
