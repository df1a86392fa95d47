#include "runtime/base/mutants.hpp"

#ifdef QUORATE_CHECKED

namespace quorate::base {

namespace {

mutant active_mutant = mutant::none;

} // namespace

bool mutated(mutant m) noexcept {
  return active_mutant == m;
}

void set_mutant(mutant m) noexcept {
  active_mutant = m;
}

} // namespace quorate::base

#endif
