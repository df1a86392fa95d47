// Layouts describe the fields of a service's types, so that a set can detect a changed type, and
// tools can show stored values without the service's code. quorate/durable/description.hpp writes
// them, and docs/internals/storage_format.md has the grammar.
//
// Thread safety: values, and functions without shared state. All functions accept any input.
#pragma once

#include "quorate/durable/description.hpp"
#include "quorate/result.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable {

/// Bounds the recursion over a layout, and over a value of a recursive type.
inline constexpr std::size_t layout_depth_max = 256;

/// Bounds the default of a field that a layout records.
inline constexpr std::size_t default_bytes_max = std::size_t{16} << 10;

/// The values are the letters in a layout's text. A parsed layout may have any other letter, too.
enum class layout_kind : char {
  unknown = '?',
  boolean = 'b',
  signed_byte = 'c',
  unsigned_byte = 'y',
  signed_integer = 'i',
  unsigned_integer = 'u',
  float32 = 'f',
  float64 = 'd',
  string = 's',
  optional = 'O',
  variant = 'V',
  container = 'L', ///< A list, set or map.
  tuple = 'T',
  structure = 'S',
  recursion = '^', ///< A reference to an enclosing struct.
  enumerator = '=',
};

/// Returns whether the kind is an integer of any size, but not `boolean`.
bool is_integer(layout_kind kind) noexcept;

/// A parsed layout: `[+][-][name|...:]kind[number][{detail}][(member,...)]`.
struct layout { // NOLINT(misc-no-recursion)
  static constexpr std::uint64_t map_flag = 1;
  static constexpr std::uint64_t unordered_flag = 2;

  layout_kind kind = layout_kind::unknown;
  /// A number's bits, a struct's version, a container's flags, an enumerator's value, or how many
  /// structs a recursive reference skips. Release 0.4.0 records none of these.
  std::uint64_t number = 0;
  /// The unit of a time, or the index of a struct's default value.
  std::string detail{};
  std::vector<layout> members{}; ///< For an enum, its enumerators.

  std::vector<std::string> names{}; ///< All names that the member has had, the latest last.
  bool is_added = false;            ///< The field was appended after the version's first use.
  bool is_absent = false;           ///< The host that joined last lacks the member.
  /// A field's default as a framed value (conversion.hpp). Empty if it is unknown, varies, or is
  /// too large. A set's record keeps the first default, which all values without the field then
  /// have.
  std::string default_value{};
  bool has_oversized_default = false; ///< Is set only in a layout of this process.

  /// Is set for a protobuf message of this process, and isn't part of the text.
  quorate::detail::layout_finder find_layout = nullptr;
};

/// Each type of the kind `string` is one of these. A `blob` is a plain string.
bool is_plain_string(const layout& type) noexcept;
bool is_raw_json(const layout& type) noexcept;
bool is_protobuf(const layout& type) noexcept; ///< See protobuf_layout.hpp.

/// A layout writes other characters than those of identifiers as `%` and a decimal number.
std::string unescape_member_name(std::string name);

/// A malformed text describes an unknown type.
layout parse_layout(std::string_view text);
/// Parses the layout of a type of this process.
layout parse_layout(const detail::type_description& type);
std::string to_text(const layout& type);
/// Like `to_text`, but without the defaults, for an error message.
std::string to_brief_text(layout type);

/// A *reference* is a short text that stands for a layout, whose record is in the store. Release
/// 0.7.0 reads a reference as an unknown type, and can therefore deliver a framed value.
std::string reference_to(std::string_view layout_text);
bool is_layout_reference(std::string_view text) noexcept;
/// A layout up to this size accompanies its value, instead of a reference.
inline constexpr std::size_t inline_layout_bytes_max = 128;

/// Who uses a layout. A caller's integers may be narrower, because decoding checks their range.
enum class layout_user : std::uint8_t { host, caller };

/// Merges `current` into the layout that is recorded for the same type and version. Fails with
/// `invalid_argument` unless each member means the same in both; `recorded` is then unspecified.
///
/// Either layout may have more members at the end of a struct or variant, or more enumerators. The
/// two versions of a member must share a name, so one of them has to declare a rename.
result<void> merge_layout(layout& recorded, const layout& current, layout_user user);

/// Gives the fields of `type` their `is_added` and their defaults in the compatible `recorded`.
void adopt_defaults(layout& type, const layout& recorded);

/// Returns the layout without the fields that were added after its first use.
layout original_layout(layout recorded);

/// Returns whether the structs of two compatible layouts have equally many fields.
bool have_same_fields(const layout& a, const layout& b);

/// Returns whether `matches` holds for the type, or for a type within it.
bool contains(const layout& type, bool (*matches)(const layout&));

/// A position in a layout, which follows recursive references. Must not outlive its parent.
class layout_cursor {
public:
  explicit layout_cursor(const layout& root) noexcept : type_(&root) {
    // nop
  }

  const layout& operator*() const noexcept {
    return *type_;
  }
  const layout* operator->() const noexcept {
    return type_;
  }
  /// Returns an unknown type if the member doesn't exist, or is nested too deeply.
  layout_cursor member(std::size_t index) const noexcept;

private:
  const layout* type_;
  const layout_cursor* enclosing_struct_ = nullptr;
  std::size_t depth_ = 0;
};

} // namespace quorate::durable
