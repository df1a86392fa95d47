#pragma once

#include <type_traits>

namespace quorate::base {

/// True if `T` is one of `Ts`.
template <class T, class... Ts>
inline constexpr bool is_one_of = (std::is_same_v<T, Ts> || ...);

} // namespace quorate::base
