#include "runtime/schema/protobuf_checks.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/schema/protobuf_json.hpp"
#include "runtime/schema/protobuf_layout.hpp"

#include <algorithm>
#include <vector>

namespace quorate::durable::protobuf {

namespace {

bool is_hidden_alternative(const layout& type, const layout& field) {
  const auto oneof = type_of(field).oneof;
  return !oneof.empty() && !mutated(mutant::types_oneof_unchecked)
         && std::any_of(type.members.begin(), type.members.end(), [oneof](const layout& x) {
              return !x.is_absent && type_of(x).oneof == oneof;
            });
}

bool has_oneof(const layout& type) {
  return std::ranges::any_of(
    type.members, [](const layout& x) { return !x.is_absent && !type_of(x).oneof.empty(); });
}

std::string full_name_of(const layout& type, const layout& field) {
  return name_of(type) + '.' + (field.names.empty() ? "" : field.names.front());
}

/// Returns, by index, the types whose messages can have no finding at any depth. That takes time in
/// proportion to the schema, so the result is empty unless the message is much larger.
std::vector<bool> find_harmless_types(const layout& schema, std::size_t message_bytes) {
  constexpr std::size_t bytes_per_field_min = 64;
  const auto& types = schema.members;
  std::size_t field_count = 0;
  for (const auto& type : types)
    field_count += type.members.size();
  if (message_bytes < bytes_per_field_min * field_count)
    return {};
  std::vector<std::vector<std::size_t>> users(types.size());
  std::vector<std::size_t> pending;
  for (std::size_t index = 0; index < types.size(); ++index) {
    if (has_oneof(types[index]) || may_have_problem(types[index]))
      pending.push_back(index);
    for (const auto& field : types[index].members)
      if (const auto target = type_of(field).target; target < types.size())
        users[target].push_back(index);
  }
  std::vector<bool> out(types.size(), true);
  while (!pending.empty()) {
    const auto index = pending.back();
    pending.pop_back();
    if (out[index])
      pending.insert(pending.end(), users[index].begin(), users[index].end());
    out[index] = false;
  }
  return out;
}

// NOLINTNEXTLINE(misc-no-recursion): up to `depth_max`.
void inspect_fields(const layout& schema, const std::vector<bool>& is_harmless, std::size_t index,
                    std::string_view bytes, std::size_t depth, findings& out) {
  if (index < is_harmless.size() && is_harmless[index])
    return;
  const auto& type = type_at(schema, index);
  for (wire_field next; depth <= depth_max && !bytes.empty() && take_field(bytes, next);) {
    const auto& field = member_numbered(type, next.number);
    if (!exists(field)) {
      out.may_hide_alternative = out.may_hide_alternative
                                 || (!is_extension(type, next.number) && has_oneof(type));
    } else if (field.is_absent) {
      if (is_hidden_alternative(type, field))
        out.hidden_alternative = full_name_of(type, field);
    } else if (!next.value.bytes.empty() && field.detail.find('#') != std::string::npos) {
      const auto target_index = type_of(field).target;
      const auto& target = type_at(schema, target_index);
      if (target.kind == enum_type)
        continue;
      const bool was_valid = out.invalid_field.empty();
      if (const auto* problem = problem_of_well_known(target, next.value.bytes);
          was_valid && problem != nullptr)
        out.invalid_field = ' ' + std::string{problem};
      inspect_fields(schema, is_harmless, target_index, next.value.bytes, depth + 1, out);
      if (was_valid && !out.invalid_field.empty())
        out.invalid_field.insert(0, name_of(field) + (out.invalid_field.find(' ') == 0 ? "" : "."));
    }
  }
}

} // namespace

void inspect_message(const layout& recorded, std::string_view bytes, findings& out) {
  inspect_fields(recorded, find_harmless_types(recorded, bytes.size()), 0, bytes, 0, out);
}

} // namespace quorate::durable::protobuf
