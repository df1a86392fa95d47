// Type traits for the fields of entity messages.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

// Forward declarations, so that this header needs no CAF header. Which of these types exist depends
// on the CAF version.
namespace caf {

class actor;
class actor_addr;
class error;
class message;
class response_promise;
struct down_msg;
struct exit_msg;
template <class>
class intrusive_ptr;
template <class>
class weak_intrusive_ptr;
template <class...>
class typed_actor;
template <class...>
class typed_response_promise;

namespace meta {

struct annotation;
template <class>
struct load_callback_t;
template <class>
struct save_callback_t;

} // namespace meta
} // namespace caf

namespace quorate::fields {

/// Whether the type refers to an actor or a request within this process.
template <class T>
struct is_handle
  : std::disjunction<std::is_same<T, caf::actor>, std::is_same<T, caf::actor_addr>,
                     std::is_same<T, caf::error>, std::is_same<T, caf::message>,
                     std::is_same<T, caf::response_promise>, std::is_same<T, caf::down_msg>,
                     std::is_same<T, caf::exit_msg>> {};
template <class T>
struct is_handle<caf::intrusive_ptr<T>> : std::true_type {};
template <class T>
struct is_handle<caf::weak_intrusive_ptr<T>> : std::true_type {};
template <class... Ts>
struct is_handle<caf::typed_actor<Ts...>> : std::true_type {};
template <class... Ts>
struct is_handle<caf::typed_response_promise<Ts...>> : std::true_type {};

/// Detects the annotations, such as `type_name`, that CAF 0.17's `inspect` passes along with the
/// fields.
template <class T, bool = std::is_class_v<T>>
struct is_annotation : std::false_type {};
template <class T>
struct is_annotation<T, true> : std::is_base_of<caf::meta::annotation, T> {};

template <class T>
struct is_load_callback : std::false_type {};
template <class Function>
struct is_load_callback<caf::meta::load_callback_t<Function>> : std::true_type {};

template <class T>
struct is_save_callback : std::false_type {};
template <class Function>
struct is_save_callback<caf::meta::save_callback_t<Function>> : std::true_type {};

template <class T>
struct is_text : std::is_same<T, std::string> {};

template <class T>
struct is_duration : std::false_type {};
template <class Rep, class Period>
struct is_duration<std::chrono::duration<Rep, Period>> : std::true_type {};

template <class T>
struct is_system_time : std::false_type {};
template <class Duration>
struct is_system_time<std::chrono::time_point<std::chrono::system_clock, Duration>>
  : std::true_type {};

template <class T>
struct is_optional : std::false_type {};
template <class T>
struct is_optional<std::optional<T>> : std::true_type {};

template <class T>
struct is_variant : std::false_type {};
template <class... Ts>
struct is_variant<std::variant<Ts...>> : std::true_type {};

template <class T>
struct is_tuple : std::false_type {};
template <class... Ts>
struct is_tuple<std::tuple<Ts...>> : std::true_type {};
template <class A, class B>
struct is_tuple<std::pair<A, B>> : std::true_type {};
template <class T, std::size_t Size>
struct is_tuple<std::array<T, Size>> : std::true_type {};

template <class T, class = void>
struct is_container : std::false_type {};
template <class T>
struct is_container<
  T, std::void_t<typename T::value_type, decltype(std::declval<T&>().clear()),
                 decltype(std::declval<T&>().insert(std::declval<T&>().end(),
                                                    std::declval<typename T::value_type>()))>>
  : std::true_type {};

/// Whether a container drops the elements beyond its capacity, as `boost::circular_buffer` does.
template <class T, class = void>
struct is_ring_buffer : std::false_type {};
template <class T>
struct is_ring_buffer<
  T, std::void_t<decltype(std::declval<T&>().full()),
                 decltype(std::declval<T&>().set_capacity(std::declval<T&>().capacity() + 1))>>
  : std::true_type {};

/// Whether a type with a container's methods may also be a number, as a JSON document may.
template <class T>
struct is_document
  : std::conjunction<std::is_base_of<typename T::value_type, T>, std::is_convertible<T, double>,
                     std::is_convertible<std::nullptr_t, typename T::value_type>> {};

/// Whether the type is declared with `QUORATE_SCHEMA`.
template <class T, class = void>
struct has_schema : std::false_type {};
template <class T>
struct has_schema<T, std::void_t<decltype(T::quorate_schema())>> : std::true_type {};

template <class Inspector, class T, class = void>
struct lists_fields : std::false_type {};
template <class Inspector, class T>
struct lists_fields<Inspector, T,
                    std::void_t<decltype(inspect(std::declval<Inspector&>(), std::declval<T&>()))>>
  : std::true_type {};

/// The type into which a container's element is decoded. For a map, it is the pair with a non-const
/// key.
template <class T>
struct element {
  using type = T;
};
template <class Key, class Value>
struct element<std::pair<const Key, Value>> {
  using type = std::pair<Key, Value>;
};

} // namespace quorate::fields
