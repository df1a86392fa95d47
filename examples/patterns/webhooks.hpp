// Delivers the events of each endpoint in order, one at a time, with a backlog in rows.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <cstdint>
#include <string>

namespace webhooks {

struct endpoint {
  std::uint64_t last = 0; ///< The number of the newest event.
  QUORATE_SCHEMA("endpoint", 1, last)
};

struct event {
  quorate::blob body{};
  QUORATE_SCHEMA("event", 1, body)
};
/// A job that posts an event. The receiver can drop a repetition by its number.
struct post {
  std::string endpoint{};
  std::uint64_t number = 0;
  quorate::blob body{};
  QUORATE_SCHEMA("post", 1, endpoint, number, body)
};

inline constexpr quorate::entity_set<endpoint, event> endpoints{"endpoints"};
inline constexpr quorate::table<std::uint64_t, event> backlog{"backlog"};
/// The events whose jobs were refused or cancelled.
inline constexpr quorate::table<std::uint64_t, event> set_aside{"set_aside"};
inline constexpr quorate::job_queue<post> senders{"senders"};

using entity = quorate::durable_entity<endpoint>;

inline void post_oldest(entity& self, std::chrono::minutes delay = {}) {
  quorate::job_options options;
  options.delay = delay;
  for (const auto& [number, oldest] : self[backlog].first(1))
    self.ask(senders, post{self.key(), number, oldest.body}, options);
}

inline void on_event(entity& self, const event& added) {
  self[backlog].put(++self->last, added);
  if (self.open_questions() == 0)
    post_oldest(self);
}

inline void on_posted(entity& self, const quorate::result<void>& outcome) {
  const auto code = outcome ? quorate::errc::none : outcome.error().code;
  if (code == quorate::errc::job_rejected) // The endpoint gets time to recover.
    return post_oldest(self, std::chrono::minutes{10});
  for (const auto& [number, posted] : self[backlog].first(1)) {
    if (code == quorate::errc::refused || code == quorate::errc::key_absent)
      self[set_aside].put(number, posted);
    self[backlog].erase(number);
  }
  post_oldest(self);
}

inline quorate::durable_behavior<endpoint> behavior() {
  return quorate::durable_behavior<endpoint>{}
    .use(backlog, set_aside)
    .on<event>(on_event)
    .on_reply<post>(on_posted);
}

} // namespace webhooks
