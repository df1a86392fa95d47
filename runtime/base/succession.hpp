// Determines whether a cluster was recovered from another cluster or restored from a given backup.
//
// Half of a recovered cluster's fingerprint is random; the other half hashes the random half and
// the old fingerprint. A node can thus verify the relation from the two fingerprints, without a
// record of the recovery and without trusting a peer.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"

#include <cstdint>
#include <string>

namespace quorate::base {

/// Returns the fingerprint for a cluster recovered from `old`. `random_bits` must be fresh.
fingerprint successor_fingerprint(const fingerprint& old, std::uint64_t random_bits);

/// Returns true if `current` is a direct successor of `old`. The false positive rate is 2^-63.
bool is_recovered_from(const fingerprint& current, const fingerprint& old);

/// Returns the operation id that records the restore of the backup with this hash.
op_id restore_op_id(std::uint64_t backup);

/// Returns the backup hash in a restore's operation id, or zero for any other operation.
std::uint64_t backup_hash_of(const op_id& operation);

/// Returns the fingerprint for a cluster restored from `backup`. `random_bits` must be fresh. Any
/// node that knows the backup's hash can verify the cluster's origin.
fingerprint restored_fingerprint(std::uint64_t backup, std::uint64_t random_bits);

/// Returns true if `cluster` was restored from `backup` by release 0.3.0 or later.
bool is_restored_from(const fingerprint& cluster, std::uint64_t backup);

/// Returns the `foreign_cluster` error, with advice, for two distinct clusters that share a name.
error duplicate_cluster_error(const std::string& name, const fingerprint& local,
                              const fingerprint& other);

} // namespace quorate::base
