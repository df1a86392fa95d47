// Room for many megabytes that are about to be written from end to end.
#pragma once

#include <cstddef>
#include <string>

namespace quorate::base {

/// As `to.reserve(bytes)`, but asks the system for pages of 2 MiB where the room is that large:
/// each small page is a fault when it is touched for the first time, and a snapshot has thousands.
/// A system without them, or which doesn't want to, gives small ones.
void reserve_in_large_pages(std::string& buffer, std::size_t bytes);

} // namespace quorate::base
