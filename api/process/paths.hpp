// Makes paths absolute.
#pragma once

#include "quorate/result.hpp"
#include "quorate/tls.hpp"

#include <string>

namespace quorate::api {

/// Relative paths start at the process's present directory, which services may change later. Empty
/// paths stay empty. Errors: `storage_unreadable`, if that directory doesn't exist any more.
result<void> make_absolute(std::string& path);
result<void> make_absolute(tls_options& options);

} // namespace quorate::api
