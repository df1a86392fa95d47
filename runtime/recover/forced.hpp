// From a survivor to the sole voter of a cluster with another fingerprint: as a plan that a person
// can read, and as the one write that does it.
//
// It is a reconfiguration that no quorum has agreed to. So it isn't an entry of the old log, which
// others could have too, but a snapshot one index and one term behind it, of a cluster that nobody
// else belongs to (docs/adr/0016).
//
// Thread safety: pure functions. Complexity: O(state).
#pragma once

#include "quorate/recover.hpp"
#include "runtime/recover/survivor.hpp"

#include <optional>
#include <string>

namespace quorate::recover {

/// Returns the cluster's name and eight hexadecimal digits of what the storage holds. Another life
/// of the node, or another entry, makes another phrase.
std::string confirmation_phrase(const examined_disk& from);

/// Returns what `forced` would do. `from` is usable.
plan plan_of(const examined_disk& from);

/// Returns the nodes config that was written in answer to that phrase; none if this storage isn't
/// the result of it. `from` is usable.
std::optional<config_version> find_earlier_recovery(const examined_disk& from,
                                                    const std::string& phrase);

/// Makes one batch of all of it, the first of a life: it is durable as a whole or not at all.
/// `from` is usable, `fresh` drawn for this. Errors: `malformed` if what comes of it breaks an
/// invariant.
result<storage::write_batch> make_recovery_batch(examined_disk from, const fingerprint& fresh);

} // namespace quorate::recover
