// Makes paths absolute.
#pragma once

#include "quorate/result.hpp"
#include "quorate/tls.hpp"

#include <string>

namespace quorate::api {

/// Resolves `path` against the working directory, which the service may change later. An empty path
/// stays empty. Returns `storage_unreadable` if the working directory no longer exists.
result<void> make_absolute(std::string& path);
result<void> make_absolute(tls_options& options);

} // namespace quorate::api
