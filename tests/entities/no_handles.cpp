// With QUORATE_WRITE_HANDLE, this file must fail to compile, because an actor handle can't be a
// field of an entity message. The test checks the compiler's error message.
#include "quorate/entities/fields.hpp"

#ifdef QUORATE_WRITE_HANDLE
bool write_actor(quorate::fields::writer& f, caf::actor& x) {
  return quorate::fields::visit(f, x);
}
#endif
