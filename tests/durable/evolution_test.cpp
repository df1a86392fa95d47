// Changes schemas at random. Each release is refused, or reads every value as it was meant.
//
// The model gives each field, alternative and enumerator an identity that renames and moves keep. A
// value maps those identities to numbers in a common unit, independently of any layout.
#include "runtime/base/random.hpp"
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>

namespace quorate::durable {

namespace {

// NOLINTBEGIN(misc-no-recursion): the schemas are a few levels deep.

struct schema_node {
  char kind = 'i'; ///< As in a layout, but `e` is an enum, and `M` a map with integer keys.
  int id = 0;
  std::string name{};
  int bits = 32;
  std::int64_t unit_ms = 1;
  std::vector<schema_node> members{};
};

struct model_value {
  std::int64_t number = 0; ///< Milliseconds, or the identity of an enumerator or an alternative.
  std::map<int, model_value> parts{}; ///< By identity, or by key or position in a container.

  friend bool operator==(const model_value& a, const model_value& b) {
    return a.number == b.number && a.parts == b.parts;
  }
};

model_value default_value(const schema_node& type) {
  model_value out;
  if (type.kind == 'e' || type.kind == 'V')
    out.number = type.members.front().id;
  for (const auto& member : type.members)
    if (type.kind == 'S' || (type.kind == 'V' && member.id == out.number))
      out.parts[member.id] = default_value(member);
  return out;
}

// -- a release's code -----------------------------------------------------------------------------

std::uint64_t index_of(const schema_node& type, std::int64_t id) {
  const auto has_id = [id](const schema_node& x) { return x.id == id; };
  return static_cast<std::uint64_t>(std::find_if(type.members.begin(), type.members.end(), has_id)
                                    - type.members.begin());
}

void encode(const schema_node& type, const model_value& value, fields::writer& out) {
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

bool decode(const schema_node& type, fields::reader& in, model_value& value) {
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

std::string encoded(const schema_node& type, const model_value& value, std::string out = {}) {
  fields::writer to{out, fields::durable_bytes_max};
  encode(type, value, to);
  return out;
}

std::string describe(const schema_node& type, detail::type_description& out) {
  using std::to_string;
  if (type.kind == 'i' || type.kind == 'u')
    return type.kind + to_string(type.bits) + "{1/" + to_string(1'000 / type.unit_ms) + '}';
  std::string text = type.kind == 'e'   ? "u32("
                     : type.kind == 'M' ? "L1(T(i32,"
                                        : type.kind + std::string{"("};
  if (type.kind == 'S') {
    text = "S1{" + to_string(out.defaults.size()) + "}(";
    out.defaults.emplace_back([type] { return encoded(type, default_value(type)); });
  }
  for (const auto& member : type.members)
    text += (&member == type.members.data() ? "" : ",")
            + (member.name.empty() ? "" : member.name + ':')
            + (type.kind == 'e' ? '=' + to_string(index_of(type, member.id))
                                : describe(member, out));
  return text + (type.kind == 'M' ? "))" : ")");
}

// -- expectations ---------------------------------------------------------------------------------

/// Returns what a release with this schema has to see.
model_value view_of(const schema_node& type, const model_value& truth) {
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
void fill_in(model_value& truth, const model_value& seen) {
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
    switch (rng.below(8)) {
    case 0:
      member.name = 'n' + std::to_string(++last_id_);
      return false; // A rollback may have removed a member, which makes the rename ambiguous.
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

struct tally {
  int refused_releases = 0;
  int refused_values = 0;
  int reads = 0;
  int preserving_writes = 0;
};

/// A set with one entity, and the releases that have joined it.
class deployment {
public:
  deployment(std::uint64_t seed, tally& counts) : draw_(seed), counts_(counts) {
    EXPECT_TRUE(deploy(draw_.make_type('S', 0)));
    truth_ = draw_.make_value(hosts_.back().schema);
    stored_ = encoded(hosts_.back().schema, truth_, tag_);
  }

  void step() {
    const auto& last = hosts_.back();
    const auto& any = hosts_[draw_.rng.below(hosts_.size())];
    if (draw_.rng.chance(25)) {
      auto schema = last.schema;
      const bool is_safe = draw_.change_schema(schema);
      const bool knows_all = recorded_.find('-') == recorded_.npos;
      const bool is_accepted = deploy(schema);
      EXPECT_TRUE(is_accepted || !is_safe || !knows_all) << recorded_;
      counts_.refused_releases += is_accepted ? 0 : 1;
    } else if (draw_.rng.chance(5)) {
      EXPECT_TRUE(deploy(any.schema)) << "a rollback to " << any.type->description().layout;
    } else if (draw_.rng.chance(15)) {
      call(any);
    } else {
      handle(draw_.rng.chance(50) ? last : any);
    }
  }

private:
  struct host {
    schema_node schema;
    std::optional<stored_type> type;
  };

  const detail::type_description& description_of(const schema_node& schema) {
    auto& out = descriptions_.emplace_back(detail::type_description{tag_});
    out.layout = describe(schema, out);
    return out;
  }

  bool deploy(const schema_node& schema) {
    const auto& type = description_of(schema);
    const auto merged = record_of(type, recorded_);
    if (!merged)
      return false;
    recorded_ = to_text(*merged);
    hosts_.push_back({schema, stored_type{type, *merged}});
    defaults_ = merge_defaults(hosts_.back().type->defaults(), defaults_);
    return true;
  }

  /// Returns nothing if the host refuses the value.
  std::optional<bool> read(const host& reader, const std::string& stored,
                           const model_value& truth) {
    const auto local = reader.type->read(stored);
    model_value seen;
    fields::reader in{split_tag(!local || local->bytes.empty() ? stored : local->bytes).fields};
    if (!local || !decode(reader.schema, in, seen) || in.left() != 0) {
      ++counts_.refused_values;
      return std::nullopt;
    }
    ++counts_.reads;
    EXPECT_TRUE(seen == view_of(reader.schema, truth))
      << reader.type->description().layout << " in " << recorded_;
    return local->had_unknown_fields;
  }

  void handle(const host& owner) {
    EXPECT_TRUE(value_as_json(recorded_, stored_)) << recorded_;
    const auto has_unknown_fields = read(owner, stored_, truth_);
    if (!has_unknown_fields)
      return;
    auto next = truth_;
    fill_in(next, view_of(owner.schema, next));
    draw_.change_value(owner.schema, next);
    const auto written = owner.type->write(encoded(owner.schema, next, tag_),
                                           *has_unknown_fields ? stored_ : "", defaults_);
    EXPECT_TRUE(written || *has_unknown_fields);
    counts_.refused_values += written ? 0 : 1;
    if (written) {
      counts_.preserving_writes += *has_unknown_fields ? 1 : 0;
      stored_ = *written;
      truth_ = std::move(next);
    }
  }

  /// A caller of an unrelated build sends a value.
  void call(const host& owner) {
    auto schema = owner.schema;
    draw_.change_schema(schema);
    const auto& layout = description_of(schema).layout;
    const auto sent = draw_.make_value(schema);
    if (!owner.type->check_peer(layout))
      return;
    const auto stored = owner.type->from_sender(encoded(schema, sent, tag_), layout).value();
    read(owner, std::string{stored.view()}, sent);
  }

  const std::string tag_ = "\1t\1";
  generator draw_;
  tally& counts_;
  std::deque<detail::type_description> descriptions_;
  std::deque<host> hosts_;
  std::string recorded_;
  field_defaults defaults_;
  std::string stored_;
  model_value truth_;
};

TEST(durable_evolution, reads_each_changed_schema_correctly_or_refuses_it) {
  tally counts;
  for (std::uint64_t seed = 1; seed <= 1'000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    deployment set{seed, counts};
    for (int step = 0; step < 60 && !HasFailure(); ++step)
      set.step();
  }
  EXPECT_GT(counts.refused_releases, 2'000);
  EXPECT_GT(counts.preserving_writes, 2'000);
  EXPECT_GT(counts.refused_values, 100);
  EXPECT_GT(counts.reads, 5 * counts.refused_values);
}

TEST(durable_evolution, accepts_any_layout_and_any_bytes) {
  generator draw{1};
  const auto damage = [&draw](std::string text, std::string_view alphabet) {
    for (auto left = draw.rng.below(3); left > 0 && !text.empty(); --left)
      text[draw.rng.below(text.size())] = alphabet[draw.rng.below(alphabet.size())];
    return text;
  };
  int converted = 0;
  for (int round = 0; round < 20'000; ++round) {
    const auto schema = draw.make_type('S', 0);
    detail::type_description type;
    const auto layout = parse_layout(damage(describe(schema, type), "STLOV^?dfs0(),:+|"));
    const auto plain = damage(encoded(schema, draw.make_value(schema)), {"\0\1\2\x7f\xff", 5});
    to_canonical(layout, plain);
    const auto framed = to_framed(layout, plain);
    if (!framed)
      continue;
    ++converted;
    const auto damaged = damage(*framed, {"\0\1\2\x7f\xff", 5});
    to_plain(layout, damaged, type.defaults);
    to_framed_preserving(layout, plain, damaged, type.defaults,
                         field_defaults_of(layout, type.defaults));
    ASSERT_TRUE(to_plain(layout, *framed, type.defaults)) << to_text(layout);
  }
  EXPECT_GT(converted, 2'000);
}

} // namespace

} // namespace quorate::durable
