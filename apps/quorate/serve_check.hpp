// `quorate serve --check-config`: finds the errors of a start without starting. It opens neither
// the storage nor a listening port, so it also works next to the running node.
#pragma once

#include "apps/quorate/serve.hpp"

#include <quorate/result.hpp>

#include <iosfwd>

namespace quorate::app {

/// Validates the options and the files that they name. On success, prints the options that differ
/// from their defaults to `out`, as a configuration file, and warnings to `err`. `check_etcd` is
/// needed only if the etcd port is enabled.
result<void> check_config(const serve_options& options, const etcd_server_checker& check_etcd,
                          std::ostream& out, std::ostream& err);

} // namespace quorate::app
