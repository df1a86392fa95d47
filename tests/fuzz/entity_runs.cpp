// Fuzz targets for the decoders of entity messages.
#include "quorate/entities/fields.hpp"
#include "api/durable/json_input.hpp"
#include "runtime/base/check.hpp"
#include "runtime/schema/conversion.hpp"
#include "runtime/schema/layout_json.hpp"
#include "tests/durable/json_sample.hpp"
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

/// An accepted message must print as JSON that means the same message.
void run_json(std::string_view bytes) {
  static const auto type = detail::json_type_of<json_tests::sample>();
  static const auto layout = durable::parse_layout(type.description->layout);
  const auto read = [](std::string_view text) {
    const auto tagged = api::from_json(type, layout, text, api::json_source::request);
    return tagged ? durable::to_canonical(layout, tagged->substr(type.description->tag.size()))
                  : std::nullopt;
  };
  const auto first = read(bytes);
  if (!first)
    return;
  const auto printed = durable::to_api_json(layout, type.description->tag + *first);
  QUORATE_CHECK(printed && read(*printed) == first, "printed", printed.value_or(""));
}

} // namespace quorate::fuzz
