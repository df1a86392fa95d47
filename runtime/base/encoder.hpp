// Turns messages into bytes. The format, which the decoder checks in full:
//
// - bool, one-byte integers: one byte. Other unsigned integers: varint, that is LEB128, seven
//   bits a byte, the lowest first, in the shortest form. Signed ones: zigzag, then varint.
// - enumerations and `strong`: as the integer in them. `strong128`: 16 bytes, `high` first,
//   each half with its lowest byte first.
// - strings, bytes: length as varint, then the bytes. Lists: number of elements, then each.
// - optional and shared pointer: one byte, 0 or 1, then the content if 1.
// - variant: the index of the alternative as one byte, then the alternative.
// - structs: their fields in the order of `inspect`, without names, lengths or padding. So
//   adding a field requires a new format number.
//
// One value has one encoding, so equal encodings and equal hashes mean equal values.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/types.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/fields.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/variants.hpp"

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

namespace quorate::base {

/// Appends encodings to a string. Aborts on values that the decoder would reject: requests are
/// validated earlier, so such a value is a bug in the caller.
///
/// Thread safety: not thread-safe. Complexity: linear in the bytes appended.
class encoder : public inspector_base<encoder> {
public:
  /// `out` has to outlive the encoder.
  explicit encoder(std::string& out) : out_(&out) {
    // nop
  }

  /// Appends one value of any supported type.
  template <class T>
  bool value(const T& item) {
    if constexpr (std::is_enum_v<T>)
      return value(static_cast<std::underlying_type_t<T>>(item));
    else if constexpr (encodes_as_one_byte<T>)
      return write_byte(static_cast<std::uint8_t>(item));
    else if constexpr (encodes_as_varint<T> && std::is_unsigned_v<T>)
      return write_varint(item);
    else if constexpr (encodes_as_varint<T>)
      return write_zigzag(item);
    else if constexpr (has_save_method<T, encoder>)
      return item.save(*this), true;
    else
      return inspect_read_only(*this, item);
  }

  bool value(const std::string& x) {
    return write_length_prefixed(x);
  }

  bool value(std::string_view x) {
    return write_length_prefixed(x);
  }

  bool value(const shared_bytes& x) {
    return write_length_prefixed(x.view());
  }

  template <class Tag, class Rep>
  bool value(const strong<Tag, Rep>& x) {
    return value(x.value);
  }

  template <class Tag>
  bool value(const strong128<Tag>& x) {
    return write_fixed64(x.high) && write_fixed64(x.low);
  }

  template <class T>
  bool value(const std::optional<T>& x) {
    return write_byte(x ? 1 : 0) && (!x || value(*x));
  }

  template <class T>
  bool value(const std::shared_ptr<const T>& x) {
    return write_byte(x ? 1 : 0) && (!x || value(*x));
  }

  template <class T>
  bool value(const std::vector<T>& xs) {
    static_assert(!std::is_same_v<T, bool>, "std::vector<bool> has no references to its elements");
    QUORATE_CHECK(xs.size() <= limits::decoded_elements_max, "size", xs.size());
    write_varint(xs.size());
    for (auto& x : xs)
      value(x);
    return true;
  }

  template <class... Ts>
  bool value(const std::variant<Ts...>& x) {
    static_assert(sizeof...(Ts) <= 255, "the index of an alternative is one byte");
    QUORATE_CHECK(!x.valueless_by_exception(), "index", x.index());
    write_byte(static_cast<std::uint8_t>(x.index()));
    return visit_alternative(x, [this](auto& alternative) { return this->value(alternative); });
  }

  /// Appends bytes that are already encoded.
  void append_encoded(std::string_view bytes) {
    out_->append(bytes);
  }

  // -- for inspector_base -------------------------------------------------------------------------

  void begin_object() {
    // Structs have no delimiters.
  }

  void end_object() {
    // nop
  }

  template <class T>
  bool visit_field(std::string_view, const T& x) {
    return value(x);
  }

private:
  bool write_byte(std::uint8_t x) {
    out_->push_back(static_cast<char>(x));
    return true;
  }

  bool write_varint(std::uint64_t x) {
    for (; x >= 0x80; x >>= 7)
      write_byte(static_cast<std::uint8_t>(x | 0x80));
    return write_byte(static_cast<std::uint8_t>(x));
  }

  // Maps 0, -1, 1, -2 to 0, 1, 2, 3, so that small numbers of either sign are short.
  bool write_zigzag(std::int64_t x) {
    auto bits = static_cast<std::uint64_t>(x);
    return write_varint(x < 0 ? ~(bits << 1) : bits << 1);
  }

  bool write_fixed64(std::uint64_t x) {
    std::array<char, sizeof x> bytes{};
    for (std::size_t i = 0; i < bytes.size(); ++i)
      bytes[i] = static_cast<char>(x >> (8 * i));
    out_->append(bytes.data(), bytes.size());
    return true;
  }

  bool write_length_prefixed(std::string_view x) {
    QUORATE_CHECK(x.size() <= limits::decoded_string_bytes_max, "size", x.size());
    write_varint(x.size());
    out_->append(x);
    return true;
  }

  std::string* out_;
};

} // namespace quorate::base
