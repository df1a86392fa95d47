// Variant operations for inspectors, which are instantiated for every alternative of every message.
// These functions compile faster than `std::visit` and the assignment of a variant.
//
// Thread safety: free functions without shared state.
#pragma once

#include <cstddef>
#include <utility>
#include <variant>

namespace quorate::base {

template <class Variant, class Visitor, std::size_t... Is>
bool visit_alternative(Variant& x, const Visitor& visitor, std::index_sequence<Is...>) {
  bool result = false;
  const auto index = x.index();
  static_cast<void>(((index == Is && (result = visitor(*std::get_if<Is>(&x)), true)) || ...));
  return result;
}

/// Returns `visitor(alternative)` for the active alternative, or false if `x` has no value.
template <class Variant, class Visitor>
bool visit_alternative(Variant& x, const Visitor& visitor) {
  return visit_alternative(x, visitor, std::make_index_sequence<std::variant_size_v<Variant>>{});
}

template <class Variant, class Visitor, std::size_t... Is>
bool emplace_alternative(Variant& x, std::size_t index, const Visitor& visitor,
                         std::index_sequence<Is...>) {
  bool result = false;
  static_cast<void>(((index == Is && (result = visitor(x.template emplace<Is>()), true)) || ...));
  return result;
}

/// Value-initializes the alternative at `index` and returns `visitor(alternative)`, or returns
/// false if `index` is out of range.
template <class Variant, class Visitor>
bool emplace_alternative(Variant& x, std::size_t index, const Visitor& visitor) {
  return emplace_alternative(x, index, visitor,
                             std::make_index_sequence<std::variant_size_v<Variant>>{});
}

} // namespace quorate::base
