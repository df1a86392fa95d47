// The subcommand `entity rewrite`.
#pragma once

#include "apps/quorate/command/call.hpp"

namespace quorate::app {

void add_entity_rewrite_verb(verb_table& table);

} // namespace quorate::app
