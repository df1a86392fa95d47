// The subcommands `entity oldest` and `entity history`.
#pragma once

#include "apps/quorate/command/verb.hpp"

namespace quorate::app {

void add_entity_diagnosis_verbs(verb_table& table);

} // namespace quorate::app
