// What a node and a cluster say in these tests.
#pragma once

#include "quorate/events.hpp"
#include "quorate/history.hpp"
#include "quorate/status.hpp"
#include "tests/support/wait_until.hpp"

#include <string>

namespace quorate::service {

/// A voter, as it is on a good day; n1 leads.
node_status good_status();

/// Three members, of which n3 is lost, a learner and a parked node; n1 leads.
nodes_view good_table();

transition promotion();

/// A refusal of an operator's `park`.
refusal_record refusal();

/// What nobody should be able to do by a name: another line, another key, a moved cursor.
std::string hostile_name();

} // namespace quorate::service
