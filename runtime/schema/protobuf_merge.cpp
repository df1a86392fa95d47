#include "runtime/schema/protobuf_merge.hpp"

#include "runtime/schema/protobuf_layout.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate::durable::protobuf {

namespace {

/// Unrelated schemas could pair each type with each other type.
constexpr std::size_t merged_members_max = 200'000;

/// Returns whether each value of `narrow` has the same bytes and meaning in `wide`. A release with
/// the narrow type refuses the other values.
bool widens(const field_type& narrow, const field_type& wide) {
  return narrow.wire == wide.wire && narrow.bits <= wide.bits
         && (narrow.kind == wide.kind
             || (narrow.kind == value_kind::string && wide.kind == value_kind::bytes)
             || (narrow.kind == value_kind::enumeration
                 && wide.kind == value_kind::signed_integer));
}

bool are_compatible(const layout& a, const layout& b) {
  return a.kind == b.kind && (widens(type_of(a), type_of(b)) || widens(type_of(b), type_of(a)));
}

std::string type_text(const layout& field) {
  if (field.kind == map_field)
    return "map";
  return (field.kind == repeated_field ? "repeated " : "") + std::string{type_of(field).name};
}

bool had_name_of(const layout& recorded, const layout& member) {
  return !member.names.empty()
         && std::count(recorded.names.begin(), recorded.names.end(), member.names.front()) != 0;
}

/// Returns the recorded member whose name `member` has newly taken, or null.
const layout* former_namesake(const layout& recorded, const layout& member) {
  if (!had_name_of(member_numbered(recorded, member.number), member))
    for (const auto& other : recorded.members)
      if (had_name_of(other, member) && are_compatible(other, member))
        return &other;
  return nullptr;
}

/// Compares two versions of one message type or enum.
result<void> check_members(const layout& recorded, const layout& current) {
  std::map<std::string_view, std::string_view> former_oneofs;
  for (const auto& member : current.members) {
    const auto conflict = [&](const std::string& change) {
      return make_error(errc::invalid_argument,
                        "has an incompatible protobuf change: " + name_of(current) + '.'
                          + (member.names.empty() ? "" : member.names.front()) + " = "
                          + std::to_string(static_cast<std::int32_t>(member.number)) + change);
    };
    const auto& known = member_numbered(recorded, member.number);
    if (exists(known) && !are_compatible(known, member))
      return conflict(" has changed from " + type_text(known) + " to " + type_text(member));
    if (const auto* former = former_namesake(recorded, member))
      return conflict(" had the number "
                      + std::to_string(static_cast<std::int32_t>(former->number)));
    const auto oneof = type_of(member).oneof;
    if (oneof.empty() || !exists(known) || known.is_absent)
      continue;
    const auto former_oneof = type_of(known).oneof;
    const auto [first, is_first] = former_oneofs.emplace(oneof, former_oneof);
    if (!is_first && (former_oneof.empty() || former_oneof != first->second))
      return conflict(" now shares a oneof with another existing field");
  }
  return {};
}

/// Types are matched by the fields that lead to them, because their names may change.
class schema_merger {
public:
  result<std::vector<layout>> merge(const layout& recorded, const layout& current) {
    std::vector<layout> out;
    std::size_t member_count = 0;
    for (index_of({0, 0}); out.size() < pairs_.size();) {
      const auto& known = type_at(recorded, pairs_[out.size()].first);
      const auto& type = type_at(current, pairs_[out.size()].second);
      if (const auto valid = check_members(known, type); !valid)
        return valid.error();
      member_count += out.emplace_back(merge_type(known, type)).members.size();
      if (member_count > merged_members_max)
        return make_error(errc::invalid_argument, "has too many protobuf fields");
    }
    return out;
  }

private:
  /// The indexes of a type in the recorded and the current schema, either of which may lack it.
  using type_pair = std::pair<std::size_t, std::size_t>;

  std::size_t index_of(const type_pair& types) {
    const auto [known, is_new] = indexes_.emplace(types, pairs_.size());
    if (is_new)
      pairs_.push_back(types);
    return known->second;
  }

  layout merge_type(const layout& recorded, const layout& current) {
    const auto& latest = exists(current) ? current : recorded;
    layout out{latest.kind};
    out.names = latest.names;
    std::set<std::uint64_t> numbers;
    for (const auto* type : {&recorded, &current})
      for (const auto& member : type->members)
        numbers.insert(member.number);
    for (const auto number : numbers)
      out.members.push_back(
        merge_member(member_numbered(recorded, number), member_numbered(current, number)));
    return out;
  }

  layout merge_member(const layout& recorded, const layout& current) {
    auto out = exists(recorded) ? recorded : current;
    out.is_absent = !exists(current);
    for (const auto& name : current.names) {
      out.names.erase(std::remove(out.names.begin(), out.names.end(), name), out.names.end());
      out.names.push_back(name);
    }
    const auto before = type_of(recorded);
    const auto after = type_of(current);
    auto widest = !exists(recorded) || widens(before, after) ? after : before;
    if (widest.target != SIZE_MAX)
      widest.target = index_of({before.target, after.target});
    widest.oneof = after.oneof;
    out.detail = to_detail(widest);
    return out;
  }

  std::vector<type_pair> pairs_;
  std::map<type_pair, std::size_t> indexes_;
};

} // namespace

result<std::vector<layout>> merge_schemas(const layout& recorded, const layout& current) {
  return schema_merger{}.merge(recorded, current);
}

} // namespace quorate::durable::protobuf
