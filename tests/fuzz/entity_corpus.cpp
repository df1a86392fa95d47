// Seed corpus of encoded entity messages.
#include "quorate/entities/fields.hpp"
#include "tests/entities/order.hpp"
#include "tests/fuzz/corpora.hpp"

namespace quorate::fuzz {

std::vector<std::string> fields_corpus() {
  std::vector<std::string> out;
  for (const auto& x : {entity_tests::order{}, entity_tests::make_fully_populated_order()}) {
    out.emplace_back();
    fields::write(x, out.back(), std::size_t{1} << 20);
  }
  return out;
}

} // namespace quorate::fuzz
