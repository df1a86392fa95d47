// What a node with a log remembers for the history on disks, beside the chunks themselves.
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

/// A caller who waits for chunks.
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
  bool store_has_archive = false; ///< When that was looked at last.
  std::uint64_t log_bytes = 0;    ///< That were applied, and haven't allowed a chunk yet.
  std::uint64_t spare_bytes = 0;  ///< Of chunks that may be cut beside those, until the next tick.

  leader_reminder wish_told;

  std::optional<std::uint64_t> wish_heard_ms; ///< By this node as the leader, of any member.
  log_index proposed{};                       ///< Its last `archiving`,
  std::uint64_t proposed_ms = 0;              ///< and when.
};

} // namespace quorate::driver
