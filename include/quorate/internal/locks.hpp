// Recognizes the keys of locks, for the etcd server.
#pragma once

#include <quorate/export.hpp>

#include <string_view>

namespace quorate {

/// Returns whether `key` belongs to a holder or waiter of the lock `name`.
QUORATE_EXPORT bool is_key_of_lock(std::string_view key, std::string_view name);

} // namespace quorate
