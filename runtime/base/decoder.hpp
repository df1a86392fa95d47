// Decodes untrusted bytes into messages, and reports the location of errors. See encoder.hpp for
// the format.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/enums.hpp"
#include "runtime/base/fields.hpp"
#include "runtime/base/limits.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::base {

/// Reads values sequentially. Every length is checked against the remaining input and `limits`
/// before allocation. Memory use is a small multiple of the input, and the types bound the nesting
/// depth. After the first error, all reads fail.
///
/// Thread safety: not thread-safe. Complexity: linear in the bytes read.
class decoder : public inspector_base<decoder> {
public:
  /// `in` must outlive the decoder. Decoded values own copies of their bytes.
  explicit decoder(std::string_view in) : input_(in) {
    // nop
  }

  /// Decodes a part of a stream. Error messages count the `preceding_bytes` too.
  decoder(std::string_view in, std::uint64_t preceding_bytes)
    : input_(in),
      preceding_bytes_(preceding_bytes) {}

  /// Decodes without copying large byte strings: a string that is nearly all of `in` shares the
  /// buffer of `in`. Shorter strings are copied, so that they don't pin the whole buffer. `in` must
  /// outlive the decoder; the decoded values may outlive `in`.
  explicit decoder(const shared_bytes& in) : input_(in.view()), shared_input_(&in) {
    // nop
  }

  /// Reads one value. On failure, returns false and leaves `out` valid but unspecified; `finish`
  /// returns the error.
  template <class T>
  bool value(T& out) {
    if constexpr (std::is_enum_v<T>)
      return read_enum(out);
    else if constexpr (std::is_same_v<T, bool>)
      return read_bool(out);
    else if constexpr (encodes_as_one_byte<T>)
      return read_one_byte_value(out);
    else if constexpr (encodes_as_varint<T>)
      return read_integer(out);
    else if constexpr (has_load_method<T, decoder>)
      return out.load(*this);
    else
      return inspect(*this, out);
  }

  bool value(std::string& x) {
    std::string_view found;
    if (!read_length_prefixed(found))
      return false;
    x.assign(found);
    return true;
  }

  bool value(shared_bytes& out) {
    std::string_view found;
    if (!read_length_prefixed(found))
      return false;
    out = should_share(found.size()) ? shared_input_->share(found) : shared_bytes::copy_of(found);
    return true;
  }

  template <class Tag, class Rep>
  bool value(strong<Tag, Rep>& x) {
    return value(x.value);
  }

  template <class Tag>
  bool value(strong128<Tag>& x) {
    return read_fixed64(x.high) && read_fixed64(x.low);
  }

  template <class T>
  bool value(std::optional<T>& x) {
    bool present = false;
    x.reset();
    return read_bool(present) && (!present || value(x.emplace()));
  }

  template <class T>
  bool value(std::shared_ptr<const T>& out) {
    bool present = false;
    out.reset();
    if (!read_bool(present) || !present)
      return !failed();
    auto content = std::make_shared<T>();
    if (!value(*content))
      return false;
    out = std::move(content);
    return true;
  }

  template <class T>
  bool value(std::vector<T>& xs) {
    static_assert(!std::is_empty_v<T>,
                  "elements without bytes would make a list as long as it says");
    std::uint64_t count = 0;
    xs.clear();
    if (!read_length(count, limits::decoded_elements_max, "elements"))
      return false;
    // Don't trust `count`: reserve no more memory than the size of the remaining input.
    xs.reserve(std::min<std::size_t>(count, bytes_left() / sizeof(T) + 1));
    for (std::uint64_t i = 0; i < count; ++i)
      if (!value(xs.emplace_back()))
        return prepend_error_path("[" + std::to_string(i) + "]");
    return true;
  }

  template <class... Ts>
  bool value(std::variant<Ts...>& out) {
    std::uint8_t index = 0;
    if (!read_one_byte_value(index))
      return false;
    if (index >= sizeof...(Ts))
      return fail("there is no alternative " + std::to_string(index));
    return read_variant_alternative(out, index, std::index_sequence_for<Ts...>{});
  }

