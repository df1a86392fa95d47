// The subcommands `entity export` and `entity import`.
#pragma once

#include "apps/quorate/command/verb.hpp"

namespace quorate::app {

void add_entity_transfer_verbs(verb_table& table);

} // namespace quorate::app
