// Connects hosts, operators and backups to the database of a set.
//
// Thread safety: functions without shared state. All of them block.
#pragma once

#include "quorate/client.hpp"
#include "runtime/durable/database/set_access.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace quorate::api {

/// Returns the set's control record; a default record if the set has none.
result<durable::control_record> read_control_record(client store, const std::string& set);

/// The database must outlive the result.
durable::set_access access_set(const client& store, const std::string& set,
                               entity_database& database, const fingerprint& cluster);
result<durable::set_access> access_set(const client& store, const std::string& set,
                                       entity_database& database);

/// See `durable::prepare_hosting`. Returns the store's cluster.
result<fingerprint> prepare_hosting(const client& store, const std::string& set,
                                    entity_database& database);

/// Returns a function that lists the items of a set in SQL: in `database`, or through a host if
/// that is null. The function may be used from one thread at a time.
durable::folder_lister item_lister(const client& store, const std::string& set,
                                   entity_database* database);

/// Returns the lister for one folder, in SQL or in the store. See `item_lister`.
result<durable::folder_lister> lister_of(const client& store, const std::string& set,
                                         durable::folder kind, entity_database* database = nullptr);

/// Returns whether the keys of a folder are in SQL. Fails for the items of a set that needs a
/// conversion.
result<bool> is_in_sql(const client& store, const std::string& set, durable::folder kind);

/// Returns the sets that have a database, with the Unix time of the oldest copy of that database
/// that the journal can bring up to date. A set that needs a conversion has no such time. Reads any
/// replica, so it needs no quorum.
result<std::map<std::string, std::optional<std::uint64_t>>> list_attached_sets(const client& store);

} // namespace quorate::api
