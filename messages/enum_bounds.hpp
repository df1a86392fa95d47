// The valid range of each enumeration. Decoders reject other values, so no switch ever sees an
// unknown enumerator.
//
// Every decoded enumeration has a specialization next to its definition. The specializations for
// public enumerations are in runtime/base/enums.hpp.
#pragma once

namespace quorate::base {

/// Declared only: an enumeration without a specialization doesn't compile in a decoder.
template <class Enum>
struct enum_bounds;

/// Every value from `First` to `Last` is an enumerator.
template <class Enum, Enum First, Enum Last>
struct contiguous_enum_range {
  static constexpr Enum first = First;
  static constexpr Enum last = Last;
};

} // namespace quorate::base
