// Reads the logs in tests/released/logs, which release 0.7.0 wrote at each feature level.
#pragma once

#include "quorate/storage.hpp"
#include "messages/raft.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

namespace quorate::released {

inline constexpr std::uint16_t first_frozen_level = 2;
inline constexpr std::uint16_t last_frozen_level = 8;

/// The committed entries of one cluster, from index 1.
struct frozen_log {
  std::vector<raft::entry> entries;
  std::vector<std::uint64_t> data_hashes; ///< `machine::data_hash` after each entry.
  std::uint64_t eviction_count = 0;       ///< The spent eviction budget, which no hash covers.

  machine::machine replay() const {
    machine::machine out;
    for (const auto& entry : entries)
      out.apply(entry);
    return out;
  }

  /// Returns the write that gives a replica this log, whose commit index it doesn't know.
  storage::write_batch disk_of(const node_record& row, const fingerprint& cluster) const {
    storage::write_batch out;
    out.sequence = storage::write_sequence{1};
    out.identity = storage::marker{1, row.name, row.storage, cluster, row.id, row.boot.counter};
    out.state = storage::hard_state{entries.back().entry_term, {}, {}};
    out.entries = entries;
    return out;
  }
};

inline std::vector<frozen_log> frozen_logs(std::uint16_t level) {
  std::ostringstream file;
  file << std::ifstream{"tests/released/logs/level-" + std::to_string(level) + ".bin"}.rdbuf();
  const auto bytes = file.str();
  std::vector<frozen_log> out;
  for (base::decoder in{std::string_view{bytes}}; in.bytes_left() != 0;) {
    auto& log = out.emplace_back();
    const bool is_read = in.value(log.entries) && in.value(log.data_hashes)
                         && in.value(log.eviction_count);
    QUORATE_CHECK(is_read, "level", level);
  }
  QUORATE_CHECK(!out.empty(), "level", level);
  return out;
}

} // namespace quorate::released
