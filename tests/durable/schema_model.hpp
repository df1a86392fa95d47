// Random schemas and values, for the tests of schema evolution.
//
// The model gives each field, alternative and enumerator an identity that renames and moves keep. A
// value maps those identities to numbers in a common unit, independently of any layout.
#pragma once

#include "quorate/durable/description.hpp"
#include "runtime/base/random.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate::durable::schema_model {

// NOLINTBEGIN(misc-no-recursion): the schemas are a few levels deep.

struct schema_node {
  char kind = 'i'; ///< As in a layout, but `e` is an enum, and `M` a map with integer keys.
  int id = 0;
  std::string name{};
  int bits = 32;
  std::int64_t unit_ms = 1;
  std::vector<schema_node> members{};
  std::string former_names{};     ///< The declared renames, each followed by `|`.
  std::int64_t default_count = 0; ///< A changed default. The field's first default is zero.
};

struct model_value {
  std::int64_t number = 0; ///< Milliseconds, or the identity of an enumerator or an alternative.
  std::map<int, model_value> parts{}; ///< By identity, or by key or position in a container.

  friend bool operator==(const model_value& a, const model_value& b) {
    return a.number == b.number && a.parts == b.parts;
  }
};

/// `is_current`: the release's own default, instead of what a value without the field means.
inline model_value default_value(const schema_node& type, bool is_current = false) {
  model_value out{is_current ? type.default_count * type.unit_ms : 0};
  if (type.kind == 'e' || type.kind == 'V')
    out.number = type.members.front().id;
  for (const auto& member : type.members)
    if (type.kind == 'S' || (type.kind == 'V' && member.id == out.number))
      out.parts[member.id] = default_value(member, is_current);
  return out;
}

// -- a release's code -----------------------------------------------------------------------------

inline std::uint64_t index_of(const schema_node& type, std::int64_t id) {
  const auto has_id = [id](const schema_node& x) { return x.id == id; };
  return static_cast<std::uint64_t>(std::find_if(type.members.begin(), type.members.end(), has_id)
                                    - type.members.begin());
}

inline void encode(const schema_node& type, const model_value& value, fields::writer& out) {
  auto number = value.number / type.unit_ms;
  auto count = type.kind == 'e' || type.kind == 'V' ? index_of(type, value.number)
               : type.kind == 'u'                   ? static_cast<std::uint64_t>(number)
                                                    : value.parts.size();
  if (type.kind == 'i')
    fields::visit(out, number);
  else if (type.kind != 'S')
    out.number(count);
  if (type.kind == 'S')
    for (const auto& member : type.members)
      encode(member, value.parts.at(member.id), out);
  else
    for (const auto& [key, part] : value.parts) {
      if (type.kind == 'M')
        fields::visit(out, key);
      encode(type.members.at(type.kind == 'V' ? count : 0), part, out);
    }
}

inline bool decode(const schema_node& type, fields::reader& in, model_value& value) {
  std::uint64_t count = 0;
  if (type.kind == 'S')
    return std::all_of(type.members.begin(), type.members.end(),
                       [&](const schema_node& x) { return decode(x, in, value.parts[x.id]); });
  if (type.kind == 'i' ? !fields::visit(in, value.number) : !in.number(count))
    return false;
  if (type.kind == 'i' || type.kind == 'u') {
    value.number += static_cast<std::int64_t>(count);
    const bool fits = type.bits == 64 || value.number <= INT32_MAX;
    value.number *= type.unit_ms;
    return fits;
  }
  if (type.kind == 'e' || type.kind == 'V') {
    if (count >= type.members.size())
      return false;
    const auto& chosen = type.members[count];
    value.number = chosen.id;
    return type.kind == 'e' || decode(chosen, in, value.parts[chosen.id]);
  }
  for (int key = 0; count > 0; --count, ++key)
    if ((type.kind == 'M' && !fields::visit(in, key))
        || !decode(type.members.at(0), in, value.parts[key]))
      return false;
  return true;
}

inline std::string encoded(const schema_node& type, const model_value& value,
                           std::string out = {}) {
  fields::writer to{out, fields::durable_bytes_max};
  encode(type, value, to);
  return out;
}

inline std::string describe(const schema_node& type, detail::type_description& out) {
  using std::to_string;
  if (type.kind == 'i' || type.kind == 'u')
    return type.kind + to_string(type.bits) + "{1/" + to_string(1'000 / type.unit_ms) + '}';
  std::string text = type.kind == 'e'   ? "u32("
                     : type.kind == 'M' ? "L1(T(i32,"
                                        : type.kind + std::string{"("};
  if (type.kind == 'S') {
    text = "S1{" + to_string(out.defaults.size()) + "}(";
    out.defaults.emplace_back([type] { return encoded(type, default_value(type, true)); });
  }
  for (const auto& member : type.members)
    text += (&member == type.members.data() ? "" : ",")
            + (member.name.empty() ? "" : member.former_names + member.name + ':')
            + (type.kind == 'e' ? '=' + to_string(index_of(type, member.id))
                                : describe(member, out));
  return text + (type.kind == 'M' ? "))" : ")");
}

// -- expectations ---------------------------------------------------------------------------------

