#include "runtime/schema/conversion.hpp"

#include "quorate/durable/schema.hpp"
#include "runtime/base/decimal.hpp"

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

/// Copies values from one form to another. Each call that succeeds consumes at least one byte.
struct converter {
  bool reads_frames = false;
  bool writes_frames = false;
  bool is_canonical = false;
  const default_values* defaults = nullptr;

  /// The `layout::detail` of the structs that were copied, and of those with unknown fields.
  std::set<std::string_view> structs{};
  std::set<std::string_view> structs_with_unknown_fields{};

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
      return copy_number(in, out, number) && copy_bytes(number, in, out);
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
    const auto count = type->members.size();
    const auto start = out.size();
    std::string_view frame;
    if (reads_frames ? !take_sized(in, frame) : count == 0 && !take_bytes(in, 1, frame))
      return false;
    std::size_t index = 0;
    for (; index < count && !(reads_frames && frame.empty()); ++index)
      if (!copy(type.member(index), reads_frames ? frame : in, out))
        return false;
    structs.insert(type->detail);
    if (reads_frames && !frame.empty())
      structs_with_unknown_fields.insert(type->detail);
    if (writes_frames)
      close_frame(out, start);
    else if (count == 0)
      out += '\0';
    return index == count || append_defaults(type, index, out);
  }

  bool append_defaults(const layout_cursor& type, std::size_t first, std::string& out) const {
    const auto values = defaults != nullptr ? default_fields(type, *defaults)
                                            : std::vector<std::string>{};
    for (auto i = first; i < values.size(); ++i)
      out += values[i];
    return first < values.size();
  }

  std::optional<std::string> copy_all(const layout& type, std::string_view in) {
    std::string out;
    return copy(layout_cursor{type}, in, out) && in.empty() ? std::optional{std::move(out)}
                                                            : std::nullopt;
  }
};

/// Frames the plain value `now`, and takes the unknown fields from the framed value `old`.
class preserver {
public:
  explicit preserver(const default_values& defaults) : defaults_(defaults) {
    // nop
  }

  std::optional<std::string> merge_all(const layout& type, std::string_view old,
                                       std::string_view now) {
    if (!merge(layout_cursor{type}, old, now))
      return std::nullopt;
    for (const auto lost : dropped_.structs_with_unknown_fields)
      if (written_.structs.count(lost) != 0)
        return std::nullopt;
    return std::move(out_);
  }

private:
  /// The bytes of a value, and the bytes by which it is recognized.
  struct element {
    std::string_view bytes;
    std::string identity;
  };

  bool merge(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    auto old_rest = old;
    auto now_rest = now;
    std::uint64_t old_choice = 0;
    std::uint64_t choice = 0;
    if (type->kind == layout_kind::structure)
      return merge_struct(type, old, now);
    if (type->kind == layout_kind::container)
      return merge_list(type, old, now);
    if (type->kind == layout_kind::tuple && !type->members.empty()) {
      for (std::size_t i = 0; i < type->members.size(); ++i)
        if (!merge(type.member(i), old, now))
          return false;
      return true;
    }
    if ((type->kind == layout_kind::optional || type->kind == layout_kind::variant)
        && take_number(old_rest, old_choice) && take_number(now_rest, choice)
        && choice == old_choice && (type->kind == layout_kind::variant || choice != 0)) {
      out_ += encoded_number(choice);
      return merge(type.member(type->kind == layout_kind::variant ? choice : 0), old = old_rest,
                   now = now_rest);
    }
    return drop(type, old) && written_.copy(type, now, out_);
  }

  bool merge_struct(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    const auto previous = old;
    std::string_view frame;
    std::string_view padding;
    if (!take_sized(old, frame) || (type->members.empty() && !take_bytes(now, 1, padding)))
      return false;
    const auto start = out_.size();
    for (std::size_t i = 0; i < type->members.size(); ++i)
      if (frame.empty() ? !written_.copy(type.member(i), now, out_)
                        : !merge(type.member(i), frame, now))
        return false;
    out_ += frame;
    close_frame(out_, start);
    if (std::string_view{out_}.substr(start) != previous.substr(0, previous.size() - old.size()))
      written_.structs.insert(type->detail);
    return true;
  }

