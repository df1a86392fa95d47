// Serialization of entity messages. It doesn't use CAF's serializers, so the encoding is the same
// with every CAF version, and the reader is safe for arbitrary input.
//
// Supported types: bool, numbers, enums, strings, durations and system-clock times; optional,
// variant, pair, tuple, array and every standard container; each type with a `codec`; and each type
// that lists its fields as CAF messages do:
//
//   template <class Inspector>                                                  // CAF 0.17
//   typename Inspector::result_type inspect(Inspector& f, add_item& x) {
//     return f(caf::meta::type_name("add_item"), x.sku, x.count);
//   }
//   template <class Inspector>                                                  // CAF 1.x
//   bool inspect(Inspector& f, add_item& x) {
//     return f.object(x).fields(f.field("sku", x.sku), f.field("count", x.count));
//   }
//
// Only the values are sent, in this order, without field names. A message with different fields is
// therefore a new version (docs/shards.md).
#pragma once

#include <quorate/codec.hpp>
#include <quorate/entities/field_kinds.hpp>
#include <quorate/entities/inspectors.hpp>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::fields {

/// The maximum nesting depth of a message, which bounds the recursion of the functions below. Only
/// recursive types can reach it.
inline constexpr std::size_t depth_max = 64;

// -- values ---------------------------------------------------------------------------------------
// NOLINTBEGIN(misc-no-recursion): up to `depth_max`.

/// Writes or reads an integer. Signed integers use a zigzag varint, so small numbers of either sign
/// are short.
template <class Inspector, class T>
bool visit_integer(Inspector& f, T& integer) {
  [[maybe_unused]] constexpr auto* out_of_range = "An integer exceeds 64 bits or its type.";
  if constexpr (sizeof(T) == 1) {
    char byte = static_cast<char>(integer);
    const bool done = f.raw(&byte, 1);
    if constexpr (Inspector::is_loading)
      integer = static_cast<T>(byte);
    return done && (!std::is_same_v<T, bool> || byte == 0 || byte == 1);
  } else if constexpr (std::is_signed_v<T>) {
    const std::int64_t value = integer;
    auto bits = (static_cast<std::uint64_t>(value) << 1) ^ (value < 0 ? ~std::uint64_t{0} : 0);
    if (!f.number(bits))
      return false;
    const auto read = static_cast<std::int64_t>((bits >> 1) ^ (~(bits & 1) + 1));
    if constexpr (Inspector::is_loading)
      integer = static_cast<T>(read);
    return integer == read || f.refuse(out_of_range);
  } else {
    std::uint64_t value = integer;
    if (!f.number(value))
      return false;
    if constexpr (Inspector::is_loading)
      integer = static_cast<T>(value);
    return integer == value || f.refuse(out_of_range);
  }
}

template <class Inspector, class T>
bool visit_floating(Inspector& f, T& value) {
  static_assert(std::numeric_limits<T>::is_iec559 && sizeof(T) <= 8,
                "quorate: float and double can be sent, long double can't.");
  char bytes[sizeof(T)];
  std::memcpy(bytes, &value, sizeof(T));
  const bool done = f.raw(bytes, sizeof(T));
  if constexpr (Inspector::is_loading)
    std::memcpy(&value, bytes, sizeof(T));
  return done;
}

template <class Inspector, class T>
bool visit_optional(Inspector& f, T& value) {
  bool has_value = value.has_value();
  if (!visit_integer(f, has_value))
    return false;
  if constexpr (Inspector::is_loading) {
    value.reset();
    if (has_value)
      value.emplace();
  }
  return !has_value || visit(f, *value);
}

template <class Inspector, class... Ts, std::size_t... Index>
bool visit_variant(Inspector& f, std::variant<Ts...>& value, std::index_sequence<Index...>) {
  std::uint64_t index = value.index(); // A valueless variant matches no alternative below.
  if (!f.number(index))
    return false;
  const auto visit_one = [&](auto alternative) {
    if constexpr (Inspector::is_loading)
      value.template emplace<decltype(alternative)::value>();
    return visit(f, *std::get_if<decltype(alternative)::value>(&value));
  };
  bool done = false;
  (void)((index == Index && (done = visit_one(std::integral_constant<std::size_t, Index>{}), true))
         || ...);
  return done;
}

/// Writes or reads a container. Each element takes at least one byte, so a reader rejects a count
/// above the remaining input size.
template <class Inspector, class T>
bool visit_container(Inspector& f, T& container) {
  static_assert(!is_document<T>::value,
                "quorate: a JSON document needs a codec. Include quorate/nlohmann_json.hpp.");
  std::uint64_t count = container.size();
  if (!f.number(count))
    return false;
  if constexpr (Inspector::is_loading) {
    if (count > f.left() || !f.allocate(count, sizeof(typename T::value_type)))
      return false;
    container.clear();
    if constexpr (is_ring_buffer<T>::value)
      if (container.capacity() < count)
        container.set_capacity(count);
    for (std::uint64_t i = 0; i < count; ++i) {
      typename element<typename T::value_type>::type each{};
      if (!visit(f, each))
        return false;
      container.insert(container.end(), std::move(each));
    }
    return container.size() == count; // Rejects duplicate keys in sets and maps.
  } else {
    for (auto&& item : container) {
      if constexpr (std::is_same_v<typename T::value_type, bool>) {
        bool copy = item; // vector<bool> yields proxies, not references.
        if (!visit_integer(f, copy))
          return false;
      } else if (!visit(f, item)) {
        return false;
      }
    }
    return true;
  }
}

