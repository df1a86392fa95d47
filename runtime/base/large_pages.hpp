// Reserves huge pages for large buffers that are about to be filled.
#pragma once

#include <cstddef>
#include <string>

namespace quorate::base {

/// Like `buffer.reserve(bytes)`, but requests 2 MiB pages for large buffers, which saves thousands
/// of page faults per snapshot. The OS may fall back to normal pages.
void reserve_in_large_pages(std::string& buffer, std::size_t bytes);

} // namespace quorate::base