  /// Reads a length-prefixed string without copying it.
  bool read_string_view(std::string_view& x) {
    return read_length_prefixed(x);
  }

  std::size_t bytes_left() const noexcept {
    return input_.size() - position_;
  }

  bool failed() const noexcept {
    return !first_error_.empty();
  }

  /// Returns whether the first error is that the input has ended too early.
  bool is_truncated() const noexcept {
    return is_truncated_;
  }

  /// Returns the first error, if any. Unread input is an error, too.
  result<void> finish();

  /// Records `problem` unless an error is already recorded, and returns false. Callers use it for
  /// custom validation.
  bool fail(std::string problem);

  // -- for inspector_base -------------------------------------------------------------------------

  void begin_object() {
    // Structs have no delimiters.
  }

  void end_object() {
    // nop
  }

  template <class T>
  bool visit_field(std::string_view name, T& x) {
    return value(x) || prepend_error_path(name);
  }

private:
  /// The memory limit doesn't count the rest of a shared buffer, so that rest must be small.
  bool should_share(std::size_t bytes) const noexcept {
    constexpr std::size_t small_rest_bytes = 256;
    constexpr std::size_t rest_divisor = 32;
    return shared_input_ != nullptr && bytes >= input_.size() / 2
           && input_.size() - bytes <= std::max(small_rest_bytes, bytes / rest_divisor);
  }

  bool fail_truncated();
  bool read_byte(std::uint8_t& out);
  bool read_bool(bool& out);
  bool read_varint(std::uint64_t& out);
  bool read_fixed64(std::uint64_t& out);
  bool read_length_prefixed(std::string_view& x);

  // Reads a count of elements or bytes. Fails if the count exceeds `max` or the number of remaining
  // input bytes.
  bool read_length(std::uint64_t& out, std::uint64_t max, std::string_view unit);

  // Prepends the enclosing field's name to the error path. Returns false.
  bool prepend_error_path(std::string_view name);

  template <class T>
  bool read_one_byte_value(T& x) {
    std::uint8_t found = 0;
    if (!read_byte(found))
      return false;
    x = static_cast<T>(found);
    return true;
  }

  template <class T>
  bool read_integer(T& out) {
    std::uint64_t found = 0;
    if (!read_varint(found))
      return false;
    if constexpr (std::is_unsigned_v<T>) {
      if (found > std::numeric_limits<T>::max())
        return fail(std::to_string(found) + " is too large for its field");
      out = static_cast<T>(found);
    } else {
      auto number = static_cast<std::int64_t>((found & 1) != 0 ? ~(found >> 1) : found >> 1);
      if (number < std::numeric_limits<T>::min() || number > std::numeric_limits<T>::max())
        return fail(std::to_string(number) + " is out of the range of its field");
      out = static_cast<T>(number);
    }
    return true;
  }

  template <class T>
  bool read_enum(T& out) {
    using rep = std::underlying_type_t<T>;
    // If this fails to compile, specialize `enum_bounds` (messages/enum_bounds.hpp).
    using bounds = enum_bounds<T>;
    rep number{};
    if (!value(number))
      return false;
    if (number < static_cast<rep>(bounds::first) || number > static_cast<rep>(bounds::last))
      return fail("there is no enumerator " + std::to_string(number));
    out = static_cast<T>(number);
    return true;
  }

  template <class Variant, std::size_t... Is>
  bool read_variant_alternative(Variant& x, std::size_t index, std::index_sequence<Is...>) {
    bool done = false;
    ((index == Is ? void(done = value(x.template emplace<Is>())) : void()), ...);
    return done;
  }

  std::string_view input_;
  /// The buffer that `input_` points into; null if decoded values can't share it.
  const shared_bytes* shared_input_ = nullptr;
  std::uint64_t preceding_bytes_ = 0;
  std::size_t position_ = 0;
  bool is_truncated_ = false;
  std::string first_error_; ///< The first error; empty if none.
  std::string error_path_;  ///< Path of the field that failed to decode.
};

} // namespace quorate::base
