// A log that keeps only its newest entries in rows. Older entries become the states of pages, which
// a host loads only on demand.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace archive {

struct log {
  std::uint64_t last = 0;  ///< The number of the newest entry.
  std::uint64_t pages = 0; ///< The number of the newest page.
  QUORATE_SCHEMA("log", 1, last, pages)
};
struct entry {
  std::string text{};
  QUORATE_SCHEMA("entry", 1, text)
};
struct flush {
  QUORATE_SCHEMA("flush", 1)
};

/// Both the state of a page, and the message that creates it.
struct page {
  std::uint64_t first = 0; ///< The number of the first entry.
  std::vector<entry> entries{};
  QUORATE_SCHEMA("page", 1, first, entries)
};
struct read_page {
  using reply = page;
  QUORATE_SCHEMA("read_page", 1)
};

inline constexpr quorate::entity_set<log, entry> logs{"logs"};
inline constexpr quorate::entity_set<page, page, read_page> pages{"pages"};
inline constexpr quorate::table<std::uint64_t, entry> recent{"recent"};

/// A full page must fit into a state.
inline constexpr std::size_t page_entries_max = 100;
inline constexpr std::size_t entry_bytes_max = 4'096;

using entity = quorate::durable_entity<log>;

inline void on_flush(entity& self, const flush&) {
  page next{self->last + 1 - self[recent].size()};
  for (const auto& [number, each] : self[recent].first(page_entries_max))
    next.entries.push_back(each);
  self.send(pages[self.key() + '/' + std::to_string(++self->pages)], next);
  self[recent].clear();
  self.cancel_reminder("flush");
}

inline quorate::result<void> on_entry(entity& self, const entry& added) {
  if (added.text.size() > entry_bytes_max)
    return quorate::refuse("too_long");
  if (self[recent].empty())
    self.set_reminder("flush", std::chrono::hours{24}, flush{});
  self[recent].put(++self->last, added);
  if (self[recent].size() == page_entries_max)
    on_flush(self, {});
  return {};
}

inline quorate::durable_behavior<log> log_behavior() {
  return quorate::durable_behavior<log>{}.use(recent).on<entry>(on_entry).on<flush>(on_flush);
}

inline quorate::durable_behavior<page> page_behavior() {
  using page_entity = quorate::durable_entity<page>;
  return quorate::durable_behavior<page>{}
    .on<page>([](page_entity& self, const page& full) { self.state() = full; })
    .on_read<read_page>([](const page_entity& self, const read_page&) { return self.state(); });
}

} // namespace archive
