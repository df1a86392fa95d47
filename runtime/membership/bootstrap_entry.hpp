// The first log entry of a cluster that several nodes bootstrap together.
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "messages/membership.hpp"

#include <string>
#include <vector>

namespace quorate::membership {

/// The first log entry of a cluster, decoded and validated.
///
/// Thread safety: plain values.
struct bootstrap_entry {
  /// The number of the bootstrap attempt; a later attempt supersedes an earlier one.
  quorate::term attempt_term{};
  shared_bytes encoded_delta; ///< The encoding of `content`, as stored in the log.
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
  /// Returns whether an operator forced the bootstrap by declaring the other initial nodes lost.
  bool is_forced() const noexcept {
    return content.op.forced;
  }

  /// Finds a member by storage id or by name. Returns null if there is none.
  const node_record* find_by_storage_id(const storage_id& storage) const noexcept;
  const node_record* find_by_name(const std::string& name) const noexcept;

  raft::entry to_raft_entry() const;
};

/// Decodes and validates untrusted bytes. Errors: `malformed`.
result<bootstrap_entry> decode_bootstrap_entry(quorate::term attempt, shared_bytes change);

} // namespace quorate::membership
