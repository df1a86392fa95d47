// The default values of a state's nested structs, in a form that other releases can use. With them,
// an older release can tell whether unknown fields have only their defaults.
//
// Thread safety: values, and functions without shared state. All functions accept any input.
#pragma once

#include "runtime/schema/layout.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// Maps the path of a struct to the framed default of each field. A default is empty if it varies
/// or is too large. A path lists the indexes of members, such as `/2/0`, so it is the same in all
/// compatible layouts.
using field_defaults = std::map<std::string, std::vector<std::string>>;

/// Returns the path of each struct, except that of a root that doesn't contain itself.
std::map<const layout*, std::string> nested_struct_paths(const layout& type);

/// Returns the defaults in a set's record.
field_defaults field_defaults_of(const layout& recorded);

/// Gives a record the defaults that a release before 0.8.0 has stored beside it.
void set_field_defaults(layout& recorded, const field_defaults& defaults);

/// Returns whether `bytes` are the defaults of zero or more fields, from the field `first` on.
bool are_defaults(const field_defaults& defaults, const std::string& path, std::size_t first,
                  std::string_view bytes);

} // namespace quorate::durable
