// Converts values between the layouts of one type and version.
//
// A *plain* value is encoded by quorate/entities/fields.hpp, and only its own layout can read it.
// In a *framed* value, each struct starts with its size. Therefore any compatible layout can read
// it: a struct may end before the reader's last field, or continue with fields that the reader
// lacks.
//
// Thread safety: functions without shared state. They accept any input, and return nothing unless
// the layout describes it. Complexity: O(bytes * nesting).
#pragma once

#include "runtime/schema/field_defaults.hpp"
#include "runtime/schema/layout.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// Each function returns the plain default value of a struct; `layout::detail` is the index.
using default_values = std::vector<std::function<std::string()>>;

std::optional<std::string> to_framed(const layout& type, std::string_view plain);

/// Like `to_framed`, for a plain or framed message. Omits the added or absent fields at the end of
/// a struct that have their defaults. So a release can tell whether it lacks a field that matters.
std::optional<std::string> to_shortest_framed(const layout& type, std::string_view value,
                                              bool is_framed);

/// Removes one framed value from the start of `in`.
bool skip_framed(const layout_cursor& type, std::string_view& in);

/// Calls `visit` with the schema and the bytes of each protobuf message in a value.
using protobuf_visitor = std::function<void(const layout&, std::string_view)>;
bool for_each_protobuf(const layout& type, std::string_view framed, const protobuf_visitor& visit);

struct plain_value {
  std::string bytes;
  bool had_unknown_fields = false;
};

/// Drops unknown fields. A missing field gets its default in the layout, or else in `defaults`.
std::optional<plain_value> to_plain(const layout& type, std::string_view framed,
                                    const default_values& defaults);

/// Like `to_framed`, but keeps the unknown fields of `previous`, the framed value from which
/// `plain` was derived. The fields stay with their struct: at its place in a struct or tuple, under
/// its key in a map, and with an unchanged element of a list, optional or variant.
///
/// If a struct is gone or has moved while a struct of its type is new or changed, the two may or
/// may not be the same. The function then returns nothing, unless all of their unknown fields have
/// the `recorded` defaults.
std::optional<std::string> to_framed_preserving(const layout& type, std::string_view plain,
                                                std::string_view previous,
                                                const default_values& defaults,
                                                const field_defaults& recorded = {});

/// Sets `layout::default_value` within a layout of this process.
void describe_defaults(layout& type, const default_values& defaults);

enum class value_form : std::uint8_t { plain, framed };

/// Returns the default value of each field of a struct, or nothing if it has no default. The framed
/// form also takes a set's record, and ends before the first absent field.
std::vector<std::string> default_fields(const layout_cursor& type, const default_values& defaults,
                                        value_form form = value_form::plain);

/// Returns the `layout::default_value` of a struct's field in the plain form, or nothing.
std::optional<std::string> plain_default_of(const layout_cursor& type, std::size_t index,
                                            const default_values& defaults);

/// Returns the same plain bytes for equal values: unordered containers are sorted, and negative
/// zero is zero.
std::optional<std::string> to_canonical(const layout& type, std::string_view plain);

} // namespace quorate::durable
