// Serialization of `principal`, which accompanies requests and prefixes log commands.
#pragma once

#include "quorate/principal.hpp"
#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"

namespace quorate {

inline bool is_trusted(const principal& x) noexcept {
  return x.by == proof::trusted;
}

template <class Inspector>
inspected<Inspector, principal> inspect(Inspector& f, principal& x) {
  return f.object(x).fields(f.field("by", x.by), f.field("user", x.user),
                            f.field("revision", x.revision),
                            f.field("needs_rights", x.needs_rights));
}

template <>
struct base::enum_bounds<proof>
  : base::contiguous_enum_range<proof, proof::trusted, proof::connection> {};

} // namespace quorate
