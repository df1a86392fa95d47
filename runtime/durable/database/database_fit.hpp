// Decides whether a database belongs to a set as the store has it, for hosts and operators alike.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/edits.hpp"

#include <cstdint>
#include <string>

namespace quorate::durable {

enum class database_fit : std::uint8_t {
  matching,
  unused,   ///< The set isn't attached, and the database is ready for its attachment.
  outdated, ///< The set isn't attached, and the database has its rows from before a detachment.
  missing,  ///< The set is attached, but the database knows nothing about the set.
  newer,    ///< The store has been restored, and the database needs a rollback or an adoption.
  foreign,  ///< The database may have states of which the store knows nothing.
};

inline timeline timeline_of(const attachment& attached) noexcept {
  return {attached.cluster, attached.generation};
}

/// `found` is the reply to a `binding_query`. The store of `cluster` must have been read
/// afterwards.
database_fit fit_of(const database_reply& found, const fingerprint& cluster,
                    const set_editor& store, revision horizon);

/// Returns the cause and the remedy as `database_unavailable`; no error for `matching` and
/// `unused`.
error fit_error(database_fit fit, const std::string& set);

/// Fails if a host of `cluster` must not join, because the store has been restored and the database
/// hasn't been rolled back. A rollback relies on the absence of commits since the restore.
result<void> check_may_host(const std::string& set, const attachment& current,
                            const fingerprint& cluster);

} // namespace quorate::durable
