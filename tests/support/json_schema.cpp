#include "tests/support/json_schema.hpp"

#define VALIJSON_USE_EXCEPTIONS 1
#include <nlohmann/json.hpp>

namespace valijson::adapters {
class NlohmannJsonArray;
class NlohmannJsonObject;
} // namespace valijson::adapters

// These classes don't convert to JSON. Otherwise nlohmann::json would look for their iterators
// while those are incomplete, which GCC 16's `std::begin` doesn't allow.
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonArray> {};
template <>
struct nlohmann::adl_serializer<valijson::adapters::NlohmannJsonObject> {};

#include <valijson/adapters/nlohmann_json_adapter.hpp>
#include <valijson/schema.hpp>
#include <valijson/schema_parser.hpp>
#include <valijson/validator.hpp>

#include <fstream>

namespace quorate::app {

namespace {

/// Replaces each `$ref` by its target, because Valijson resolves no relative file names.
void inline_references(nlohmann::json& schema, const std::string& folder) {
  if (schema.is_object() && schema.contains("$ref")) {
    const std::string reference = schema["$ref"];
    const auto hash = reference.find('#');
    const auto file = nlohmann::json::parse(
      std::ifstream{folder + '/' + reference.substr(0, hash)});
    schema["allOf"].push_back(file.at(nlohmann::json::json_pointer{reference.substr(hash + 1)}));
    schema.erase("$ref");
  }
  if (schema.is_structured())
    for (auto& child : schema)
      inline_references(child, folder);
}

} // namespace

std::vector<std::string> violations(const nlohmann::json& value, const std::string& folder) {
  const auto name = value.value("schema", "");
  std::ifstream file{folder + '/' + name.substr(0, name.find('/')) + ".json"};
  if (!file)
    return {"there is no schema for '" + name + "'"};
  auto document = nlohmann::json::parse(file);
  inline_references(document, folder);
  return violations_of(document, value);
}

std::vector<std::string> violations_of(const nlohmann::json& document,
                                       const nlohmann::json& value) {
  using adapter = valijson::adapters::NlohmannJsonAdapter;
  valijson::Schema schema;
  valijson::SchemaParser{}.populateSchema(adapter{document}, schema);
  valijson::ValidationResults results;
  std::vector<std::string> out;
  if (valijson::Validator{}.validate(schema, adapter{value}, &results))
    return out;
  for (const auto& each : results) {
    auto& line = out.emplace_back();
    for (const auto& step : each.context)
      line += step;
    line += ": " + each.description;
  }
  return out;
}

} // namespace quorate::app
