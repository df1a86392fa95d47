// The simulator's only procedure. It interprets its input as a script, returns everything it read,
// and derives its writes from those reads. Running the script serially on the store model must give
// the same result.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/procedure.hpp"
#include "runtime/base/random.hpp"
#include "runtime/procedures/catalog.hpp"
#include "tests/sim/models/store_model.hpp"

#include <memory>
#include <string>

namespace quorate::sim {

struct workload;

/// Returns the procedure table for simulated nodes.
std::shared_ptr<const procedures::table> make_script_procedure_table();

/// Generates a random, unique call of the script procedure.
kv::procedure_invocation random_script(base::random& rng, workload& load, const store_model& store);

/// Runs the script on the model, and returns the expected reply.
kv::procedure_reply run_script_on_model(const std::string& input, store_model& on);

} // namespace quorate::sim
