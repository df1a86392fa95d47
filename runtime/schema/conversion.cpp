#include "runtime/schema/conversion.hpp"

#include "quorate/durable/schema.hpp"
#include "runtime/base/decimal.hpp"
#include "runtime/schema/element_matching.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace quorate::durable {

// NOLINTBEGIN(misc-no-recursion): up to `layout_depth_max`.

namespace {

/// Frames and defaults enlarge a value, which has at most `fields::durable_bytes_max` bytes.
constexpr std::size_t converted_bytes_max = 4 * fields::durable_bytes_max;

bool take_number(std::string_view& in, std::uint64_t& number) {
  fields::reader from{in};
  const bool is_valid = from.number(number);
  in.remove_prefix(from.position());
  return is_valid;
}

bool take_bytes(std::string_view& in, std::uint64_t size, std::string_view& taken) {
  taken = in.substr(0, size);
  in.remove_prefix(taken.size());
  return taken.size() == size;
}

/// Takes a string, or the fields of a framed struct.
bool take_sized(std::string_view& in, std::string_view& taken) {
  std::uint64_t size = 0;
  return take_number(in, size) && take_bytes(in, size, taken);
}

std::string encoded_number(std::uint64_t number) {
  std::string out;
  fields::writer{out, converted_bytes_max}.number(number);
  return out;
}

/// Puts the size of the bytes from `start` on in front of them.
void close_frame(std::string& out, std::size_t start) {
  out.insert(start, encoded_number(out.size() - start));
}

std::size_t present_field_count(const layout& type) {
  const auto& all = type.members;
  return static_cast<std::size_t>(
    std::find_if(all.begin(), all.end(), [](const layout& x) { return x.is_absent; })
    - all.begin());
}

/// Copies values from one form to another. Each call that succeeds consumes at least one byte.
struct converter {
  bool reads_frames = false;
  bool writes_frames = false;
  bool is_canonical = false;
  const default_values* defaults = nullptr;

  /// Is called after the known fields of each struct, with its input bytes and its unknown fields.
  std::function<void(const layout_cursor&, std::string_view, std::string_view)> on_struct{};
  bool had_unknown_fields = false;
  bool omits_defaults = false;      ///< See `to_shortest_framed`.
  bool lacks_absent_fields = false; ///< The input is a plain value of this process.
  const protobuf_visitor* on_protobuf = nullptr;

  bool copy(const layout_cursor& type, std::string_view& in, std::string& out) {
    std::uint64_t number = 0;
    if (out.size() > converted_bytes_max)
      return false;
    switch (type->kind) {
    case layout_kind::structure:
      return copy_struct(type, in, out);
    case layout_kind::tuple:
      for (std::size_t i = 0; i < type->members.size(); ++i)
        if (!copy(type.member(i), in, out))
          return false;
      return !type->members.empty() || copy_number(in, out, number); // The padding.
    case layout_kind::optional:
      return copy_number(in, out, number) && (number == 0 || copy(type.member(0), in, out));
    case layout_kind::variant:
      return copy_number(in, out, number) && copy(type.member(number), in, out);
    case layout_kind::container:
      return copy_number(in, out, number) && copy_elements(type, number, in, out);
    case layout_kind::boolean:
    case layout_kind::signed_byte:
    case layout_kind::unsigned_byte:
      return copy_bytes(1, in, out);
    case layout_kind::signed_integer:
    case layout_kind::unsigned_integer:
      return copy_number(in, out, number);
    case layout_kind::float32:
      return copy_real(sizeof(float), in, out);
    case layout_kind::float64:
      return copy_real(sizeof(double), in, out);
    case layout_kind::string:
      return copy_number(in, out, number) && copy_text(*type, number, in, out);
    case layout_kind::unknown:
    case layout_kind::recursion:
    case layout_kind::enumerator:
      break;
    }
    return false;
  }

  static bool copy_number(std::string_view& in, std::string& out, std::uint64_t& number) {
    const auto start = in;
    const bool is_valid = take_number(in, number);
    out += start.substr(0, start.size() - in.size());
    return is_valid;
  }

  static bool copy_bytes(std::uint64_t size, std::string_view& in, std::string& out) {
    std::string_view bytes;
    const bool is_valid = take_bytes(in, size, bytes);
    out += bytes;
    return is_valid;
  }

  bool copy_text(const layout& type, std::uint64_t size, std::string_view& in,
                 std::string& out) const {
    if (on_protobuf != nullptr && is_protobuf(type))
      (*on_protobuf)(type, in.substr(0, size));
    return copy_bytes(size, in, out);
  }

