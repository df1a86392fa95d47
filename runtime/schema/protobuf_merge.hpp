// Checks the changes of a protobuf message (docs/types.md).
//
// Thread safety: a function without shared state. It accepts any input.
#pragma once

#include "runtime/schema/layout.hpp"

#include <vector>

namespace quorate::durable::protobuf {

/// Returns the members of a schema that has the fields of both schemas, so that a record remembers
/// the numbers of removed fields. Errors: `invalid_argument`, with a text that starts with a verb.
result<std::vector<layout>> merge_schemas(const layout& recorded, const layout& current,
                                          layout_user user);

} // namespace quorate::durable::protobuf
