// Fuzz targets for the decoders of entity messages.
#include "quorate/entities/fields.hpp"
#include "actors/durable/json_input.hpp"
#include "actors/durable/query_input.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/schema/conversion.hpp"
#include "runtime/schema/layout_json.hpp"
#include "tests/durable/json_sample.hpp"
#include "tests/entities/order.hpp"
#include "tests/fuzz/targets.hpp"

#include <nlohmann/json.hpp>

#include <string>

namespace quorate::fuzz {

void run_fields(std::string_view bytes) {
  entity_tests::order x;
  if (!fields::read(bytes, x))
    return;
  std::string again;
  QUORATE_CHECK(fields::write(x, again, bytes.size()) && again == bytes);
}

namespace {

/// Builds a document with the shared reader alone.
nlohmann::json to_document(std::string_view value) {
  if (value.front() == '"')
    return base::decode_json_string(value);
  if (value.front() != '{' && value.front() != '[')
    return nlohmann::json::parse(value);
  auto out = value.front() == '{' ? nlohmann::json::object() : nlohmann::json::array();
  base::json_parts parts{value};
  for (auto part = parts.next(); !part.empty(); part = parts.next())
    if (out.is_array())
      out.push_back(to_document(part));
    else
      out[base::decode_json_string(part)] = to_document(parts.next());
  return out;
}

/// The reader must agree with the library, which refuses only lone surrogates in addition.
void check_json_reader(std::string_view bytes) {
  const auto value = base::read_json_body(bytes);
  if (!value)
    return;
  const auto ours = to_document(*value);
  const auto theirs = nlohmann::json::parse(*value, nullptr, false);
  QUORATE_CHECK(theirs.is_discarded() ? value->find("\\u") != value->npos : ours == theirs);
}

/// An accepted message must print as JSON that means the same message.
template <class Message>
void check_json_conversion(std::string_view bytes) {
  static const auto type = detail::json_type_of<Message>();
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
  QUORATE_CHECK(printed.has_value());
  // A time in the first hours of 1970 prints as a count that a request must not have.
  const auto again = api::from_json(type, layout, *printed, api::json_source::request);
  if (again || again.error().message.find("another unit") == std::string::npos)
    QUORATE_CHECK(read(*printed) == first, "printed", *printed);
}

/// No value of a query's parameter may set a further field.
void check_query_value(std::string_view bytes) {
  static const auto layout = durable::parse_layout(detail::description_of<json_tests::sample>());
  for (std::size_t index = 0; index < layout.members.size(); ++index) {
    const auto name = durable::json_name_of(durable::layout_cursor{layout}, index);
    if (const auto text = api::add_query_fields(layout, "{}", {{name, std::string{bytes}}}))
      QUORATE_CHECK(base::json_parts{*text}.count() == 2, "text", *text);
  }
}

} // namespace

void run_json(std::string_view bytes) {
  check_json_reader(bytes);
  check_query_value(bytes);
  check_json_conversion<json_tests::sample>(bytes);
  check_json_conversion<json_tests::upload>(bytes);
}

} // namespace quorate::fuzz