  bool copy_real(std::size_t size, std::string_view& in, std::string& out) const {
    const auto bytes = in.substr(0, size);
    if (!copy_bytes(size, in, out))
      return false;
    if (is_canonical && bytes.find_first_not_of('\0') == size - 1 && bytes.back() == '\x80')
      out.back() = '\0'; // Negative zero.
    return true;
  }

  bool copy_elements(const layout_cursor& type, std::uint64_t count, std::string_view& in,
                     std::string& out) {
    const bool sorts = is_canonical && (type->number & layout::unordered_flag) != 0;
    const auto element = type.member(0);
    std::vector<std::string> elements;
    for (; count > 0; --count)
      if (!copy(element, in, sorts ? elements.emplace_back() : out))
        return false;
    std::sort(elements.begin(), elements.end());
    for (const auto& each : elements)
      out += each;
    return true;
  }

  bool copy_struct(const layout_cursor& type, std::string_view& in, std::string& out) {
    const auto count = lacks_absent_fields ? present_field_count(*type) : type->members.size();
    const auto input = in;
    const auto start = out.size();
    std::string_view frame;
    if (reads_frames ? !take_sized(in, frame) : count == 0 && !take_bytes(in, 1, frame))
      return false;
    std::size_t index = 0;
    auto needed_end = start;
    for (; index < count && !(reads_frames && frame.empty()); ++index) {
      const auto field_start = out.size();
      if (!copy(type.member(index), reads_frames ? frame : in, out))
        return false;
      if (const auto& field = type->members[index];
          !omits_defaults || !(field.is_added || field.is_absent)
          || std::string_view{out}.substr(field_start) != field.default_value)
        needed_end = out.size();
    }
    out.resize(needed_end);
    const auto unknown_fields = reads_frames ? frame : std::string_view{};
    had_unknown_fields = had_unknown_fields || !unknown_fields.empty();
    if (on_struct)
      on_struct(type, input.substr(0, input.size() - in.size()), unknown_fields);
    if (writes_frames)
      close_frame(out, start);
    else if (count == 0)
      out += '\0';
    return writes_frames || append_defaults(type, index, out);
  }

  bool append_defaults(const layout_cursor& type, std::size_t first, std::string& out) const {
    std::vector<std::string> local;
    for (auto i = first; i < type->members.size(); ++i) {
      if (std::string_view recorded = type->members[i].default_value; !recorded.empty()) {
        if (!converter{true, false, is_canonical, defaults}.copy(type.member(i), recorded, out))
          return false;
        continue;
      }
      if (local.empty() && defaults != nullptr)
        local = default_fields(type, *defaults);
      if (i >= local.size())
        return false;
      out += local[i];
    }
    return true;
  }

  std::optional<std::string> copy_all(const layout& type, std::string_view in) {
    std::string out;
    return copy(layout_cursor{type}, in, out) && in.empty() ? std::optional{std::move(out)}
                                                            : std::nullopt;
  }
};

/// A struct in a value, with its unknown fields.
using struct_instance = std::pair<const layout*, std::string_view>;

/// A handler's changes to the structs of one C++ type. A changed element of a list, optional or
/// variant counts as removed and written, because it may just as well have been replaced.
struct struct_changes {
  std::set<struct_instance> removed;
  std::set<struct_instance> written; ///< New, or changed in a field or under a map's key.
  /// The hashes of the known fields of `written`, now and before the change.
  std::set<std::size_t> written_hashes;
  std::multimap<std::size_t, struct_instance> overwritten;
  /// The unknown fields that the written structs get, which are all defaults.
  std::string_view inherited;

  /// Any removed struct may be any written struct. Returns true and sets `inherited` if that makes
  /// no difference, because all of their unknown fields have their defaults.
  bool resolve(const layout& root, const field_defaults& recorded) {
    for (const auto& [hash, instance] : overwritten)
      if (written_hashes.count(hash) != 0) // The struct may have moved, as in a swap.
        removed.insert(instance);
    if (removed.empty() || written.empty())
      return true;
    for (const auto& [type, unknown_fields] : removed)
      if (unknown_fields.size() > inherited.size())
        inherited = unknown_fields;
    auto paths = nested_struct_paths(root);
    for (const auto* instances : {&removed, &written})
      for (const auto& [type, unknown_fields] : *instances)
        for (const auto bytes : {unknown_fields, inherited})
          if (!are_defaults(recorded, paths[type], type->members.size(), bytes))
            return false;
    return true;
  }
};

/// Frames the plain value `now`, and takes the unknown fields from the framed value `old`.
class preserver {
public:
  explicit preserver(const default_values& defaults) : defaults_(defaults) {
    // nop
  }

