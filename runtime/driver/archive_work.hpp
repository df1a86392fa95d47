// A replica's in-memory state for the archive, which is the store's history on disk.
#pragma once

#include "runtime/driver/effects.hpp"
#include "runtime/driver/leader_reminder.hpp"
#include "runtime/kv/archive/chunk_search.hpp"
#include "runtime/kv/archive/past_range.hpp"

#include <cstdint>
#include <list>
#include <optional>
#include <utility>

namespace quorate::driver {

/// A range read at an old revision that waits for archive chunks.
struct past_read {
  request_token token{};
  kv::past_range range;
  std::uint64_t until_ms = 0;
};

struct archive_work {
  explicit archive_work(kv::chunk_search with) : search(std::move(with)) {
    // nop
  }

  kv::chunk_search search;
  std::list<past_read> reads;
  bool store_has_archive = false; ///< The value at the last check.
  std::uint64_t log_bytes = 0;    ///< Applied log bytes not yet spent on a chunk.
  std::uint64_t spare_bytes = 0;  ///< Additional chunk bytes that may be written in this tick.

  leader_reminder wish_told;

  std::optional<std::uint64_t> wish_heard_ms; ///< When a member last requested archiving.
  log_index proposed{};                       ///< Index of the last proposed archiving entry.
  std::uint64_t proposed_ms = 0;              ///< Time of that proposal.
};

} // namespace quorate::driver
