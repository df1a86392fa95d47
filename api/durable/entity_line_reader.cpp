#include "api/durable/entity_lines.hpp"
#include "api/durable/json_values.hpp"
#include "platform/base64.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/utf8.hpp"

#include <algorithm>
#include <array>
#include <istream>
#include <optional>
#include <unordered_set>

namespace quorate::api {

namespace {

/// Leaves room for the rest of a request in a shard call.
constexpr std::size_t entity_line_bytes_max = limits::shard_call_bytes_max
                                              - (std::size_t{64} << 10);

error bad_line_field(std::string_view field, const std::string& problem) {
  return make_error(errc::invalid_argument,
                    std::string{platform::field_error_start}
                      .append(field.substr(0, platform::shown_field_name_bytes_max))
                      .append("' " + problem + '.'));
}

/// Reads up to a line feed, a carriage return, or both. Keeps at most one byte beyond the limit.
/// Returns false at the end of the input.
bool read_entity_line(std::streambuf& in, std::string& line) {
  line.clear();
  for (auto next = in.sbumpc(); next != '\n'; next = in.sbumpc()) {
    if (next == std::streambuf::traits_type::eof())
      return !line.empty();
    if (next == '\r') {
      if (in.sgetc() == '\n')
        in.sbumpc();
      break;
    }
    if (line.size() <= entity_line_bytes_max)
      line += static_cast<char>(next);
  }
  return true;
}

/// The members of a line's object.
class line_members {
public:
  result<void> parse(std::string_view line) {
    if (line.size() > entity_line_bytes_max)
      return make_error(errc::invalid_argument, "A line is limited to 4,032 KiB.");
    const auto object = platform::read_json_body(line);
    if (!object || object->front() != '{')
      return make_error(errc::invalid_argument,
                        "Each line must be a whole JSON object in UTF-8, as 'jq -c' writes it."
                          + (object ? "" : ' ' + object.error().message));
    platform::json_parts parts{*object};
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto name = string_in(key);
      const auto index = index_of(name);
      if (index == names.size())
        return bad_line_field(name, "doesn't exist; a line has key, stamp, rows, type, version and "
                                    "state, or key, table, row_key, type, version and row");
      if (!std::exchange(values_[index], parts.next()).empty())
        return bad_line_field(name, "occurs twice");
    }
    return {};
  }

  /// Returns an empty text for a missing member.
  json_text operator[](std::string_view name) const {
    return values_[index_of(name)];
  }

  /// An integer counts as its digits, because the keys of an SQL table are often numbers.
  result<std::string> bytes_of(const std::string& name, std::size_t size_max) const {
    const auto value = (*this)[name];
    const auto encoding = (*this)[name + "_encoding"];
    if (value.empty())
      return bad_line_field(name, "is missing");
    if (!encoding.empty() && encoding != R"("base64")" && encoding != R"("utf-8")")
      return bad_line_field(name + "_encoding", "must be base64 or utf-8");
    std::optional<std::string> out;
    if (value.find_first_not_of("-0123456789") == value.npos)
      out = value;
    else if (is_json_string(value))
      out = platform::decode_json_string(value);
    if (out && encoding == R"("base64")")
      out = platform::from_lenient_base64(*out);
    else if (out && !base::is_utf8(*out))
      out.reset();
    if (!out || out->empty() || out->size() > size_max)
      return bad_line_field(name,
                            "must be a string of 1 to " + std::to_string(size_max) + " bytes");
    return std::move(*out);
  }

  result<std::optional<std::uint64_t>> number_of(std::string_view name) const {
    const auto value = (*this)[name];
    const auto number = value.empty() ? std::nullopt : integer_in<std::uint64_t>(value);
    if (!number && !value.empty())
      return bad_line_field(name, "must be an integer that isn't negative");
    return number;
  }

private:
  static constexpr std::array<std::string_view, 12> names{
    "key",  "key_encoding",  "stamp",   "rows",  "table",   "table_encoding",
    "type", "type_encoding", "version", "state", "row_key", "row"};

  static std::size_t index_of(std::string_view name) {
    return static_cast<std::size_t>(std::find(names.begin(), names.end(), name) - names.begin());
  }

  std::array<json_text, names.size()> values_{};
};

/// Groups the lines into the parts of entities.
class entity_line_reader {
public:
  entity_line_reader(const durable::importer::part_visitor& visit, transfer_failures& bad_lines)
    : visit_(visit),
      bad_lines_(bad_lines) {
    // nop
  }

  result<void> read_all(std::streambuf& in) {
    for (std::string line; visited_ && read_entity_line(in, line);) {
      ++line_;
      std::string key;
      if (platform::is_empty_json_body(line))
        continue;
      if (const auto added = add_line(line, key); !added) {
        bad_lines_.add({std::move(key), line_, added.error().message});
        has_bad_line_ = true;
      }
    }
    end_entity();
    return visited_;
  }

private:
  result<void> add_line(std::string_view line, std::string& key) {
    line_members members;
    const auto parsed = members.parse(line);
    auto read = parsed ? members.bytes_of("key", limits::durable_key_bytes_max) : parsed.error();
    if (!read)
      return read.error();
    key = std::move(*read);
    const bool is_row = !members["table"].empty() || !members["row_key"].empty()
                        || !members["row"].empty();
    return is_row ? add_row(members, key) : start_entity(members, key);
  }

