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

/// The bytes of an object that its known members occupy.
class member_extents {
public:
  /// Adds a member of `object`.
  void add(const void* object, const void* member, std::size_t size) {
    const auto start = reinterpret_cast<std::uintptr_t>(member)
                       - reinterpret_cast<std::uintptr_t>(object);
    extents_.emplace_back(start, size);
  }
  template <class... Members>
  void add_all([[maybe_unused]] const void* object, const std::tuple<Members&...>& members) {
    std::apply([&](auto&... each) { (add(object, std::addressof(each), sizeof each), ...); },
               members);
  }

  /// Returns whether a `T` has further bytes that are too many to be padding, or the pointer to its
  /// virtual functions.
  template <class T>
  bool leave_gap_in() {
    constexpr auto gap_min = alignof(T) + (std::is_polymorphic_v<T> ? sizeof(void*) : 0);
    extents_.emplace_back(sizeof(T), 0);
    std::sort(extents_.begin(), extents_.end());
    // A field outside the object belongs to a pointer or an accessor, whose member is unknown.
    if (std::is_empty_v<T> || extents_.back().first > sizeof(T))
      return false;
    std::size_t end = 0;
    for (const auto& [start, size] : extents_) {
      if (start >= end + gap_min)
        return true;
      end = std::max(end, start + size);
    }
    return false;
  }

private:
  std::vector<std::pair<std::size_t, std::size_t>> extents_;
};

template <class T, class = void>
inline constexpr bool lists_unstored = false;
template <class T>
inline constexpr bool
  lists_unstored<T, std::void_t<decltype(std::declval<T&>().quorate_unstored())>> = true;

/// The class that has the `QUORATE_NOT_STORED` of `T`, if there is one.
template <class T>
using unstored_list = std::conditional_t<
  lists_unstored<T>, T, fields::with_unstored<typename fields::source_of<T>::type>>;

/// Returns whether `T` has data besides its `listed` members and those that aren't stored.
template <class T>
bool has_unlisted_data(member_extents listed) {
  if constexpr (lists_unstored<unstored_list<T>>) {
    auto object = unstored_list<T>();
    listed.add_all(std::addressof(object), object.quorate_unstored());
  }
  return listed.leave_gap_in<T>();
}

/// Returns true if `T` or a base class has a member that the schema, with its `Fields`, omits. In
/// an aggregate, counting also finds a member that is smaller than the padding.
template <class T, class... Fields>
bool has_unlisted_member(const std::tuple<Fields&...>*) {
  using member = any_member<T, Fields...>;
  using one_more_than_listed = std::tuple<member, std::conditional_t<true, member, Fields>...>;
  if constexpr (std::is_aggregate_v<T> && !lists_unstored<unstored_list<T>>)
    if (takes_initializers<T, one_more_than_listed>)
      return true;
  if constexpr (std::is_default_constructible_v<T>) {
    auto object = T();
    member_extents listed;
    listed.add_all(std::addressof(object), object.quorate_fields());
    return has_unlisted_data<T>(std::move(listed));
  } else {
    return false;
  }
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
  if constexpr (lists_unstored<unstored_list<T>>)
    return nullptr;
  else if constexpr (standard_size != 0)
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
