// Converts the public options to those of the runtime.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/options.hpp"
#include "runtime/client/caller.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/membership/controller.hpp"

#include <cstdint>

namespace quorate::api {

/// Sets all but name, address and seeds. `Options`: `local_cluster_options` or `node_options`.
template <class Options>
driver::options driver_options(const Options& from);

template <class Options>
membership::controller_settings controller_settings(const Options& from);

/// Sets all but the nodes.
template <class Options>
client_side::caller_options caller_options(const Options& from);
client_side::caller_options caller_options(const remote_options& from);

} // namespace quorate::api
