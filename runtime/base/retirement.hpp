// Marks a storage as retired: its node must never vote again, even after a restart.
//
// The reason is stored as a suffix of the node's name in the storage marker: `n3 (storage_in_use:
// never votes again)`. This needs no new field on disk. An older build treats the storage as
// another node's, prints that name, and refuses to start.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/errc.hpp"

#include <string>
#include <string_view>

namespace quorate::base {

/// Returns the node name to store in the marker of a retired storage.
std::string name_of_retired_storage(std::string_view name, errc reason);

struct parsed_marker_name {
  std::string node_name;
  errc retirement_reason = errc::none; ///< `none` unless the storage is retired.
};

/// Splits a marker's name into the node name and the retirement reason.
parsed_marker_name parse_marker_name(std::string_view stored);

} // namespace quorate::base
