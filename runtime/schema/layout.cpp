#include "runtime/schema/layout.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/schema/protobuf_merge.hpp"

#include <algorithm>
#include <charconv>

namespace quorate::durable {

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`.

namespace {

// -- parsing --------------------------------------------------------------------------------------

bool consume(std::string_view& text, char expected) {
  const bool matches = !text.empty() && text.front() == expected;
  text.remove_prefix(matches ? 1 : 0);
  return matches;
}

std::string consume_until(std::string_view& text, std::string_view delimiters) {
  std::string out{text.substr(0, text.find_first_of(delimiters))};
  text.remove_prefix(out.size());
  return out;
}

/// In a layout's text, a struct's detail may be `=` and the defaults of its fields in hexadecimal,
/// each followed by a dot.
void parse_defaults(layout& type) {
  std::string_view text = type.detail;
  if (type.kind != layout_kind::structure || !consume(text, '='))
    return;
  for (auto& member : type.members)
    for (; text.size() >= 2 && !consume(text, '.'); text.remove_prefix(2)) {
      unsigned byte = 0;
      std::from_chars(text.data(), text.data() + 2, byte, 16);
      member.default_value += static_cast<char>(byte);
    }
  type.detail.clear();
}

std::string defaults_text(const layout& type) {
  std::string out;
  for (const auto& member : type.members) {
    for (const char byte : member.default_value)
      out += base::fixed_hex(static_cast<unsigned char>(byte), 2);
    out += '.';
  }
  return out.size() == type.members.size() ? "" : "{=" + out + '}';
}

bool parse_member(std::string_view& text, layout& out, std::size_t depth) {
  out.is_added = consume(text, '+');
  out.is_absent = consume(text, '-');
  if (const auto end = text.find_first_of(":(),"); end != text.npos && text[end] == ':') {
    do
      out.names.push_back(consume_until(text, "|:"));
    while (consume(text, '|'));
    consume(text, ':');
  }
  if (text.empty() || depth > layout_depth_max)
    return false;
  out.kind = static_cast<layout_kind>(text.front());
  const auto* end = text.data() + text.size();
  text.remove_prefix(
    static_cast<std::size_t>(std::from_chars(text.data() + 1, end, out.number).ptr - text.data()));
  if (consume(text, '{')) {
    out.detail = consume_until(text, "}");
    if (!consume(text, '}'))
      return false;
  }
  if (!consume(text, '(') || consume(text, ')'))
    return true;
  do {
    if (!parse_member(text, out.members.emplace_back(), depth + 1))
      return false;
  } while (consume(text, ','));
  parse_defaults(out);
  return consume(text, ')');
}

void set_layout_finder(layout& type, detail::layout_finder finder) {
  if (is_protobuf(type))
    type.find_layout = finder;
  else
    for (auto& member : type.members)
      set_layout_finder(member, finder);
}

// -- merging --------------------------------------------------------------------------------------

bool may_have_enumerators(const layout& type) {
  return type.kind == layout_kind::boolean || is_integer(type.kind);
}

bool has_name(const layout& member, const std::string& name) {
  return std::find(member.names.begin(), member.names.end(), name) != member.names.end();
}

/// Returns whether `current` takes the place of `known` under a name that neither has declared. The
/// field of an `inspect` that has no name is named after its position.
bool is_undeclared_rename(const layout& known, const layout& current) {
  const auto is_named = [](const layout& x) {
    return !x.names.empty() && x.names.back().find_first_not_of("0123456789") != std::string::npos;
  };
  return is_named(known) && is_named(current)
         && std::none_of(current.names.begin(), current.names.end(),
                         [&known](const std::string& x) { return has_name(known, x); })
         && !mutated(mutant::types_rename_undeclared);
}

std::string rename_remedy(const layout& parent, const layout& known, const layout& current) {
  const auto former = unescape_member_name(known.names.back());
  const auto rename = former + " -> " + unescape_member_name(current.names.back()) + ')';
  return "takes the place of '" + former + "'. If that is a rename, add "
         + (may_have_enumerators(parent) ? "QUORATE_RENAMED_FOR(the enum, " + rename
            : parent.kind == layout_kind::variant
              ? "QUORATE_RENAMED(" + rename + " to the alternative's struct"
              : "QUORATE_RENAMED(" + rename + " to the struct");
}

/// Returns the type's own text, without its name and members.
std::string summary_of(const layout& type) {
  auto out = static_cast<char>(type.kind)
             + (type.number != 0 || type.kind == layout_kind::enumerator
                  ? std::to_string(type.number)
                  : "");
  return type.detail.empty() || type.kind == layout_kind::structure ? out
                                                                    : out + '{' + type.detail + '}';
}

class layout_merger {
public:
  explicit layout_merger(layout_user user) noexcept : user_(user) {
    // nop
  }

  bool merge(layout& recorded, const layout& current) {
    if (recorded.kind == layout_kind::unknown) {
      recorded.kind = current.kind;
      recorded.number = current.number;
      recorded.detail = current.detail;
      recorded.members = current.members;
    }
    if (current.kind == layout_kind::unknown)
      return true;
    if (is_protobuf(recorded) || is_protobuf(current))
      return merge_protobuf(recorded, current);
    if (!merge_number(recorded, current))
      return fail("has changed from " + summary_of(recorded) + " to " + summary_of(current));
    const bool is_extensible = may_have_enumerators(recorded)
                               || recorded.kind == layout_kind::structure
                               || recorded.kind == layout_kind::variant;
    if (!is_extensible && recorded.members.size() != current.members.size())
      return fail("has another number of elements");
    return merge_members(recorded, current);
  }

  error conflict() const {
    return make_error(errc::invalid_argument,
                      (path_.empty() ? "the value " : '\'' + path_ + "' ") + reason_);
  }

private:
  bool merge_protobuf(layout& recorded, const layout& current) {
    if (is_protobuf(recorded) != is_protobuf(current))
      return fail("has changed between a protobuf message and another type");
    auto merged = protobuf::merge_schemas(recorded, current, user_);
    if (!merged)
      return fail(merged.error().message);
    recorded.members = std::move(*merged);
    return true;
  }

  bool merge_number(layout& recorded, const layout& current) const {
    if (recorded.kind != current.kind || is_raw_json(recorded) != is_raw_json(current))
      return false;
    if (recorded.kind == layout_kind::recursion || recorded.kind == layout_kind::enumerator)
      return recorded.number == current.number;
    // A string and a blob have the same bytes, but not the same JSON.
    if (recorded.kind == layout_kind::string)
      return recorded.detail == current.detail || user_ == layout_user::caller;
    if (recorded.number == 0 || recorded.kind == layout_kind::container) {
      recorded.number = current.number;
      recorded.detail = current.detail;
    }
    if (recorded.kind == layout_kind::structure)
      return recorded.number == current.number || current.number == 0;
    return recorded.detail == current.detail
           && (recorded.number <= current.number || user_ == layout_user::caller);
  }

  bool merge_members(layout& recorded, const layout& current) {
    auto& known = recorded.members;
    const auto known_count = known.size();
    // Enumerators are matched by their values, and other members by their positions.
    std::vector<const layout*> matches(known_count);
    std::vector<const layout*> added;
    for (std::size_t index = 0; index < current.members.size(); ++index) {
      const auto& member = current.members[index];
      const auto has_value = [&member](const layout& x) { return x.number == member.number; };
      const auto position = may_have_enumerators(recorded) ? static_cast<std::size_t>(
                              std::find_if(known.begin(), known.end(), has_value) - known.begin())
                                                           : index;
      (position < known_count ? matches[position] : added.emplace_back()) = &member;
    }
    for (const auto* member : added)
      if (!check_position(known, matches, *member) || !check_default(*member))
        return false;
    for (std::size_t i = 0; i < known_count; ++i) {
      known[i].is_absent = matches[i] == nullptr;
      if (matches[i] == nullptr)
        continue;
      const auto& names = matches[i]->names;
      const bool is_renamed = !names.empty() && !has_name(known[i], names.back());
      if (is_renamed && !check_position(known, matches, *matches[i]))
        return false;
      // The members of a tuple have only the names of their types.
      if (recorded.kind != layout_kind::tuple && is_undeclared_rename(known[i], *matches[i]))
        return fail(rename_remedy(recorded, known[i], *matches[i]), names);
      if (known[i].default_value.empty() || mutated(mutant::types_default_follows_release))
        known[i].default_value = matches[i]->default_value;
      if (!merge(known[i], *matches[i]))
        return fail(reason_, names);
      if (!names.empty()) {
        auto& history = known[i].names;
        history.erase(std::remove(history.begin(), history.end(), names.back()), history.end());
        history.push_back(names.back());
      }
    }
    for (const auto* member : added)
      known.emplace_back(*member).is_added = recorded.kind == layout_kind::structure;
    return true;
  }

  /// Fails if another member has had the name of `member`, and doesn't have that name now.
  bool check_position(const std::vector<layout>& known, const std::vector<const layout*>& matches,
                      const layout& member) {
    for (std::size_t i = 0; i < known.size() && !member.names.empty(); ++i)
      if (has_name(known[i], member.names.back())
          && (matches[i] == nullptr || matches[i]->names != member.names))
        return fail("has moved to another position", member.names);
    return true;
  }

  /// Stored values lack an added field, so their meaning depends on the record of its default.
  bool check_default(const layout& added) {
    return !added.has_oversized_default
           || fail("is new, and its default exceeds 16 KiB. Make the field a std::optional",
                   added.names);
  }

  /// Records the conflict, and prepends the name of a member to its path.
  bool fail(std::string reason, const std::vector<std::string>& names = {}) {
    reason_ = std::move(reason);
    if (!names.empty())
      path_ = names.back() + (path_.empty() ? "" : '.' + path_);
    return false;
  }

  const layout_user user_;
  std::string path_;
  std::string reason_;
};

} // namespace

bool is_integer(layout_kind kind) noexcept {
  return kind == layout_kind::signed_byte || kind == layout_kind::unsigned_byte
         || kind == layout_kind::signed_integer || kind == layout_kind::unsigned_integer;
}

bool is_plain_string(const layout& type) noexcept {
  return type.kind == layout_kind::string && !is_raw_json(type) && !is_protobuf(type);
}

bool is_raw_json(const layout& type) noexcept {
  return type.kind == layout_kind::string && type.detail == fields::json_detail;
}

bool is_protobuf(const layout& type) noexcept {
  return type.kind == layout_kind::string && !type.members.empty();
}

std::string unescape_member_name(std::string name) {
  for (auto at = name.find('%'); at != name.npos; at = name.find('%', at + 1)) {
    const auto digits = name.substr(at + 1, name[at + 1] < '3' ? 3 : 2);
    unsigned code = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), code);
    name.replace(at, digits.size() + 1, 1, static_cast<char>(code));
  }
  return name;
}

layout parse_layout(std::string_view text) {
  layout out;
  return parse_member(text, out, 0) && text.empty() ? out : layout{};
}

layout parse_layout(const detail::type_description& type) {
  auto out = parse_layout(type.layout);
  if (type.find_layout != nullptr)
    set_layout_finder(out, type.find_layout);
  return out;
}

std::string to_text(const layout& type) {
  auto out = std::string{type.is_added ? "+" : ""} + (type.is_absent ? "-" : "");
  for (const auto& name : type.names)
    out += name + (&name == &type.names.back() ? ':' : '|');
  out += summary_of(type) + defaults_text(type);
  for (const auto& member : type.members)
    out += (&member == &type.members.front() ? '(' : ',') + to_text(member);
  return type.members.empty() ? out : out + ')';
}

std::string to_brief_text(layout type) {
  adopt_defaults(type, {});
  return to_text(type);
}

std::string reference_to(std::string_view layout_text) {
  base::hasher hash;
  hash.add(layout_text);
  std::string out = "?{";
  out += base::fixed_hex(hash.value(), 16);
  return out + '}';
}

bool is_layout_reference(std::string_view text) noexcept {
  return text.size() == 19 && text.substr(0, 2) == "?{";
}

void adopt_defaults(layout& type, const layout& recorded) {
  static const layout unknown;
  for (std::size_t i = 0; i < type.members.size() && !is_protobuf(type); ++i) {
    const auto& known = i < recorded.members.size() ? recorded.members[i] : unknown;
    type.members[i].is_added = known.is_added;
    type.members[i].default_value = known.default_value;
    adopt_defaults(type.members[i], known);
  }
}

result<void> merge_layout(layout& recorded, const layout& current, layout_user user) {
  layout_merger merger{user};
  return merger.merge(recorded, current) ? result<void>{} : merger.conflict();
}

layout original_layout(layout recorded) {
  auto& members = recorded.members;
  members.erase(
    std::find_if(members.begin(), members.end(), [](const layout& x) { return x.is_added; }),
    members.end());
  for (auto& member : members)
    member = original_layout(std::move(member));
  return recorded;
}

bool have_same_fields(const layout& a, const layout& b) {
  if (a.kind == layout_kind::structure && b.kind == layout_kind::structure
      && a.members.size() != b.members.size())
    return false;
  for (std::size_t i = 0; i < std::min(a.members.size(), b.members.size()); ++i)
    if (!have_same_fields(a.members[i], b.members[i]))
      return false;
  return true;
}

bool contains(const layout& type, bool (*matches)(const layout&)) {
  for (const auto& member : type.members)
    if (contains(member, matches))
      return true;
  return matches(type);
}

// NOLINTEND(misc-no-recursion)

layout_cursor layout_cursor::member(std::size_t index) const noexcept {
  static const layout unknown;
  if (index >= type_->members.size() || depth_ >= layout_depth_max)
    return layout_cursor{unknown};
  layout_cursor out{type_->members[index]};
  out.enclosing_struct_ = type_->kind == layout_kind::structure ? this : enclosing_struct_;
  if (out->kind == layout_kind::recursion) {
    const auto* target = out.enclosing_struct_;
    for (auto left = out->number; left > 0 && target != nullptr; --left)
      target = target->enclosing_struct_;
    out = target != nullptr ? *target : layout_cursor{unknown};
  }
  out.depth_ = depth_ + 1;
  return out;
}

} // namespace quorate::durable
