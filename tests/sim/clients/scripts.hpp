// The simulator's one procedure: it does what its input says, and answers with all that it has
// seen. What it writes depends on that, too. The same script runs on the model of the store, where
// nothing is ever under way, and has to come to the same.
//
// Thread safety: none.
#pragma once

#include "messages/procedure.hpp"
#include "runtime/base/random.hpp"
#include "runtime/procedures/catalog.hpp"
#include "tests/sim/models/store_model.hpp"

#include <memory>
#include <string>

namespace quorate::sim {

struct workload;

/// What nodes are started with.
std::shared_ptr<const procedures::table> script_procedures();

/// A call of it that is like no other.
kv::invocation random_script(base::random& rng, workload& load, const store_model& store);

/// Runs the script alone on the model, and says what it has to be answered with.
kv::procedure_reply run_script(const std::string& input, store_model& on);

} // namespace quorate::sim
