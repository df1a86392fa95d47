// A chat room. Its history is a table, and its readers follow a stream (docs/waiting.md).
#pragma once

#include <quorate/durable.hpp>

#include <cstdint>
#include <string>

namespace chat {

struct room {
  std::uint64_t last = 0; ///< The cursor of the newest line.
  QUORATE_SCHEMA("room", 1, last)
};

struct line {
  std::string who{};
  std::string text{};
  quorate::timestamp time{};
  QUORATE_SCHEMA("line", 1, who, text, time)
};

struct say {
  using reply = std::uint64_t; ///< The line's cursor.
  std::string who{};
  std::string text{};
  QUORATE_SCHEMA("say", 1, who, text)
  QUORATE_REQUIRED(who, text)
};

struct follow {
  using reply = quorate::event_list<line>;
  std::uint64_t cursor = 0;
  QUORATE_SCHEMA("follow", 1, cursor)
};

inline constexpr quorate::entity_set<room, say, follow> rooms{"rooms"};
inline constexpr quorate::table<std::uint64_t, line> lines{"lines"};

using room_entity = quorate::durable_entity<room>;

/// Keeps the newest `history` lines.
inline quorate::result<std::uint64_t> add_line(room_entity& self, const say& said,
                                               std::uint64_t history) {
  if (said.who.size() > 100 || said.text.empty() || said.text.size() > 1'000)
    return quorate::refuse("A name has up to 100 bytes, and a text has 1 to 1,000.");
  self->last = self.next_cursor(self->last);
  self[lines].put(self->last, line{said.who, said.text, self.now()});
  self[lines].keep_last(history);
  return self->last;
}

inline quorate::result<follow::reply> on_follow(const room_entity& self, const follow& request) {
  auto page = self[lines].page_after(request.cursor);
  if (page.empty())
    return self.wait();
  return page;
}

struct room_settings {
  std::uint64_t history = 0;
  bool has_logins = false;
};

inline quorate::result<std::uint64_t> on_say(room_entity& self, const say& said,
                                             const room_settings& settings) {
  if (settings.has_logins && (self.caller().empty() || said.who != self.caller()))
    return quorate::refuse("That name isn't yours.");
  return add_line(self, said, settings.history);
}

/// `settings` must outlive the behavior.
inline quorate::durable_behavior<room> room_behavior(const room_settings& settings) {
  return quorate::durable_behavior<room>{}
    .use(lines)
    .on<say>([&settings](room_entity& self, const say& x) { return on_say(self, x, settings); })
    .stream<follow>(on_follow)
    .expose<say>();
}

} // namespace chat
