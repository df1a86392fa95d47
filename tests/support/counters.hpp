// A durable counter with a stream and a job, for the tests of embedded services.
#pragma once

#include <quorate/durable.hpp>

#include <cstdint>

namespace counting {

struct counter {
  std::uint64_t value = 0;
  QUORATE_SCHEMA("counter", 1, value)
};
struct add {
  using reply = std::uint64_t;
  QUORATE_SCHEMA("add", 1)
};
/// Enqueues itself as a job.
struct chore {
  int seconds = 0;
  QUORATE_SCHEMA("chore", 1, seconds)
};
/// Each value of the counter is an event.
struct follow {
  using reply = quorate::event_list<counter>;
  std::uint64_t cursor = 0;
  QUORATE_SCHEMA("follow", 1, cursor)
};

inline constexpr quorate::entity_set<counter, add, chore, follow> counters{"counters"};
inline constexpr quorate::job_queue<chore> chores{"chores"};

inline quorate::durable_behavior<counter> counter_behavior() {
  return quorate::durable_behavior<counter>{}
    .on<add>([](auto& self, const add&) { return ++self->value; })
    .on<chore>([](auto& self, const chore& x) { self.enqueue(chores, x); })
    .stream<follow>([](const auto& self, const follow& x) -> quorate::result<follow::reply> {
      follow::reply events;
      for (auto next = x.cursor + 1; next <= self->value; ++next)
        events.emplace_back(next, counter{next});
      if (events.empty())
        return self.wait();
      return events;
    });
}

} // namespace counting