/// Writes or reads an object's fields. An object without fields is padded to one zero byte, so that
/// no encoded value is empty.
template <class Inspector, class Visit>
bool visit_at_least_a_byte(Inspector& f, Visit visit_fields) {
  if (f.depth >= depth_max)
    return false;
  ++f.depth;
  const auto before = f.position();
  bool done = visit_fields();
  if (char none = 0; done && f.position() == before)
    done = f.raw(&none, 1) && none == 0;
  --f.depth;
  return done;
}

/// Writes or reads a value as the type that its codec stores.
template <class Inspector, class T>
bool visit_stored(Inspector& f, T& value) {
  if constexpr (Inspector::is_loading) {
    auto stored = stored_as<T>();
    if (!fields::visit(f, stored))
      return false;
    if constexpr (has_sized_codec<T>)
      if (f.memory_left && !f.allocate(1, codec<T>::decoded_bytes(stored)))
        return false;
    result<T> decoded = codec<T>::decode(std::move(stored));
    if (!decoded)
      return f.refuse(decoded.error().message);
    value = std::move(*decoded);
    return true;
  } else {
    const result<stored_as<T>> stored = codec<T>::encode(std::as_const(value));
    return stored ? fields::visit(f, *stored) : f.refuse(stored.error().message);
  }
}

template <class Inspector, class T>
bool visit_by_kind(Inspector& f, T& object) {
  using type = std::remove_const_t<T>;
  static_assert(!is_handle<type>::value,
                "quorate: actors, messages, errors and promises of CAF mean nothing in another "
                "process. Send the key of an entity instead.");
  static_assert(!std::is_pointer_v<type>,
                "quorate: a pointer means nothing in another process. Send what it points to.");
  // A user's `inspect` takes a non-const reference, even when serializing.
  auto& value = const_cast<type&>(object); // NOLINT(cppcoreguidelines-pro-type-const-cast)
  if constexpr (is_handle<type>::value || std::is_pointer_v<type>) {
    return false;
  } else if constexpr (std::is_enum_v<type>) {
    auto number = static_cast<std::underlying_type_t<type>>(value);
    const bool done = visit_integer(f, number);
    if constexpr (Inspector::is_loading)
      value = static_cast<type>(number);
    return done;
  } else if constexpr (std::is_integral_v<type>) {
    return visit_integer(f, value);
  } else if constexpr (std::is_floating_point_v<type>) {
    return visit_floating(f, value);
  } else if constexpr (is_text<type>::value) {
    return f.text(value);
  } else if constexpr (is_duration<type>::value) {
    auto count = value.count();
    const bool done = visit(f, count);
    if constexpr (Inspector::is_loading)
      value = type{count};
    return done;
  } else if constexpr (is_system_time<type>::value) {
    auto since = value.time_since_epoch();
    const bool done = visit(f, since);
    if constexpr (Inspector::is_loading)
      value = type{since};
    return done;
  } else if constexpr (is_optional<type>::value) {
    return visit_optional(f, value);
  } else if constexpr (is_variant<type>::value) {
    return visit_variant(f, value, std::make_index_sequence<std::variant_size_v<type>>{});
  } else if constexpr (has_schema<type>::value) {
    auto members = value.quorate_fields();
    return visit(f, members);
  } else if constexpr (is_tuple<type>::value) {
    return visit_at_least_a_byte(
      f, [&] { return std::apply([&](auto&... each) { return (visit(f, each) && ...); }, value); });
  } else if constexpr (is_container<type>::value) {
    return visit_container(f, value);
  } else {
    static_assert(
      lists_fields<Inspector, type>::value,
      "quorate: this type can't be stored or sent to an entity. Declare its fields with "
      "QUORATE_SCHEMA or QUORATE_SCHEMA_FOR, or specialize quorate::codec. For a protobuf "
      "message, include quorate/protobuf.hpp. See docs/types.md.");
    if constexpr (lists_fields<Inspector, type>::value)
      return visit_at_least_a_byte(f, [&] { return is_done(inspect(f, value)); });
    else
      return false;
  }
}

template <class Inspector, class T>
bool visit(Inspector& f, T& object) {
  using type = std::remove_const_t<T>;
  if constexpr (has_codec<type>)
    return f.refuse_exceptions([&] { return visit_stored(f, const_cast<type&>(object)); });
  else
    return visit_by_kind(f, object);
}

// NOLINTEND(misc-no-recursion)

// -- whole messages -------------------------------------------------------------------------------

/// Appends the encoded value to `out`. Returns false if `out` would exceed `bytes_max`, or the
/// nesting exceeds `depth_max`.
template <class T>
bool write(const T& x, std::string& out, std::size_t bytes_max) {
  writer f{out, bytes_max};
  return visit(f, x);
}

/// Decodes a value. Returns false unless `in` is exactly what `write` produces for such a value.
template <class T>
bool read(std::string_view in, T& x) {
  reader f{in};
  return visit(f, x) && f.left() == 0;
}

} // namespace quorate::fields
