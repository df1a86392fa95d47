// Converts a replica's snapshot into a database that etcd can restore.
//
//   const auto buckets = etcd::buckets_of(*outline, applied, now_ms);
//   auto written = bolt::write(buckets, bolt::compute_layout(buckets), sink);
//
// Thread safety: a pure function. Complexity: O(keys + events * log keys) per pass.
#pragma once

#include "quorate/types.hpp"
#include "runtime/backup/etcd/bolt_writer.hpp"
#include "runtime/machine/machine.hpp"

namespace quorate::backup::etcd {

/// Returns buckets with the keys, history, leases, users and roles. `from` must outlive the result.
bolt::bucket_generators buckets_of(const machine::snapshot_view& from, log_index applied,
                                   std::uint64_t saved_ms, fingerprint source = {});

} // namespace quorate::backup::etcd
