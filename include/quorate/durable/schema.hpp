// Declares the stored form of a durable entity's state, messages and replies.
//
//   struct deposit {
//     std::int64_t amount = 0;
//     QUORATE_SCHEMA("deposit", 1, amount)
//   };
//
// quorate/entities/fields.hpp lists the supported field types.
#pragma once

#include <quorate/durable/json_types.hpp>
#include <quorate/entities/fields.hpp>
#include <quorate/result.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

/// `QUORATE_SCHEMA(name, version, fields...)` goes into the public part of a struct. The name and
/// the version are stored with each value. Within a version, fields may be appended, widened, or
/// renamed with `QUORATE_RENAMED`. Any other change needs a new version. Each member must be listed
/// here, or in `QUORATE_NOT_STORED`.
#define QUORATE_SCHEMA(name, ...)                                                                  \
  static constexpr ::quorate::fields::schema quorate_schema() {                                    \
    return {name, QUORATE_SCHEMA_VERSION(__VA_ARGS__, 0), #__VA_ARGS__};                           \
  }                                                                                                \
  auto quorate_fields() {                                                                          \
    return ::quorate::fields::tie_fields(__VA_ARGS__);                                             \
  }
#define QUORATE_SCHEMA_VERSION(version, ...) version

/// `QUORATE_SCHEMA_FOR(type, name, version, fields...)` is `QUORATE_SCHEMA` for a struct that you
/// can't change, and stores the same bytes. It defines a `codec`, and goes into the global
/// namespace. The struct must be copyable and not final, and the fields must not be private.
// NOLINTBEGIN(bugprone-macro-parentheses): the argument is a type.
#define QUORATE_SCHEMA_FOR(type, ...)                                                              \
  namespace quorate {                                                                              \
  template <>                                                                                      \
  struct codec<::type> {                                                                           \
    struct quorate_stored : ::type {                                                               \
      using quorate_source = ::type;                                                               \
      QUORATE_SCHEMA(__VA_ARGS__)                                                                  \
    };                                                                                             \
    using stored = quorate_stored;                                                                 \
    static stored encode(const ::type& value) {                                                    \
      return {value};                                                                              \
    }                                                                                              \
    static ::type decode(::type&& value) {                                                         \
      return ::std::move(value);                                                                   \
    }                                                                                              \
  };                                                                                               \
  }

/// `QUORATE_RENAMED(price -> amount, ...)` goes into the public part of a struct, and declares that
/// a field has a new name, but the same meaning. A struct that is an alternative of a variant
/// declares its own new name in the same way.
#define QUORATE_RENAMED(...)                                                                       \
  static constexpr ::std::string_view quorate_renames() {                                          \
    return #__VA_ARGS__;                                                                           \
  }
/// `QUORATE_RENAMED_FOR(type, open -> active, ...)` does that for an enum, or for a struct that you
/// can't change. It goes into the global namespace, before every use of the type with quorate.
#define QUORATE_RENAMED_FOR(type, ...)                                                             \
  template <>                                                                                      \
  inline constexpr ::std::string_view quorate::fields::renames_of<::type> = #__VA_ARGS__;

/// `QUORATE_NOT_STORED(members...)` goes into the public part of a struct, and names the members
/// that are neither stored nor sent, such as a cache. `*this` stands for all unlisted members.
#define QUORATE_NOT_STORED(...)                                                                    \
  auto quorate_unstored() {                                                                        \
    return ::std::tie(__VA_ARGS__);                                                                \
  }
/// `QUORATE_NOT_STORED_FOR(type, members...)` does that for a type that you can't change. It goes
/// into the global namespace, before every use of the type with quorate.
#define QUORATE_NOT_STORED_FOR(type, ...)                                                          \
  template <>                                                                                      \
  struct quorate::fields::with_unstored<::type> : ::type {                                         \
    QUORATE_NOT_STORED(__VA_ARGS__)                                                                \
  };
// NOLINTEND(bugprone-macro-parentheses)

namespace quorate::fields {

/// The maximum encoded size of a durable entity's state, of a message, and of a reply.
inline constexpr std::size_t durable_bytes_max = std::size_t{1} << 20;

/// The arguments of `QUORATE_SCHEMA`.
struct schema {
  std::string_view name{};
  std::uint32_t version = 0;
  std::string_view arguments{}; ///< The source text of the version and the fields.
};

template <class... Fields>
std::tuple<Fields&...> tie_fields(std::uint32_t /*version*/, Fields&... members) {
  return {members...};
}

/// The user's own type, for the struct that `QUORATE_SCHEMA_FOR` derives from it.
template <class T, class = void>
struct source_of {
  using type = T;
};
template <class T>
struct source_of<T, std::void_t<typename T::quorate_source>> {
  using type = typename T::quorate_source;
};

/// The arguments of `QUORATE_RENAMED`.
template <class T, class = void>
inline constexpr std::string_view renames_of{};
template <class T>
inline constexpr std::string_view renames_of<T, std::void_t<decltype(T::quorate_renames())>> =
  T::quorate_renames();

/// `QUORATE_NOT_STORED_FOR` derives this struct from `T`.
template <class T>
struct with_unstored {};

// -- layouts (docs/internals/storage_format.md) -------------------------------------------------------------

/// Describes the encoding of `T`, without its meaning (description.hpp). `Outer` are the enclosing
/// structs, which detect recursive types.
template <class T, class... Outer>
std::string layout_of();

template <class Tuple, class... Outer, std::size_t... Index>
std::string member_layouts(std::string_view arguments, std::index_sequence<Index...>) {
  std::string out = "(";
  [[maybe_unused]] const auto add = [&](const std::string& layout) {
    out += out.size() > 1 ? "," : "";
    if (const auto start = arguments.find_first_not_of(", ", arguments.find(','));
        start != arguments.npos) {
      arguments.remove_prefix(start);
      out.append(arguments.substr(0, arguments.find_first_of(", :("))) += ':';
    }
    out += layout;
  };
  (add(layout_of<std::decay_t<std::tuple_element_t<Index, Tuple>>, Outer...>()), ...);
  return out + ')';
}

template <class... Outer, class... Ts>
std::string alternative_layouts(const std::variant<Ts...>*) {
  return member_layouts<std::tuple<Ts...>, Outer...>({}, std::index_sequence_for<Ts...>{});
}

template <class T, class... Outer>
std::string layout_of() {
  if constexpr (has_codec<std::remove_const_t<T>>) {
    return layout_of<stored_as<std::remove_const_t<T>>, Outer...>();
  } else if constexpr (has_schema<T>::value && !(std::is_same_v<T, Outer> || ...)) {
    using members = decltype(std::declval<T&>().quorate_fields());
    return 'S'
           + member_layouts<members, T, Outer...>(
             T::quorate_schema().arguments, std::make_index_sequence<std::tuple_size_v<members>>{});
  } else if constexpr (std::is_enum_v<T>) {
    return layout_of<std::underlying_type_t<T>>();
  } else if constexpr (std::is_integral_v<T> && sizeof(T) == 1) {
    return std::is_same_v<T, bool> ? "b" : std::is_same_v<T, signed char> ? "c" : "y";
  } else if constexpr (std::is_integral_v<T>) {
    return std::is_signed_v<T> ? "i" : "u";
  } else if constexpr (std::is_floating_point_v<T>) {
    return std::is_same_v<T, float> ? "f" : "d";
  } else if constexpr (is_text<T>::value) {
    return is_formatted_text<T> ? "?" : "s";
  } else if constexpr (is_duration<T>::value || is_system_time<T>::value) {
    return layout_of<typename T::rep>();
  } else if constexpr (is_optional<T>::value || is_container<T>::value) {
    return (is_optional<T>::value ? "O(" : "L(") + layout_of<typename T::value_type, Outer...>()
           + ')';
  } else if constexpr (is_variant<T>::value) {
    return 'V' + alternative_layouts<Outer...>(static_cast<const T*>(nullptr));
  } else if constexpr (is_tuple<T>::value) {
    return 'T' + member_layouts<T, Outer...>({}, std::make_index_sequence<std::tuple_size_v<T>>{});
  } else {
    return "?";
  }
}

// -- tagged values --------------------------------------------------------------------------------

/// Returns whether `T` has a name and a version, as a state, row, message or job must.
template <class T>
constexpr bool is_named() {
  if constexpr (has_codec<T>)
    return has_named_codec<T> || is_named<stored_as<T>>();
  else
    return has_schema<T>::value;
}

/// Returns the bytes that precede each value of `T`: its name and version. A type without a schema,
/// which only a reply may be, has an empty name.
template <class T>
std::string tag_of() {
  std::string name;
  std::uint64_t version = 0;
  if constexpr (has_named_codec<T>) {
    name = codec<T>::name();
    version = std::uint32_t{codec<T>::version};
  } else if constexpr (has_codec<T>) {
    return tag_of<stored_as<T>>();
  } else if constexpr (has_schema<T>::value) {
    static_assert(!T::quorate_schema().name.empty() && T::quorate_schema().name.size() <= 255,
                  "quorate: a schema's name must have 1 to 255 bytes.");
    name = T::quorate_schema().name;
    version = T::quorate_schema().version;
  }
  std::string out;
  writer f{out, durable_bytes_max};
  f.text(name);
  f.number(version);
  return out;
}

/// Encodes a value after its tag. Errors: `value_too_large`; `invalid_argument`, if a codec refuses
/// the value.
template <class T>
result<std::string> write_tagged(const T& value) {
  auto out = tag_of<T>();
  std::string refusal;
  writer f{out, durable_bytes_max};
  f.refusal = &refusal;
  if (fields::visit(f, value))
    return out;
  if (!refusal.empty())
    return make_error(errc::invalid_argument, "A value can't be stored or sent: " + refusal);
  return make_error(
    errc::value_too_large,
    "A durable entity's state, message or reply is limited to 1 MiB and 64 levels of nesting.");
}

/// Returns false unless `in` is what `write_tagged` produces for a `T`.
template <class T>
bool read_tagged(std::string_view in, T& value) {
  const auto tag = tag_of<T>();
  return in.substr(0, tag.size()) == tag && fields::read(in.substr(tag.size()), value);
}

/// The memory that the containers and the nested protobuf messages of a request may take.
inline constexpr std::size_t decoded_request_bytes_max = std::size_t{64} << 20;

/// Like `read_tagged`, for a message from a caller. Errors: `invalid_argument` beyond the limit.
template <class T>
result<bool> read_tagged_request(std::string_view in, T& value) {
  const auto tag = tag_of<T>();
  if (in.substr(0, tag.size()) != tag)
    return false;
  reader f{in.substr(tag.size())};
  f.memory_left = decoded_request_bytes_max;
  const bool is_valid = fields::visit(f, value) && f.left() == 0;
  if (f.lacks_memory)
    return make_error(
      errc::invalid_argument,
      "The message has too many elements. A decoded request is limited to 64 MiB of memory.");
  return is_valid;
}

} // namespace quorate::fields