  std::optional<std::string> merge_all(const layout& type, std::string_view old,
                                       std::string_view now, const field_defaults& recorded) {
    if (!merge_root(type, old, now))
      return std::nullopt;
    bool needs_second_pass = false;
    for (auto& [name, changes] : changes_) {
      if (!changes.resolve(type, recorded))
        return std::nullopt;
      needs_second_pass = needs_second_pass || !changes.inherited.empty();
    }
    // Without stored defaults, an edited struct would follow a later release's other defaults.
    if (needs_second_pass && !merge_root(type, old, now))
      return std::nullopt;
    return std::move(out_);
  }

private:
  bool merge_root(const layout& type, std::string_view old, std::string_view now) {
    out_.clear();
    return merge(layout_cursor{type}, old, now);
  }

  bool merge(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    if (out_.size() > converted_bytes_max)
      return false;
    if (type->kind == layout_kind::structure)
      return merge_struct(type, old, now);
    if (type->kind == layout_kind::container)
      return merge_container(type, old, now);
    if (type->kind == layout_kind::optional || type->kind == layout_kind::variant)
      return merge_choice(type, old, now);
    if (type->kind != layout_kind::tuple || type->members.empty())
      return remove(type, old) && add(type, now);
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (!merge(type.member(i), old, now))
        return false;
    return true;
  }

  bool merge_choice(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    auto old_content = old;
    auto content = now;
    std::uint64_t old_choice = 0;
    std::uint64_t choice = 0;
    if (!take_number(old_content, old_choice) || !take_number(content, choice))
      return false;
    const bool is_variant = type->kind == layout_kind::variant;
    const auto member = type.member(is_variant ? choice : 0);
    const bool is_same = choice == old_choice && (is_variant || choice != 0)
                         && (member->kind == layout_kind::container // It matches its own elements.
                             || known_fields(member, true, old_content)
                                  == known_fields(member, false, content));
    if (!is_same)
      return remove(type, old) && add(type, now);
    out_ += encoded_number(choice);
    old = old_content;
    now = content;
    return merge(member, old, now);
  }

  bool merge_struct(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    const auto before = known_fields(type, true, old);
    const auto after = known_fields(type, false, now);
    std::string_view frame;
    std::string_view padding;
    if (!take_sized(old, frame) || (type->members.empty() && !take_bytes(now, 1, padding)))
      return false;
    const auto start = out_.size();
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (frame.empty() ? !add(type.member(i), now) : !merge(type.member(i), frame, now))
        return false;
    if (before == after) {
      out_ += frame;
    } else {
      changes_[type->detail].overwritten.emplace(std::hash<std::string>{}(before),
                                                 struct_instance{&*type, frame});
      finish_written_struct(type, after, frame);
    }
    close_frame(out_, start);
    return true;
  }

  bool merge_container(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    const auto member = type.member(0);
    const bool is_map = (type->number & layout::map_flag) != 0;
    std::vector<container_element> before;
    std::vector<container_element> after;
    if (!split(member, is_map, true, old, before) || !split(member, is_map, false, now, after))
      return false;
    const auto sources = match_elements(before, after,
                                        (type->number & layout::unordered_flag) == 0);
    out_ += encoded_number(after.size());
    for (std::size_t i = 0; i < after.size(); ++i)
      if (sources[i] ? !merge(member, before[*sources[i]].bytes, after[i].bytes)
                     : !add(member, after[i].bytes))
        return false;
    for (auto& each : before) // Merging has consumed the bytes of the matched elements.
      if (!each.bytes.empty() && !remove(member, each.bytes))
        return false;
    return true;
  }

  bool split(const layout_cursor& member, bool is_map, bool is_framed, std::string_view& in,
             std::vector<container_element>& elements) const {
    converter known{is_framed, false, true, &defaults_};
    std::uint64_t count = 0;
    bool is_valid = take_number(in, count);
    for (; is_valid && count > 0; --count) {
      auto& [bytes, identity] = elements.emplace_back();
      bytes = in;
      is_valid = known.copy(member, in, identity);
      bytes.remove_suffix(in.size());
      if (is_map)
        identity = known_fields(member.member(0), is_framed, bytes);
    }
    return is_valid;
  }

  /// Returns the value at the start of `in` in the canonical plain form, or no bytes.
  std::string known_fields(const layout_cursor& type, bool is_framed, std::string_view in) const {
    std::string out;
    if (!converter{is_framed, false, true, &defaults_}.copy(type, in, out))
      out.clear();
    return out;
  }

  bool add(const layout_cursor& type, std::string_view& now) {
    converter writer{false, true};
    writer.on_struct = [this](const layout_cursor& each, std::string_view bytes, std::string_view) {
      finish_written_struct(each, known_fields(each, false, bytes), {});
    };
    return writer.copy(type, now, out_);
  }

