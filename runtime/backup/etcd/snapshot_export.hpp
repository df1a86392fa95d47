// From the image of a replica to a database that etcd restores.
//
//   const auto buckets = etcd::buckets_of(*outline, applied, now_ms);
//   auto written = bolt::write(buckets, bolt::measure(buckets), sink);
//
// Thread safety: a pure function. Complexity: O(keys + events * log keys) each time they are read.
#pragma once

#include "quorate/types.hpp"
#include "runtime/backup/etcd/bolt_writer.hpp"
#include "runtime/machine/machine.hpp"

namespace quorate::backup::etcd {

/// Keys with their history, leases, users and roles. `from` outlives them.
bolt::buckets buckets_of(const machine::snapshot_view& from, log_index applied,
                         std::uint64_t saved_ms);

} // namespace quorate::backup::etcd
