// A retired storage: its node was told that it may never vote again, and no restart changes that.
//
// The verdict is kept as a suffix of the node's name in the storage's marker: `n3 (storage_in_use:
// never votes again)`. So it needs no new field on disk, and an older build, which doesn't know it,
// takes the storage for another node's, shows that name, and doesn't start.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/errc.hpp"

#include <string>
#include <string_view>

namespace quorate::base {

/// The name for the marker of a retired storage.
std::string name_of_retired_storage(std::string_view name, errc reason);

struct marker_name {
  std::string node_name;
  errc retirement_reason = errc::none; ///< Why the storage is retired; `none`: it isn't.
};

/// Splits a marker's name.
marker_name read_marker_name(std::string_view stored);

} // namespace quorate::base
