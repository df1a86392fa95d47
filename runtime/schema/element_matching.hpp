// Finds the elements of a container again after a handler has changed that container.
//
// Thread safety: no shared state. Complexity: O(n log n) comparisons.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

struct container_element {
  std::string_view bytes; ///< Including any unknown fields.
  std::string identity;   ///< The canonical known fields or, in a map, the canonical key.
};

/// Returns for each element of `after` its index in `before`, or nothing if it is new, changed or
/// ambiguous. Elements with the same identity are matched only if their order allows a single
/// choice, or if the choice makes no difference.
std::vector<std::optional<std::size_t>> match_elements(const std::vector<container_element>& before,
                                                       const std::vector<container_element>& after,
                                                       bool is_ordered);

} // namespace quorate::durable
