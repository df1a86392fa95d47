#include "actors/durable/value_import.hpp"

#include "actors/durable/json_input.hpp"
#include "actors/durable/json_values.hpp"
#include "runtime/base/text/json_text.hpp"
#include "runtime/schema/layout_json.hpp"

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

/// Returns the value as any release of the type could have stored it.
result<std::string> read_exported(const durable::stored_type& type, std::string_view json) {
  const auto text = base::read_json_body(json);
  if (!text)
    return text.error();
  if (const auto escaped = escaped_in(*text, durable::escaped_value_name); !escaped.empty()) {
    auto stored = base64_in(escaped);
    if (!stored || !type.matches(*stored))
      return make_error(errc::invalid_argument, "The JSON value has an invalid escape.");
    return std::move(*stored);
  }
  const auto fields = from_exported_json(type.description(), type.recorded_layout(), *text);
  if (fields)
    return type.framed_tag() + *fields;
  auto failure = fields.error();
  if (is_field_error(failure))
    failure.message +=
      " If another release has exported this value, let a host of that release join the set, and import while it runs.";
  return failure;
}

/// Returns a value of the first version as a handler would write it, with its unknown fields.
result<std::string> normalize(const durable::stored_type& type, const detail::json_type& written,
                              const local_value& value, std::string_view exported) {
  auto local = written.normalize != nullptr ? written.normalize(value.bytes.view())
                                            : std::string{value.bytes.view()};
  return local ? type.write(std::move(*local), value.had_unknown_fields ? exported : "") : local;
}

result<std::string> import_version(const stored_versions& versions,
                                   const detail::json_type& written, std::size_t index,
                                   const durable::stored_type& type, std::string_view json) {
  const auto exported = read_exported(type, json);
  const auto value = exported ? to_local(type, index, *exported) : exported.error();
  if (!value)
    return value.error();
  if (index == 0)
    return normalize(type, written, *value, *exported);
  if (value->had_unknown_fields)
    return make_error(errc::malformed, "The JSON value has a field that the upgrade would lose.");
  auto upgraded = versions.upgrade(*value);
  return upgraded ? versions.types().front().write(std::move(*upgraded)) : upgraded;
}

result<std::string> convert_message(const durable::stored_type& type, std::string_view json) {
  const auto exported = read_exported(type, json);
  const auto value = exported ? to_local(type, 0, *exported) : exported.error();
  if (!value)
    return value.error();
  // Only a release with all fields that have values can deliver the message.
  const auto stored = value->had_unknown_fields
                        ? type.from_sender(*exported, {false, type.recorded_layout()})
                        : type.from_local(value->bytes);
  return stored ? result<std::string>{std::string{stored->view()}} : stored.error();
}

} // namespace

error within_field(const std::string& field, error reason) {
  constexpr std::string_view whole_value = "The JSON value";
  const std::string start = std::string{base::field_error_start} + field;
  auto& text = reason.message;
  if (is_field_error(reason))
    text.replace(0, base::field_error_start.size(),
                 start + (text[base::field_error_start.size()] == '[' ? "" : "."));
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
  auto stored = versions.current().convert(
    versions.types()[*index], [&](const durable::stored_type& type) {
      return import_version(versions, written, *index, type, value.json);
    });
  return stored ? stored : within_field(field, stored.error());
}

result<std::string> import_message(const current_types& current, const durable::stored_type& type,
                                   std::string_view json) {
  return current.convert(type, [json](const auto& x) { return convert_message(x, json); });
}

bool have_same_export(const durable::stored_type& type, std::string_view a, std::string_view b) {
  const auto export_of = [&type](std::string_view stored) {
    const auto framed = type.matches(stored) ? type.as_framed(stored) : make_error(errc::malformed);
    return framed ? durable::to_comparable_json(type.recorded_layout(),
                                                durable::split_tag(*framed).fields)
                  : std::nullopt;
  };
  const auto first = export_of(a);
  return first && first == export_of(b);
}

} // namespace quorate::api
