// Converts the states of an export to JSON.
//
// Thread safety: a function without shared state.
#pragma once

#include "runtime/durable/database/entity_database.hpp"

namespace quorate::durable {

/// Sets `type` and `json` of the rows. This takes long, so a host calls it outside the engine's
/// lock.
void add_json(export_request& request);

/// Takes the JSON of the HTTP API. U+FFFD replaces U+0000, which databases refuse. Returns nothing
/// for more than 8 MiB.
std::string to_database_json(std::string json);

} // namespace quorate::durable
