// The first entry of a cluster that several nodes found together, before it counts and afterwards.
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "messages/membership.hpp"

#include <string>
#include <vector>

namespace quorate::membership {

/// One that has been read, and can begin a log.
///
/// Thread safety: plain values.
struct bootstrap_entry {
  quorate::term attempt{}; ///< The number of the attempt to found: of two entries, the later one
                           ///< counts.
  shared_bytes change;     ///< `content`, as it stands in the log.
  delta content;

  const fingerprint& cluster() const noexcept {
    return content.identity->cluster;
  }
  const std::vector<node_record>& members() const noexcept {
    return content.changed;
  }
  const node_record& proposer() const noexcept {
    return content.changed.front();
  }
  /// An operator has declared the other initial nodes lost.
  bool forced() const noexcept {
    return content.op.forced;
  }

  /// Null: no member has that disk, or that name.
  const node_record* find(const storage_id& storage) const noexcept;
  const node_record* find_name(const std::string& name) const noexcept;

  raft::entry entry() const;
};

/// Takes any bytes. Errors: `malformed`.
result<bootstrap_entry> decode_bootstrap_entry(quorate::term attempt, shared_bytes change);

} // namespace quorate::membership
