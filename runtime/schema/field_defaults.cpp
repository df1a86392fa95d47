#include "runtime/schema/field_defaults.hpp"

namespace quorate::durable {

namespace {

// NOLINTNEXTLINE(misc-no-recursion): up to `layout_depth_max`.
void add_struct_paths(const layout& type, const std::string& path,
                      std::map<const layout*, std::string>& out) {
  if (type.kind == layout_kind::structure)
    out.emplace(&type, path);
  for (std::size_t i = 0; i < type.members.size(); ++i)
    add_struct_paths(type.members[i], path + '/' + std::to_string(i), out);
}

// NOLINTNEXTLINE(misc-no-recursion): up to `layout_depth_max`.
void set_defaults_at(layout& type, const std::string& path, const field_defaults& defaults) {
  const auto found = type.kind == layout_kind::structure ? defaults.find(path) : defaults.end();
  for (std::size_t i = 0; i < type.members.size(); ++i) {
    if (found != defaults.end() && i < found->second.size())
      type.members[i].default_value = found->second[i];
    set_defaults_at(type.members[i], path + '/' + std::to_string(i), defaults);
  }
}

} // namespace

std::map<const layout*, std::string> nested_struct_paths(const layout& type) {
  std::map<const layout*, std::string> out;
  add_struct_paths(type, "", out);
  if (!contains(type, [](const layout& x) { return x.kind == layout_kind::recursion; }))
    out.erase(&type);
  return out;
}

field_defaults field_defaults_of(const layout& recorded) {
  field_defaults out;
  for (const auto& [type, path] : nested_struct_paths(recorded))
    for (const auto& member : type->members)
      out[path].push_back(member.default_value);
  return out;
}

void set_field_defaults(layout& recorded, const field_defaults& defaults) {
  set_defaults_at(recorded, "", defaults);
}

bool are_defaults(const field_defaults& defaults, const std::string& path, std::size_t first,
                  std::string_view bytes) {
  const auto found = defaults.find(path);
  for (auto i = first; found != defaults.end() && i < found->second.size(); ++i) {
    const auto& value = found->second[i];
    if (value.empty() || bytes.substr(0, value.size()) != value)
      break;
    bytes.remove_prefix(value.size());
  }
  return bytes.empty();
}

} // namespace quorate::durable
