#include "api/durable/value_import.hpp"

#include "api/durable/json_input.hpp"
#include "platform/json_text.hpp"

#include <algorithm>
#include <utility>

namespace quorate::api {

namespace {

result<std::size_t> find_imported_version(const stored_versions& versions,
                                          const durable::imported_value& value) {
  std::string known;
  const auto current = durable::split_tag(versions.versions().front()->tag);
  for (std::size_t index = 0; index < versions.versions().size(); ++index) {
    const auto& tag = versions.versions()[index]->tag;
    const auto type = durable::split_tag(tag);
    if (type.type == (value.type.empty() ? current.type : value.type)
        && (value.version ? type.version == *value.version : index == 0))
      return index;
    known += (index == 0 ? "" : ", ") + durable::describe_tag(tag);
  }
  return make_error(errc::invalid_argument,
                    "The fields 'type' and 'version' must name one of " + known + '.');
}

} // namespace

error within_field(const std::string& field, error reason) {
  constexpr std::string_view whole_value = "The JSON value";
  const std::string start = std::string{platform::field_error_start} + field;
  auto& text = reason.message;
  if (is_field_error(reason))
    text.replace(0, platform::field_error_start.size(),
                 start + (text[platform::field_error_start.size()] == '[' ? "" : "."));
  else if (text.rfind(whole_value, 0) == 0)
    text.replace(0, whole_value.size(), start + '\'');
  else
    text.insert(0, start + "' is invalid: ");
  return reason;
}

result<std::string> import_value(const stored_versions& versions, const detail::json_type& written,
                                 const durable::imported_value& value, const std::string& field) {
  const auto index = find_imported_version(versions, value);
  if (!index)
    return index.error();
  const auto& type = versions.types()[*index];
  auto local = from_json(*index == 0 ? written : detail::json_type{&type.description()},
                         type.local_layout(), value.json, json_source::import);
  if (local && *index != 0)
    local = versions.upgrade({*index, std::move(*local)});
  auto stored = local ? versions.types().front().write(std::move(*local)) : local;
  return stored ? stored : within_field(field, stored.error());
}

} // namespace quorate::api
