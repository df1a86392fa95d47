// Must not compile. The test checks the compiler's error message.
#include "quorate/entities/fields.hpp"

bool write_actor(quorate::fields::writer& f, caf::actor& x) {
  return quorate::fields::visit(f, x);
}
