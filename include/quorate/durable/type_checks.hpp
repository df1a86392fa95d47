// Detects types whose stored form lacks a part of their data.
//
// Services don't use this header directly.
#pragma once

#include <quorate/durable/schema.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::detail {

// -- structs --------------------------------------------------------------------------------------

/// Initializes any member of the aggregate `T`, or a base class that is one of its `Fields`. For
/// another base class, it initializes a member of that class.
template <class T, class... Fields>
struct any_member {
  template <class Member,
            class = std::enable_if_t<
              !std::is_base_of_v<Member, T> || (std::is_same_v<Member, Fields> || ...)>>
  operator Member() const;
};

template <class T, class Initializers, class = void>
inline constexpr bool takes_initializers = false;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wmissing-braces"
#pragma GCC diagnostic ignored "-Wmissing-field-initializers"
template <class T, class... Ts>
inline constexpr bool
  takes_initializers<T, std::tuple<Ts...>, std::void_t<decltype(T{std::declval<Ts>()...})>> = true;
#pragma GCC diagnostic pop

template <class Class, class Result>
Class* class_of(Result (Class::*)());

/// Returns whether data precedes all listed fields, as that of an omitted base class does.
template <class T>
bool starts_with_unlisted_data() {
  // All members of a standard-layout type belong to one class.
  if constexpr (std::is_standard_layout_v<
                  T> || std::is_empty_v<T> || !std::is_default_constructible_v<T>) {
    return false;
  } else {
    auto object = T();
    const auto address = [](auto& x) {
      return reinterpret_cast<std::uintptr_t>(std::addressof(x));
    };
    const auto offsets = std::apply(
      [&](auto&... each) {
        return std::minmax<std::uintptr_t>({sizeof(T), address(each) - address(object)...});
      },
      object.quorate_fields());
    const auto start = std::is_polymorphic_v<T> ? std::max(sizeof(void*), alignof(T)) : 0;
    // A field outside the object belongs to a pointer, which isn't listed itself.
    return offsets.first > start && offsets.second == sizeof(T);
  }
}

/// Returns true if `T` or a base class has a member that the schema, with its `Fields`, omits.
template <class T, class... Fields>
bool has_unlisted_member(const std::tuple<Fields&...>*) {
  using declaring = std::remove_pointer_t<decltype(class_of(&T::quorate_fields))>;
  using member = any_member<T, Fields...>;
  using one_more_than_listed = std::tuple<member, std::conditional_t<true, member, Fields>...>;
  if constexpr (sizeof(T) > sizeof(declaring))
    return true;
  else if constexpr (!std::is_aggregate_v<T>)
    return starts_with_unlisted_data<T>();
  else // Counting fails if the first base class is empty, or has a constructor.
    return takes_initializers<
             T,
             one_more_than_listed> || (!takes_initializers<T, std::tuple<member>> && starts_with_unlisted_data<T>());
}

// -- containers -----------------------------------------------------------------------------------

template <template <class...> class Container, class... Ts>
Container<Ts...>* as_instance_of(Container<Ts...>*);

template <class T, template <class...> class Container, class = void>
inline constexpr std::size_t base_size = 0;
template <class T, template <class...> class Container>
inline constexpr std::size_t base_size<
  T, Container, std::void_t<decltype(as_instance_of<Container>(std::declval<T*>()))>> =
  sizeof(*as_instance_of<Container>(std::declval<T*>()));

template <class T, template <class...> class... Containers>
inline constexpr std::size_t largest_base_size = std::max({base_size<T, Containers>...});

/// Returns what is lost because only the elements of the container `T` are stored, or null.
template <class T>
constexpr const char* unstored_part_of() {
  constexpr auto standard_size = largest_base_size<
    T, std::vector, std::deque, std::list, std::basic_string, std::set, std::multiset, std::map,
    std::multimap, std::unordered_set, std::unordered_multiset, std::unordered_map,
    std::unordered_multimap>;
  if constexpr (standard_size != 0)
    return sizeof(T) > standard_size ? "its other members" : nullptr;
  else if constexpr (fields::is_ring_buffer<T>::value)
    return "its capacity";
  else
    return fields::lists_fields<fields::writer, T>::value ? "other fields of its inspect" : nullptr;
}

template <class Qualified, class... Outer>
constexpr bool recurses_without_struct();

template <class... Outer, template <class...> class List, class... Ts>
constexpr bool any_recurses_without_struct(const List<Ts...>*) {
  return (recurses_without_struct<Ts, Outer...>() || ...);
}
template <class... Outer, class T, std::size_t Size>
constexpr bool any_recurses_without_struct(const std::array<T, Size>*) {
  return recurses_without_struct<T, Outer...>();
}

/// A layout can only refer to an enclosing struct, so such a type has no layout.
template <class Qualified, class... Outer>
constexpr bool recurses_without_struct() {
  using type = std::remove_const_t<Qualified>;
  if constexpr ((std::is_same_v<type, Outer> || ...))
    return true;
  else if constexpr (fields::has_codec<type>)
    return recurses_without_struct<fields::stored_as<type>, type, Outer...>();
  else if constexpr (fields::is_tuple<type>::value || fields::is_variant<type>::value
                     || fields::is_optional<type>::value)
    return any_recurses_without_struct<Outer...>(static_cast<const type*>(nullptr));
  else if constexpr (fields::is_container<type>::value && !fields::has_schema<type>::value)
    return recurses_without_struct<typename type::value_type, type, Outer...>();
  else
    return false;
}

} // namespace quorate::detail
