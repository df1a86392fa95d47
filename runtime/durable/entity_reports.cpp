#include "runtime/durable/entity_reports.hpp"

#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

std::string take_report_field(std::string_view& rest) {
  const auto field = rest.substr(0, rest.find('/'));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return kv::unescape_name(field).value_or("");
}

} // namespace

key_range entity_report_keys(const std::string& set) {
  const auto keys = kv::prefix_range(
    sharding::shard_keys{set}.health_report_key(sharding::shard_key_kind::troubled_entities));
  return {keys.from, keys.to};
}

std::optional<std::string> write_entity_report(const std::vector<troubled_entity>& entities) {
  if (entities.empty())
    return std::nullopt;
  std::string out;
  for (const auto& each : entities)
    for (const auto field :
         {to_string(each.check), std::string_view{each.key}, std::string_view{each.message}})
      out.append(kv::escape_name(field)) += '/';
  return out;
}

std::vector<troubled_entity> read_entity_reports(const std::vector<key_value>& records) {
  std::vector<troubled_entity> out;
  for (const auto& record : records) {
    const auto process = kv::unescape_name(record.key.substr(record.key.rfind('/') + 1));
    for (std::string_view rest = record.value; !rest.empty();) {
      const auto name = take_report_field(rest);
      const auto key = take_report_field(rest);
      const auto message = take_report_field(rest);
      for (const auto check : all_health_checks)
        if (to_string(check) == name)
          out.push_back({check, process.value_or(""), key, message});
    }
  }
  return out;
}

} // namespace quorate::durable
