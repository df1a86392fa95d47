// Whether a cluster was recovered from another one, or restored from a certain backup.
//
// Half of the fingerprint of a recovered cluster is random; the other half is a hash of that and of
// the old fingerprint. So a node that knows both fingerprints can tell, without any record of the
// recovery and without trusting anybody's word.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"

#include <cstdint>
#include <string>

namespace quorate::base {

/// The fingerprint of a cluster that is recovered from `old`. `drawn` is a new random number.
fingerprint successor_of(const fingerprint& old, std::uint64_t random_bits);

/// Whether `now` is a `successor_of` the other. False for the successor of a successor. Two random
/// fingerprints are taken for such a pair once in 2^63.
bool is_recovered_from(const fingerprint& current, const fingerprint& old);

/// The id of the operation that begins a cluster restored from that backup: a hash of it.
op_id restore_op_id(std::uint64_t backup);

/// The backup behind such an id; zero: it is the id of another operation.
std::uint64_t backup_hash_of(const op_id& operation);

/// The fingerprint of a cluster that begins with that backup. `drawn` is a new random number. As
/// with a recovered cluster, its origin can be checked by everybody who knows the backup.
fingerprint restored_fingerprint(std::uint64_t backup, std::uint64_t random_bits);

/// Whether that cluster began with that backup. False if a build before 0.3.0 has restored it.
bool is_restored_from(const fingerprint& cluster, std::uint64_t backup);

/// Two clusters have one name, where one cluster was meant: which, and what to do.
/// `foreign_cluster`.
error duplicate_cluster_error(const std::string& name, const fingerprint& local,
                              const fingerprint& other);

} // namespace quorate::base
