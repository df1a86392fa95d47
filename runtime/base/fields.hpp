// The interface shared by all inspectors: `f.object(x).fields(f.field("name", x.name), ...)`.
//
// Thread safety: none; an inspector belongs to one function call.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate::base {

/// A field's name and a reference to its value.
template <class T>
struct named_field {
  std::string_view name;
  T& value;
};

/// Returned by `object()`. Visits the fields in order, and stops at the first failure.
template <class Inspector>
class field_list {
public:
  explicit field_list(Inspector& inspector) : inspector_(&inspector) {
    // nop
  }

  template <class... Ts>
  bool fields(named_field<Ts>... each) {
    inspector_->begin_object();
    bool done = (inspector_->visit_field(each.name, each.value) && ...);
    inspector_->end_object();
    return done;
  }

private:
  Inspector* inspector_;
};

/// Base of the inspectors (the curiously recurring template pattern).
template <class Derived>
class inspector_base {
public:
  template <class T>
  field_list<Derived> object(T&) {
    return field_list<Derived>{static_cast<Derived&>(*this)};
  }

  template <class T>
  named_field<T> field(std::string_view name, T& value) {
    return {name, value};
  }
};

/// Inspects a const message. `inspect` takes a mutable reference only for the decoder's sake; the
/// inspectors that encode or print never modify the message.
template <class Inspector, class T>
bool inspect_read_only(Inspector& f, const T& x) {
  return inspect(f, const_cast<T&>(x)); // NOLINT: see above
}

/// Detects classes with custom serialization: `void save(encoder&) const`, and `bool
/// load(decoder&)`, which rejects input that violates the class's invariants. They encode like
/// structs.
template <class T, class Encoder, class = void>
inline constexpr bool has_save_method = false;

template <class T, class Encoder>
inline constexpr bool has_save_method<
  T, Encoder,
  std::void_t<decltype(std::declval<const T&>().save(std::declval<Encoder&>()))>> = true;

template <class T, class Decoder, class = void>
inline constexpr bool has_load_method = false;

template <class T, class Decoder>
inline constexpr bool has_load_method<
  T, Decoder, std::void_t<decltype(std::declval<T&>().load(std::declval<Decoder&>()))>> = true;

/// True for integers that get a varint; `bool` and one-byte integers are one byte each.
template <class T>
inline constexpr bool encodes_as_varint = std::is_integral_v<T> && (sizeof(T) > 1);

template <class T>
inline constexpr bool encodes_as_one_byte = std::is_integral_v<T> && sizeof(T) == 1;

} // namespace quorate::base