  result<void> start_entity(const line_members& members, const std::string& key) {
    if (key == part_.key)
      return bad_line_field("key", "repeats the key of the previous entity");
    end_entity();
    part_ = {key, line_};
    const auto rows = members.number_of("rows");
    if (!rows)
      return rows.error();
    announced_rows_ = *rows;
    if (const auto text = members["stamp"]; !text.empty()) {
      const auto stamp = is_json_string(text) ? durable::read_stamp(string_in(text)) : std::nullopt;
      if (!stamp)
        return bad_line_field("stamp", "must be a string of 16 hexadecimal digits");
      part_.stamp = *stamp;
    }
    has_state_ = !members["state"].empty();
    return has_state_ ? add_value(members, {line_}, "state") : result<void>{};
  }

  result<void> add_row(const line_members& members, const std::string& key) {
    if (key != part_.key)
      return bad_line_field("key", "differs from that of the previous entity. A row must follow "
                                   "the line of its entity, which may have only a key");
    for (const auto* name : {"stamp", "rows", "state"})
      if (!members[name].empty())
        return bad_line_field(name, "doesn't belong to a row");
    for (const auto* name : {"row_key", "row"})
      if (members[name].empty())
        return bad_line_field(name, "is missing");
    auto table = members.bytes_of("table", limits::name_bytes_max);
    if (!table)
      return table.error();
    if (row_keys_.size() >= limits::durable_rows_max)
      return make_error(errc::invalid_argument, "An entity is limited to 1,000,000 rows.");
    base::hasher hash;
    hash.add(*table);
    hash.add(members["row_key"]);
    if (!row_keys_.insert(hash.value()).second)
      return bad_line_field("row_key", "repeats the key of an earlier row");
    return add_value(members, {line_, std::move(*table), std::string{members["row_key"]}}, "row");
  }

  result<void> add_value(const line_members& members, durable::imported_value value,
                         std::string_view field) {
    auto type = members["type"].empty() ? std::string{}
                                        : members.bytes_of("type", limits::name_bytes_max);
    const auto version = type ? members.number_of("version") : type.error();
    if (!version)
      return version.error();
    value.type = std::move(*type);
    value.version = *version;
    value.json = members[field];
    const auto bytes = sizeof value + value.table.size() + value.row_key.size() + value.type.size()
                       + value.json.size();
    const auto rows = part_.values.size() - (part_.is_first && has_state_ ? 1 : 0);
    if (!part_.values.empty()
        && (rows >= durable::import_part_rows_max
            || part_.bytes + bytes > durable::import_part_bytes_max))
      end_part(false);
    part_.bytes += bytes;
    part_.values.push_back(std::move(value));
    return {};
  }

  void end_part(bool is_last) {
    auto ended = std::exchange(part_, {part_.key, part_.line, part_.stamp, {}, 0, false});
    ended.is_last = is_last;
    if (visited_)
      visited_ = visit_(std::move(ended));
  }

  /// The announced number of rows reveals a file that was cut off or filtered.
  void end_entity() {
    const auto row_count = row_keys_.size();
    const auto fail = [this](std::string_view field, const std::string& problem) {
      bad_lines_.add({part_.key, part_.line, bad_line_field(field, problem).message});
    };
    const bool is_counted = !part_.key.empty() && !has_bad_line_;
    if (is_counted && announced_rows_.value_or(row_count) != row_count)
      fail("rows", "is " + std::to_string(*announced_rows_) + ", but " + std::to_string(row_count)
                     + " rows follow");
    else if (is_counted && row_count == 0 && !has_state_)
      fail("state", "is missing");
    if (!part_.key.empty())
      end_part(true);
    row_keys_ = decltype(row_keys_){};
    has_state_ = has_bad_line_ = false;
  }

  const durable::importer::part_visitor& visit_;
  transfer_failures& bad_lines_;
  result<void> visited_;
  std::uint64_t line_ = 0;
  // These describe the current entity:
  durable::entity_part part_;
  std::optional<std::uint64_t> announced_rows_;
  std::unordered_set<std::uint64_t> row_keys_; ///< Hashes of the JSON texts.
  bool has_state_ = false;
  bool has_bad_line_ = false;
};

} // namespace

result<void> read_entity_lines(std::istream& in, const durable::importer::part_visitor& visit,
                               transfer_failures& bad_lines) {
  try {
    return entity_line_reader{visit, bad_lines}.read_all(*in.rdbuf());
  } catch (const std::ios_base::failure& thrown) { // A file's buffer throws after a read error.
    return make_error(errc::invalid_argument,
                      std::string{"The input can't be read: "} + thrown.what());
  }
}

} // namespace quorate::api
