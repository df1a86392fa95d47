// Makes a survivor the sole voter of a cluster with a new fingerprint. Produces a human-readable
// plan, and the single write that executes it.
//
// No quorum has agreed to this reconfiguration, so it isn't appended to the old log, which other
// nodes may share. It is written as the new cluster's snapshot, at the next index and term
// (docs/internals/adr/0016).
//
// Thread safety: pure functions. Complexity: O(state).
#pragma once

#include "quorate/internal/recover.hpp"
#include "runtime/recover/survivor.hpp"

#include <functional>
#include <optional>
#include <string>

namespace quorate::recover {

/// Returns the phrase that the operator must enter to confirm the recovery: the cluster name plus
/// eight hex digits of a hash of the storage. Any node restart or new entry changes the phrase.
std::string confirmation_phrase(const examined_disk& from);

/// Describes the effect of `make_recovery_batch`. The disk must be usable.
plan make_recovery_plan(const examined_disk& from);

/// Returns the config version written by an earlier recovery with this phrase, or nullopt if there
/// was none. The disk must be usable.
std::optional<config_version> find_earlier_recovery(const examined_disk& from,
                                                    const std::string& phrase);

/// Stores the state, and sets the snapshot's image or file.
using snapshot_writer = std::function<result<void>(machine::machine&, raft::snapshot&)>;

/// Returns the recovery as one atomic batch, which must be the first write after opening the
/// storage. The disk must be usable, and `fresh` must be a newly generated fingerprint. Errors:
/// `malformed` if the result violates an invariant; those of `write_snapshot`.
result<storage::write_batch> make_recovery_batch(examined_disk from, const fingerprint& fresh,
                                                 const snapshot_writer& write_snapshot);

} // namespace quorate::recover
