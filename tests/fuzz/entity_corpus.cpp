// Seed corpus of encoded entity messages.
#include "quorate/entities/fields.hpp"
#include "tests/durable/json_sample.hpp"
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

std::vector<std::string> json_corpus() {
  const std::string full = json_tests::full_sample_json;
  return {
    "{}", full, R"({"parts":[)" + full + R"(,{"count":5e0,"box":5,"text":"\ud83d\ude00"}]})",
    R"({"name":"n","owner":1,"content":"/wA=","taken":"2027-06-01T12:00:00.5+02:00","seen":"2027-06-01 12:00:00Z","day":1811851200,"digest":"_wA"})"};
}

} // namespace quorate::fuzz
