#include "actors/durable/entity_lines.hpp"
#include "actors/durable/json_values.hpp"
#include "actors/durable/value_import.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/schema/text_forms.hpp"

#include <algorithm>
#include <array>
#include <istream>
#include <optional>
#include <set>
#include <unordered_set>

namespace quorate::api {

namespace {

error bad_line_field(std::string_view field, const std::string& problem) {
  return make_error(errc::invalid_argument,
                    std::string{base::field_error_start}
                      .append(field.substr(0, base::shown_field_name_bytes_max))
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

/// The members that an object may have. The unused names are empty.
struct line_object_kind {
  std::array<std::string_view, 14> names;
  const char* unknown_field_problem = nullptr;
};

constexpr line_object_kind whole_line_kind{
  {"key", "key_encoding", "stamp", "rows", "table", "table_encoding", "type", "type_encoding",
   "version", "state", "row_key", "row", "reminders", "expires"},
  "doesn't exist; a line has key, stamp, rows, type, version, state, reminders and expires, or "
  "key, table, row_key, type, version and row"};

constexpr line_object_kind line_reminder_kind{
  {"name", "name_encoding", "due", "period_ms", "cron", "type", "type_encoding", "version",
   "message"},
  "doesn't exist; a reminder has name, due, period_ms or cron, type, version and message"};

/// The members of a line's object, or of a reminder in it.
class line_members {
public:
  explicit line_members(const line_object_kind& kind) : kind_(kind) {
    // nop
  }

  result<void> parse_line(std::string_view line) {
    if (line.size() > entity_line_bytes_max)
      return make_error(errc::invalid_argument, "A line is limited to 4,032 KiB.");
    const auto object = base::read_json_body(line);
    if (!object || object->front() != '{')
      return make_error(errc::invalid_argument,
                        "Each line must be a whole JSON object in UTF-8, as 'jq -c' writes it."
                          + (object ? "" : ' ' + object.error().message));
    return parse_object(*object);
  }

  result<void> parse_object(json_text object) {
    base::json_parts parts{object};
    for (auto key = parts.next(); !key.empty(); key = parts.next()) {
      const auto name = string_in(key);
      const auto index = index_of(name);
      if (name.empty() || index == values_.size())
        return bad_line_field(name, kind_.unknown_field_problem);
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
      out = base::decode_json_string(value);
    if (out && encoding == R"("base64")")
      out = base::from_lenient_base64(*out);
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

  result<std::uint64_t> time_ms_of(std::string_view name) const {
    constexpr std::int64_t year_2200_ms = 7'258'118'400'000;
    const auto value = (*this)[name];
    const auto time_ms = !value.empty() && is_json_string(value)
                           ? durable::parse_rfc3339(string_in(value), {1, 1'000, true})
                           : std::nullopt;
    if (!time_ms || *time_ms < 0 || *time_ms >= year_2200_ms)
      return bad_line_field(name, "must be a time from 1970 to 2199, such as 2027-01-31T07:00:00Z");
    return static_cast<std::uint64_t>(*time_ms);
  }

  /// Completes `value` with the member `field`, and with its type and version.
  result<durable::imported_value> value_of(std::string_view field,
                                           durable::imported_value value) const {
    auto type = (*this)["type"].empty() ? std::string{} : bytes_of("type", limits::name_bytes_max);
    const auto version = type ? number_of("version") : type.error();
    if (!version)
      return version.error();
    value.type = std::move(*type);
    value.version = *version;
    value.json = (*this)[field];
    return value;
  }

private:
  std::size_t index_of(std::string_view name) const {
    const auto& names = kind_.names;
    return static_cast<std::size_t>(std::find(names.begin(), names.end(), name) - names.begin());
  }

  const line_object_kind& kind_;
  decltype(line_object_kind::names) values_{};
};

result<durable::imported_timer> read_line_reminder(json_text object, std::uint64_t line) {
  if (object.front() != '{')
    return make_error(errc::invalid_argument, "A reminder must be an object.");
  line_members members{line_reminder_kind};
  const auto parsed = members.parse_object(object);
  auto name = parsed ? members.bytes_of("name", limits::durable_key_bytes_max) : parsed.error();
  const auto due_ms = name ? members.time_ms_of("due") : name.error();
  const auto period_ms = due_ms ? members.number_of("period_ms") : due_ms.error();
  auto message = period_ms ? members.value_of("message", {line}) : period_ms.error();
  if (!message)
    return message.error();
  for (const auto* field : {"type", "message"})
    if (members[field].empty())
      return bad_line_field(field, "is missing");
  if (*name == durable::expiry_reminder || name->rfind(durable::timeout_reminder_prefix, 0) == 0)
    return bad_line_field("name", "is reserved");
  if (*period_ms && (**period_ms == 0 || **period_ms > limits::job_duration_ms_max))
    return bad_line_field("period_ms", "must be from 1 ms to 100 years");
  const auto cron = members["cron"];
  auto rule = !cron.empty() && is_json_string(cron) ? string_in(cron) : std::string{};
  if (!cron.empty() && (rule.empty() || *period_ms))
    return bad_line_field("cron", "must be the text of a rule, and excludes 'period_ms'");
  return durable::imported_timer{std::move(*name), *due_ms, period_ms->value_or(0), std::move(rule),
                                 std::move(*message)};
}

/// Returns the reminders of an entity's line in their order, followed by its expiry.
result<std::vector<durable::imported_timer>> read_line_timers(const line_members& members,
                                                              std::uint64_t line) {
  const auto list = members["reminders"];
  if (list.empty() || list.front() != '[')
    return bad_line_field("reminders",
                          "must be an array, which may be empty, and must accompany 'expires'");
  const bool expires = !members["expires"].empty() && members["expires"] != "null";
  base::json_parts parts{list};
  if (parts.count() + (expires ? 1 : 0) > limits::durable_reminders_max)
    return bad_line_field("reminders", "exceeds 4,096 reminders, including the expiry");
  std::vector<durable::imported_timer> out;
  std::set<std::string> names;
  for (auto object = parts.next(); !object.empty(); object = parts.next()) {
    auto timer = read_line_reminder(object, line);
    if (timer && !names.insert(timer->name).second)
      timer = bad_line_field("name", "repeats the name of an earlier reminder");
    if (!timer)
      return within_field("reminders[" + std::to_string(out.size()) + ']', timer.error());
    out.push_back(std::move(*timer));
  }
  if (!expires)
    return out;
  const auto due_ms = members.time_ms_of("expires");
  if (!due_ms)
    return due_ms.error();
  out.push_back({std::string{durable::expiry_reminder}, *due_ms, 0, {}, {line}});
  return out;
}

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
      if (line.size() <= entity_line_bytes_max && base::is_empty_json_body(line))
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
    line_members members{whole_line_kind};
    const auto parsed = members.parse_line(line);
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
    timer_bytes_ = 0;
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
    part_.keeps_timers = members["reminders"].empty() && members["expires"].empty();
    if (!part_.keeps_timers) {
      auto timers = read_line_timers(members, line_);
      if (!timers)
        return timers.error();
      part_.content.timers = std::move(*timers);
      part_.bytes = timer_bytes_ = members["reminders"].size();
    }
    has_state_ = !members["state"].empty();
    return has_state_ ? add_value(members, {line_}, "state") : result<void>{};
  }

  result<void> add_row(const line_members& members, const std::string& key) {
    if (key != part_.key)
      return bad_line_field("key", "differs from that of the previous entity. A row must follow "
                                   "the line of its entity, which may have only a key");
    for (const auto* name : {"stamp", "rows", "state", "reminders", "expires"})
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

  result<void> add_value(const line_members& members, durable::imported_value start,
                         std::string_view field) {
    auto value = members.value_of(field, std::move(start));
    if (!value)
      return value.error();
    if (timer_bytes_ + value->json.size() > entity_line_bytes_max)
      return bad_line_field(field, "exceeds 4,032 KiB together with the entity's reminders");
    const auto bytes = sizeof *value + value->table.size() + value->row_key.size()
                       + value->type.size() + value->json.size();
    const auto count = part_.content.values.size();
    const auto rows = count - (part_.is_first && has_state_ ? 1 : 0);
    if (count != 0
        && (rows >= durable::import_part_rows_max
            || part_.bytes + bytes > durable::import_part_bytes_max))
      end_part(false);
    part_.bytes += bytes;
    part_.content.values.push_back(std::move(*value));
    return {};
  }

  void end_part(bool is_last) {
    auto ended = std::exchange(part_, {part_.key,
                                       part_.line,
                                       part_.stamp,
                                       part_.keeps_timers,
                                       {{}, part_.content.timers},
                                       timer_bytes_,
                                       false});
    ended.content.is_last = is_last;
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
    else if (is_counted && row_count == 0 && !has_state_ && part_.content.timers.empty())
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
  std::size_t timer_bytes_ = 0;                ///< Each part carries the timers.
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
