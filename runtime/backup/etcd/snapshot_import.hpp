// From etcd's database to the state with which a cluster begins (docs/adr/0031).
//
// Thread safety: a pure function. Complexity: O(records * log keys). Memory: that of the state.
#pragma once

#include "quorate/result.hpp"
#include "runtime/backup/etcd/bolt_reader.hpp"
#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <cstdint>

namespace quorate::backup::etcd {

struct import_options {
  /// What the data may take, at each revision that the file has; 0: any.
  std::uint64_t memory_limit_bytes = 0;
  /// The newest of it, as much as a store keeps by default. Else all is compacted.
  bool with_history = false;
};

struct import_result {
  machine::machine state; ///< Without nodes.
  /// Named a lease that the file hasn't, and have none now. etcd keeps them for good, too.
  std::size_t keys_with_missing_lease = 0;
  std::uint64_t saved_ms = 0; ///< When quorate saved the snapshot; 0: unknown.
};

/// Errors: the reader's; `malformed`; `storage_format_newer`; `memory_full`; and for what is beyond
/// a limit of the store `key_too_large`, `value_too_large`, `too_many_leases`, `too_many_rights`.
result<import_result> import_snapshot(bolt::reader& from, const import_options& options);

} // namespace quorate::backup::etcd
