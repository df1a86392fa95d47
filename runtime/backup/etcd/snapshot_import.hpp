// Converts an etcd database into the initial state of a cluster (docs/internals/adr/0031).
//
// Thread safety: a pure function. Complexity: O(records * log keys). Memory: O(state).
#pragma once

#include "quorate/result.hpp"
#include "runtime/backup/etcd/bolt_reader.hpp"
#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::backup::etcd {

struct import_options {
  /// Memory limit for the data, checked at every revision in the file; 0: unlimited.
  std::uint64_t memory_limit_bytes = 0;
  /// Imports recent history, up to the store's default limit. If false, all history is compacted.
  bool with_history = false;
};

struct import_result {
  machine::machine state; ///< The imported state machine. Its nodes config is empty.
  /// Number of keys whose lease is missing from the file. As in etcd, these keys never expire.
  std::size_t keys_with_missing_lease = 0;
  std::uint64_t saved_at_ms = 0; ///< When quorate saved the snapshot; 0: unknown.
};

/// Builds a state machine from an etcd database. Errors: reader errors; `malformed`;
/// `storage_format_newer`; `memory_full`; and, if a store limit is exceeded, `key_too_large`,
/// `value_too_large`, `too_many_leases` or `too_many_rights`.
result<import_result> import_snapshot(bolt::reader& from, const import_options& options);

/// Returns the quorate cluster that saved the snapshot, or zero if that is unknown.
fingerprint read_source_cluster(bolt::reader& from);

} // namespace quorate::backup::etcd
