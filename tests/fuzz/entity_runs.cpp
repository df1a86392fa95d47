// Fuzz target for the decoder of entity messages.
#include "quorate/entities/fields.hpp"
#include "runtime/base/check.hpp"
#include "tests/entities/order.hpp"
#include "tests/fuzz/targets.hpp"

#include <string>

namespace quorate::fuzz {

void run_fields(std::string_view bytes) {
  entity_tests::order x;
  if (!fields::read(bytes, x))
    return;
  std::string again;
  QUORATE_CHECK(fields::write(x, again, bytes.size()) && again == bytes);
}

} // namespace quorate::fuzz