  bool remove(const layout_cursor& type, std::string_view& old) {
    converter reader{true, false, false, &defaults_};
    reader.on_struct = [this](const layout_cursor& each, std::string_view,
                              std::string_view unknown) {
      changes_[each->detail].removed.emplace(&*each, unknown);
    };
    std::string ignored;
    return reader.copy(type, old, ignored);
  }

  /// Records a new or changed struct, and appends its unknown fields.
  void finish_written_struct(const layout_cursor& type, const std::string& known,
                             std::string_view unknown) {
    auto& changes = changes_[type->detail];
    changes.written.emplace(&*type, unknown);
    changes.written_hashes.insert(std::hash<std::string>{}(known));
    out_ += unknown.size() < changes.inherited.size() ? changes.inherited : unknown;
  }

  const default_values& defaults_;
  std::map<std::string_view, struct_changes> changes_; ///< By `layout::detail`.
  std::string out_;
};

/// `position` is the cursor at `type`.
void add_field_defaults(layout& type, const layout_cursor& position,
                        const default_values& defaults) {
  if (type.kind == layout_kind::structure) {
    const auto values = default_fields(position, defaults, value_form::framed);
    // The repetition reveals a default such as a random id.
    const auto repeated = default_fields(position, defaults, value_form::framed);
    for (std::size_t i = 0; i < std::min(values.size(), repeated.size()); ++i)
      if (values[i] == repeated[i] && values[i].size() <= default_bytes_max)
        type.members[i].default_value = values[i];
      else if (values[i] == repeated[i])
        type.members[i].has_oversized_default = true;
  }
  for (std::size_t i = 0; i < type.members.size() && !is_protobuf(type); ++i)
    add_field_defaults(type.members[i], position.member(i), defaults);
}

} // namespace

std::vector<std::string> default_fields(const layout_cursor& type, const default_values& defaults,
                                        value_form form) {
  const auto position = base::parse_decimal(type->detail);
  if (!position || *position >= defaults.size())
    return {};
  const auto whole = defaults[*position]();
  std::string_view rest = whole;
  converter splitter{false, form == value_form::framed};
  splitter.lacks_absent_fields = form == value_form::framed;
  std::vector<std::string> out(splitter.lacks_absent_fields ? present_field_count(*type)
                                                            : type->members.size());
  for (std::size_t i = 0; i < out.size(); ++i)
    if (!splitter.copy(type.member(i), rest, out[i]))
      return {};
  return out;
}

// NOLINTEND(misc-no-recursion)

std::optional<std::string> plain_default_of(const layout_cursor& type, std::size_t index,
                                            const default_values& defaults) {
  std::string_view framed = type->members[index].default_value;
  std::string out;
  if (framed.empty()
      || !converter{true, false, false, &defaults}.copy(type.member(index), framed, out))
    return std::nullopt;
  return out;
}

std::optional<std::string> to_framed(const layout& type, std::string_view plain) {
  return converter{false, true}.copy_all(type, plain);
}

std::optional<std::string> to_shortest_framed(const layout& type, std::string_view value,
                                              bool is_framed) {
  converter writer{is_framed, true};
  writer.omits_defaults = true;
  auto out = writer.copy_all(type, value);
  return writer.had_unknown_fields ? std::nullopt : std::move(out);
}

bool skip_framed(const layout_cursor& type, std::string_view& in) {
  std::string ignored;
  return converter{true, true}.copy(type, in, ignored);
}

bool for_each_protobuf(const layout& type, std::string_view framed, const protobuf_visitor& visit) {
  converter reader{true, true};
  reader.on_protobuf = &visit;
  return reader.copy_all(type, framed).has_value();
}

std::optional<plain_value> to_plain(const layout& type, std::string_view framed,
                                    const default_values& defaults) {
  converter reader{true, false, false, &defaults};
  auto bytes = reader.copy_all(type, framed);
  if (!bytes)
    return std::nullopt;
  return plain_value{std::move(*bytes), reader.had_unknown_fields};
}

std::optional<std::string> to_framed_preserving(const layout& type, std::string_view plain,
                                                std::string_view previous,
                                                const default_values& defaults,
                                                const field_defaults& recorded) {
  return preserver{defaults}.merge_all(type, previous, plain, recorded);
}

void describe_defaults(layout& type, const default_values& defaults) {
  add_field_defaults(type, layout_cursor{type}, defaults);
}

std::optional<std::string> to_canonical(const layout& type, std::string_view plain) {
  return converter{false, false, true}.copy_all(type, plain);
}

} // namespace quorate::durable
