#include "runtime/schema/protobuf_checks.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/schema/protobuf_json.hpp"
#include "runtime/schema/protobuf_layout.hpp"

#include <algorithm>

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

// NOLINTNEXTLINE(misc-no-recursion): up to `depth_max`.
void inspect_fields(const layout& schema, const layout& type, std::string_view bytes,
                    std::size_t depth, findings& out) {
  for (wire_field next; depth <= depth_max && !bytes.empty() && take_field(bytes, next);) {
    const auto& field = member_numbered(type, next.number);
    if (!exists(field)) {
      out.may_hide_alternative = out.may_hide_alternative
                                 || (!is_extension(type, next.number) && has_oneof(type));
    } else if (field.is_absent) {
      if (is_hidden_alternative(type, field))
        out.hidden_alternative = full_name_of(type, field);
    } else if (!next.value.bytes.empty() && field.detail.find('#') != std::string::npos) {
      const auto& target = type_at(schema, type_of(field).target);
      if (target.kind == enum_type)
        continue;
      const bool was_valid = out.invalid_field.empty();
      if (const auto* problem = problem_of_well_known(target, next.value.bytes);
          was_valid && problem != nullptr)
        out.invalid_field = ' ' + std::string{problem};
      inspect_fields(schema, target, next.value.bytes, depth + 1, out);
      if (was_valid && !out.invalid_field.empty())
        out.invalid_field.insert(0, name_of(field) + (out.invalid_field.find(' ') == 0 ? "" : "."));
    }
  }
}

} // namespace

void inspect_message(const layout& recorded, std::string_view bytes, findings& out) {
  inspect_fields(recorded, type_at(recorded, 0), bytes, 0, out);
}

} // namespace quorate::durable::protobuf
