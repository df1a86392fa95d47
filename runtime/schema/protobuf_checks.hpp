// Finds what a host must not read or write in the protobuf messages of a value.
//
// Thread safety: a function without shared state. It accepts any input. Complexity: O(bytes).
#pragma once

#include "runtime/schema/layout.hpp"

#include <string>
#include <string_view>

namespace quorate::durable::protobuf {

struct findings {
  /// The record lacks a field of a type that has a oneof. A newer release may have added that field
  /// to the oneof since the record was read.
  bool may_hide_alternative = false;
  /// A field that the host lacks, in a oneof that the host knows. protobuf keeps such a field as
  /// unknown, where it would override the host's own assignment.
  std::string hidden_alternative{};
  /// The path of the first field that has no JSON, and its problem, as in `order.due has a ...`.
  std::string invalid_field{};
};

/// Adds the findings in one message. `recorded` is the set's record, merged with the host's schema.
void inspect_message(const layout& recorded, std::string_view bytes, findings& out);

} // namespace quorate::durable::protobuf
