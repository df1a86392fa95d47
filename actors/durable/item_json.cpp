#include "actors/durable/item_json.hpp"

#include "actors/durable/row_key_json.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/row_set.hpp"
#include "runtime/schema/stored_type.hpp"

#include <utility>

namespace quorate::api {

void item_json::add_to(durable::sql::apply_request& request) {
  using durable::sql::item_kind;
  const std::lock_guard guard{mutex_};
  if (std::exchange(layouts_, request.layouts) != request.layouts)
    converters_.clear();
  for (auto& write : request.writes) {
    const auto& [kind, entity, name] = write.key;
    if (write.value.empty() || (kind != item_kind::state && kind != item_kind::row))
      continue;
    const auto tag = durable::split_tag(write.value.view());
    write.type = durable::type_path(tag.type, tag.version);
    if (const auto& converter = converter_of(write.type))
      write.json = to_database_json(
        converter->convert(write.value.view(), durable::json_form::api).value_or(""));
    if (kind != item_kind::row)
      continue;
    const auto [table, encoded_key] = durable::split_row_key(name);
    write.table = table;
    write.row_key_json = to_database_json(
      row_key_to_json(encoded_key, durable::json_form::api).value_or(""));
  }
}

const std::optional<durable::json_converter>& item_json::converter_of(const std::string& type) {
  const auto [converter, is_new] = converters_.try_emplace(type);
  if (const auto layout = is_new ? layouts_->find(type) : layouts_->end();
      layout != layouts_->end())
    converter->second.emplace(layout->second);
  return converter->second;
}

} // namespace quorate::api
