// The JSON of the oldest work and of an entity's history, for the console and the command.
#pragma once

#include "service/json.hpp"

#include <quorate/durable/history.hpp>
#include <quorate/durable/oldest_work.hpp>

namespace quorate::service {

/// These have the fields of docs/schemas/cli-entity-oldest.json and cli-entity-history.json.
json oldest_work_json(const oldest_work& work);
json history_json(const entity_history& history);

} // namespace quorate::service
