// Reads a set's relation to its database, for hosts and backups.
//
// Thread safety: functions without shared state. All of them block.
#pragma once

#include "quorate/client.hpp"
#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "runtime/durable/records.hpp"

#include <string>
#include <vector>

namespace quorate::api {

/// Returns the set's control record; a default record if the set has none.
result<durable::control_record> read_control_record(client store, const std::string& set);

result<fingerprint> read_cluster_fingerprint(const client& store);

/// Returns the sets that have a database. Reads any replica, so it needs no quorum.
result<std::vector<std::string>> list_attached_sets(const client& store);

/// See `database_administrator::read_page`.
result<durable::database_reply> read_database_page(const client& store, const std::string& set,
                                                   entity_database& database,
                                                   const std::string& cursor);
/// Returns an entity's state and reminders from the store or the database.
result<durable::row_value> read_database_entity(const client& store, const std::string& set,
                                                entity_database& database, const std::string& key);
/// See `database_administrator::evict_reminders`.
result<void> allow_evicted_reminders(const client& store, const std::string& set,
                                     entity_database& database);

/// Lets the entity's host write its state and its reminders to the store, where an operator can
/// edit them. Returns whether the entity has a state.
result<bool> bring_into_store(const client& store, const std::string& set, const std::string& key);

} // namespace quorate::api