  bool merge_list(const layout_cursor& type, std::string_view& old, std::string_view& now) {
    const auto member = type.member(0);
    const bool is_map = (type->number & layout::map_flag) != 0;
    std::vector<element> before;
    std::vector<element> after;
    if (!split(member, is_map, true, old, before) || !split(member, is_map, false, now, after))
      return false;
    std::size_t changed = 0;
    for (std::size_t i = 0; i < std::min(before.size(), after.size()); ++i)
      changed += before[i].identity != after[i].identity ? 1U : 0U;
    const bool is_in_place = !is_map && before.size() == after.size() && changed <= 1;
    std::multimap<std::string_view, std::string_view> unmatched;
    for (std::size_t i = 0; i < before.size(); ++i)
      unmatched.emplace(is_in_place ? after[i].identity : before[i].identity, before[i].bytes);
    out_ += encoded_number(after.size());
    std::map<std::string_view, std::string_view> matched;
    for (auto& each : after) {
      const auto found = unmatched.lower_bound(each.identity);
      const bool is_new = found == unmatched.end() || found->first != each.identity;
      if (!is_new)
        matched.insert(*found);
      if (is_new ? !written_.copy(member, each.bytes, out_)
                 : !merge(member, unmatched.extract(found).mapped(), each.bytes))
        return false;
    }
    for (auto& [identity, bytes] : unmatched) {
      // Two elements differ only in unknown fields, and either may be the removed element.
      const auto twin = matched.find(identity);
      if ((twin != matched.end() && twin->second != bytes) || !drop(member, bytes))
        return false;
    }
    return true;
  }

  bool split(const layout_cursor& member, bool is_map, bool is_framed, std::string_view& in,
             std::vector<element>& elements) const {
    converter known{is_framed, false, true, &defaults_};
    std::uint64_t count = 0;
    bool is_valid = take_number(in, count);
    for (; is_valid && count > 0; --count) {
      auto& [bytes, identity] = elements.emplace_back();
      auto key = bytes = in;
      is_valid = known.copy(member, in, identity);
      bytes.remove_suffix(in.size());
      if (is_valid && is_map) {
        identity.clear();
        is_valid = known.copy(member.member(0), key, identity);
      }
    }
    return is_valid;
  }

  bool drop(const layout_cursor& type, std::string_view& old) {
    std::string ignored;
    return dropped_.copy(type, old, ignored);
  }

  const default_values& defaults_;
  converter dropped_{true, false, false, &defaults_};
  converter written_{false, true};
  std::string out_;
};

} // namespace

std::vector<std::string> default_fields(const layout_cursor& type, const default_values& defaults) {
  const auto position = base::parse_decimal(type->detail);
  if (!position || *position >= defaults.size())
    return {};
  const auto whole = defaults[*position]();
  std::string_view rest = whole;
  std::vector<std::string> out(type->members.size());
  for (std::size_t i = 0; i < out.size(); ++i)
    if (!converter{}.copy(type.member(i), rest, out[i]))
      return {};
  return out;
}

// NOLINTEND(misc-no-recursion)

std::optional<std::string> to_framed(const layout& type, std::string_view plain) {
  return converter{false, true}.copy_all(type, plain);
}

std::optional<plain_value> to_plain(const layout& type, std::string_view framed,
                                    const default_values& defaults) {
  converter reader{true, false, false, &defaults};
  auto bytes = reader.copy_all(type, framed);
  if (!bytes)
    return std::nullopt;
  return plain_value{std::move(*bytes), !reader.structs_with_unknown_fields.empty()};
}

std::optional<std::string> to_framed_preserving(const layout& type, std::string_view plain,
                                                std::string_view previous,
                                                const default_values& defaults) {
  return preserver{defaults}.merge_all(type, previous, plain);
}

std::optional<std::string> to_canonical(const layout& type, std::string_view plain) {
  return converter{false, false, true}.copy_all(type, plain);
}

} // namespace quorate::durable