/// Returns what a release with this schema has to see.
inline model_value view_of(const schema_node& type, const model_value& truth) {
  model_value out{truth.number};
  if (type.kind == 'S')
    for (const auto& member : type.members)
      out.parts[member.id] = truth.parts.count(member.id) != 0
                               ? view_of(member, truth.parts.at(member.id))
                               : default_value(member);
  else
    for (const auto& [key, part] : truth.parts) {
      const auto index = type.kind == 'V' ? index_of(type, key) : 0;
      out.parts[key] = index < type.members.size() ? view_of(type.members[index], part) : part;
    }
  return out;
}

/// Adds the fields that a release has seen with their defaults, as its next write does.
inline void fill_in(model_value& truth, const model_value& seen) {
  for (const auto& [key, part] : seen.parts)
    fill_in(truth.parts.emplace(key, part).first->second, part);
}

// -- random changes -------------------------------------------------------------------------------

class generator {
public:
  explicit generator(std::uint64_t seed) : rng(seed) {
    // nop
  }

  schema_node make_type(char kind, int depth) {
    schema_node out{kind, ++last_id_, 'n' + std::to_string(last_id_)};
    const bool has_one = kind == 'O' || kind == 'L' || kind == 'M';
    for (auto left = has_one ? 1 : rng.between(1, 3); left > 0 && kind != 'i' && kind != 'u';
         --left)
      out.members.push_back(make_member(depth + 1));
    if (has_one)
      out.members.front().name.clear();
    return out;
  }

  /// Returns true if the change must be accepted.
  bool change_schema(schema_node& type, int depth = 0) {
    auto& members = type.members;
    if (members.empty()) {
      const auto choice = rng.below(3);
      if (choice == 0)
        type.kind = type.kind == 'i' ? 'u' : 'i';
      else if (choice == 1)
        type.unit_ms = type.unit_ms == 1 ? 1'000 : 1;
      else
        type.bits = 96 - type.bits;
      return choice == 2 && type.bits == 64;
    }
    auto& member = members[rng.below(members.size())];
    if (member.name.empty() || (type.kind != 'e' && rng.chance(55)))
      return change_schema(member, depth + 1);
    switch (rng.below(9)) {
    case 0:
      member.former_names += std::exchange(member.name, 'n' + std::to_string(++last_id_)) + '|';
      return true;
    case 1:
      std::swap(member, members[rng.below(members.size())]);
      return false;
    case 2:
      members.insert(members.begin() + (&member - members.data()), make_member(depth + 1));
      return false;
    case 3:
      if (members.size() > 1)
        members.erase(members.begin() + (&member - members.data()));
      return false;
    case 4: // Another member takes the place and the type.
      member.former_names.clear();
      member.name = 'n' + std::to_string(member.id = ++last_id_);
      return false;
    default:
      members.push_back(make_member(depth + 1));
      return true;
    }
  }

  model_value make_value(const schema_node& type) {
    model_value out;
    if (type.members.empty())
      out.number = static_cast<std::int64_t>(rng.below(type.bits == 64 ? 1ULL << 33 : 3))
                   * type.unit_ms;
    else if (type.kind == 'e' || type.kind == 'V')
      out.number = type.members[rng.below(type.members.size())].id;
    for (const auto& member : type.members)
      if (type.kind == 'S' || (type.kind == 'V' && member.id == out.number))
        out.parts[member.id] = make_value(member);
    if (type.kind == 'O' || type.kind == 'L' || type.kind == 'M')
      for (auto left = rng.below(type.kind == 'O' ? 2 : 4); left > 0; --left)
        out.parts.emplace(static_cast<int>(out.parts.size()), make_value(type.members[0]));
    return out;
  }

  /// Changes one place of a value, as a handler with this schema does.
  void change_value(const schema_node& type, model_value& value) {
    auto& parts = value.parts;
    const bool is_container = type.kind == 'L' || type.kind == 'M';
    if (type.kind == 'S') {
      const auto& member = type.members[rng.below(type.members.size())];
      change_value(member, parts.at(member.id));
    } else if (!parts.empty() && rng.chance(60)) {
      auto& [key, part] = *std::next(parts.begin(), static_cast<int>(rng.below(parts.size())));
      change_value(type.members[type.kind == 'V' ? index_of(type, key) : 0], part);
    } else if (is_container && (parts.empty() || rng.chance(50))) {
      parts.emplace(parts.empty() ? 0 : parts.rbegin()->first + 1, make_value(type.members[0]));
    } else if (is_container) {
      remove_element(type.kind == 'L', parts);
    } else if (auto next = make_value(type);
               next.number != value.number || next.parts.size() != parts.size()) {
      value = std::move(next);
    }
  }

  base::random rng;

private:
  schema_node make_member(int depth) {
    return make_type("iiiueSSSOLMV"[rng.below(depth < 4 ? 12 : 4)], depth);
  }

  void remove_element(bool renumbers, std::map<int, model_value>& parts) {
    auto next = parts.erase(std::next(parts.begin(), static_cast<int>(rng.below(parts.size()))));
    while (renumbers && next != parts.end()) {
      auto moved = parts.extract(next++);
      --moved.key();
      parts.insert(std::move(moved));
    }
  }

  int last_id_ = 0;
};

// NOLINTEND(misc-no-recursion)

} // namespace quorate::durable::schema_model
