// Converts the states of an export to JSON.
//
// Thread safety: a function without shared state.
#pragma once

#include "runtime/durable/database/entity_database.hpp"

namespace quorate::durable {

/// Sets `type` and `json` of the rows. This takes long, so a host calls it outside the engine's
/// lock. The JSON is that of the HTTP API, except that U+FFFD replaces U+0000, which databases
/// refuse.
void add_json(export_request& request);

} // namespace quorate::durable
