#include "runtime/schema/protobuf_merge.hpp"

#include "runtime/base/mutants.hpp"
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

/// Returns the recorded member whose name `member` has newly taken, or null. JSON has only the
/// name, so an earlier export would move its value into `member`.
const layout* former_namesake(const layout& recorded, const layout& member) {
  if (!had_name_of(member_numbered(recorded, member.number), member))
    for (const auto& other : recorded.members)
      if (had_name_of(other, member)
          && (are_compatible(other, member) || !mutated(mutant::types_name_changes_number)))
        return &other;
  return nullptr;
}

/// Returns why a field or an enumerator doesn't mean what it has meant, or an empty text.
std::string change_of(const layout& recorded, const layout& current, const layout& member,
                      layout_user user) {
  const auto& known = member_numbered(recorded, member.number);
  const auto before = type_of(known);
  const auto after = type_of(member);
  // A string and bytes have the same encoding, but not the same JSON.
  const bool changes_json = user == layout_user::host && before.has_attributes
                            && before.wire == wire_type::sized && before.kind != after.kind
                            && !mutated(mutant::types_bytes_become_text);
  if (exists(known) && (!are_compatible(known, member) || changes_json))
    return " has changed from " + type_text(known) + " to " + type_text(member);
  if (const auto* former = former_namesake(recorded, member))
    return " had the number " + std::to_string(static_cast<std::int32_t>(former->number));
  if (before.has_attributes && after.has_attributes && before.default_text != after.default_text
      && !mutated(mutant::types_default_follows_release))
    return " has another default";
  const bool keeps_name = std::find_first_of(known.names.begin(), known.names.end(),
                                             member.names.begin(), member.names.end())
                          != known.names.end();
  if (known.names.empty() || keeps_name || mutated(mutant::types_rename_undeclared))
    return {};
  if (known.is_absent)
    return " reuses the number of the removed " + known.names.front();
  if (reserves_name_of(current, known) || reserves_name_of(recorded, member))
    return {};
  return " takes the place of " + known.names.front() + ". If that is a rename, add `reserved \""
         + known.names.front() + "\";` to " + name_of(current);
}

/// Compares two versions of one message type or enum.
result<void> check_members(const layout& recorded, const layout& current, layout_user user) {
  std::map<std::string_view, std::string_view> former_oneofs;
  for (const auto& member : current.members) {
    const auto conflict = [&](const std::string& change) {
      return make_error(errc::invalid_argument,
                        "has an incompatible protobuf change: " + name_of(current) + '.'
                          + (member.names.empty() ? "" : member.names.front()) + " = "
                          + std::to_string(static_cast<std::int32_t>(member.number)) + change);
    };
    if (const auto change = change_of(recorded, current, member, user); !change.empty())
      return conflict(change);
    const auto& known = member_numbered(recorded, member.number);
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

using oneof_names = std::map<std::string_view, std::string_view>;

/// Returns the recorded oneofs that have a field which `current` lacks, with their current names.
/// The record keeps these oneofs, because that field and the others still exclude each other.
oneof_names oneofs_with_absent_fields(const layout& recorded, const layout& current) {
  oneof_names out;
  for (const auto& known : recorded.members)
    if (const auto oneof = type_of(known).oneof;
        !oneof.empty() && !exists(member_numbered(current, known.number)))
      out.emplace(oneof, oneof);
  for (const auto& member : current.members)
    if (const auto kept = out.find(type_of(member_numbered(recorded, member.number)).oneof);
        kept != out.end() && !type_of(member).oneof.empty())
      kept->second = type_of(member).oneof;
  return out;
}

/// Types are matched by the fields that lead to them, because their names may change.
class schema_merger {
public:
  result<std::vector<layout>> merge(const layout& recorded, const layout& current,
                                    layout_user user) {
    std::vector<layout> out;
    std::size_t member_count = 0;
    for (index_of({0, 0}); out.size() < pairs_.size();) {
      const auto& known = type_at(recorded, pairs_[out.size()].first);
      const auto& type = type_at(current, pairs_[out.size()].second);
      if (const auto valid = check_members(known, type, user); !valid)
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
    layout out{latest.kind, latest.number, latest.detail};
    out.names = latest.names;
    std::set<std::uint64_t> numbers;
    for (const auto* type : {&recorded, &current})
      for (const auto& member : type->members)
        numbers.insert(member.number);
    const auto kept_oneofs = oneofs_with_absent_fields(recorded, current);
    for (const auto number : numbers)
      out.members.push_back(merge_member(member_numbered(recorded, number),
                                         member_numbered(current, number), kept_oneofs));
    return out;
  }

  layout merge_member(const layout& recorded, const layout& current,
                      const oneof_names& kept_oneofs) {
    auto out = exists(recorded) ? recorded : current;
    out.is_absent = !exists(current);
    for (const auto& name : current.names) {
      out.names.erase(std::remove(out.names.begin(), out.names.end(), name), out.names.end());
      out.names.push_back(name);
    }
    const auto before = type_of(recorded);
    const auto after = type_of(current);
    auto latest = exists(current) ? after : before;
    if (latest.target != SIZE_MAX)
      latest.target = index_of({before.target, after.target});
    const auto kept = kept_oneofs.find(before.oneof);
    latest.oneof = after.oneof.empty() && kept != kept_oneofs.end() ? kept->second : after.oneof;
    out.detail = to_detail(latest);
    if (after.has_attributes)
      out.members = current.members;
    return out;
  }

  std::vector<type_pair> pairs_;
  std::map<type_pair, std::size_t> indexes_;
};

} // namespace

result<std::vector<layout>> merge_schemas(const layout& recorded, const layout& current,
                                          layout_user user) {
  return schema_merger{}.merge(recorded, current, user);
}

} // namespace quorate::durable::protobuf
