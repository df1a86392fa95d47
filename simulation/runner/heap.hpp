// Makes the order of a child's heap addresses independent of its parent's heap.
#pragma once

namespace quorate::simulated {

/// The schedule can depend on that order: CAF locks two linked actors by their addresses, and a
/// service may iterate over a map of pointers. Call this function in a new child, while the child
/// has one thread. It affects neither other allocators than glibc's, nor the arenas of the
/// parent's earlier threads.
void normalize_heap();

} // namespace quorate::simulated
