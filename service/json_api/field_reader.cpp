#include "service/json_api/field_reader.hpp"

#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/json_text.hpp"
#include "service/http/ascii.hpp"
#include "service/json.hpp"

#include <cmath>
#include <limits>
#include <utility>

namespace quorate::service {

namespace {

/// Limits the memory for an object's index. No request has nearly as many fields.
constexpr std::size_t object_fields_max = 100;

bool starts_as_json_number(std::string_view text) {
  return !text.empty() && (text.front() == '-' || (text.front() >= '0' && text.front() <= '9'));
}

} // namespace

field_reader::field_reader(std::string_view body) {
  const auto object = base::read_json_body(body);
  if (!object)
    first_error_ = object.error();
  else if (object->front() != '{')
    first_error_ = make_error(errc::invalid_argument, "The body must be a JSON object in UTF-8.");
  else
    index_fields(*object);
}

field_reader::field_reader(std::string_view object, std::string prefix)
  : prefix_(std::move(prefix)) {
  index_fields(object);
}

void field_reader::index_fields(std::string_view object) {
  base::json_parts parts{object};
  std::size_t count = 0;
  for (auto key = parts.next(); !key.empty() && first_error_; key = parts.next()) {
    const auto value = parts.next();
    const auto field = unread_fields_.emplace(base::decode_json_string(key), value).first;
    if (field->second != value)
      fail(field->first, "occurs twice, with different values");
    if (++count > object_fields_max)
      fail(field->first, "exceeds the limit of " + std::to_string(object_fields_max) + " fields");
  }
}

bool field_reader::has(const std::string& name) const {
  const auto found = unread_fields_.find(name);
  return found != unread_fields_.end() && found->second != "null";
}

std::string_view field_reader::take(const std::string& name) {
  const auto text = has(name) ? unread_fields_.at(name) : std::string_view{};
  unread_fields_.erase(name);
  return text;
}

// -- text -----------------------------------------------------------------------------------------

std::string field_reader::read_text(const std::string& name, const fallback_text& fallback) {
  const auto text = take(name);
  if (text.substr(0, 1) == "\"")
    return base::decode_json_string(text);
  if (starts_as_json_number(text))
    return text_of(text);
  if (!text.empty() || !fallback)
    fail(name, text.empty() ? "is missing" : "must be a string");
  return fallback.value_or("");
}

std::string field_reader::read_name(const std::string& name, const fallback_text& fallback) {
  auto text = read_text(name, fallback);
  return decode(name, std::move(text), read_text(name + "_encoding", "utf-8"));
}

std::string field_reader::read_payload(const std::string& name, const fallback_text& fallback) {
  const auto encoding = read_text(name + "_encoding", "utf-8");
  if (web::equals_ignoring_case(encoding, "json")) {
    const auto text = take(name);
    return text.empty() ? "null" : text_of(text);
  }
  const bool is_other_json = has(name) && unread_fields_.at(name).front() != '"';
  return decode(name, is_other_json ? text_of(take(name)) : read_text(name, fallback), encoding);
}

std::string field_reader::decode(const std::string& name, std::string text,
                                 const std::string& encoding) {
  if (web::equals_ignoring_case(encoding, "utf-8") || web::equals_ignoring_case(encoding, "utf8"))
    return text;
  if (!web::equals_ignoring_case(encoding, "base64"))
    fail(name + "_encoding", "must be utf-8 or base64, or json for a value, a result or an error");
  auto bytes = base::from_lenient_base64(text);
  if (!bytes)
    fail(name, "isn't valid base64");
  return std::move(bytes).value_or("");
}

// -- numbers and booleans -------------------------------------------------------------------------

double field_reader::take_number(const std::string& name, std::int64_t fallback) {
  const auto text = take(name);
  if (text.empty())
    return static_cast<double>(fallback);
  return base::json_number_in(text).value_or(std::numeric_limits<double>::quiet_NaN());
}

std::int64_t field_reader::check_range(const std::string& name, double number, std::int64_t lowest,
                                       std::int64_t highest, const std::string& kind) {
  if (number == std::ceil(number) && number >= static_cast<double>(lowest)
      && number <= static_cast<double>(highest))
    return static_cast<std::int64_t>(number);
  fail(name,
       "must be " + kind + " from " + std::to_string(lowest) + " to " + std::to_string(highest));
  return lowest;
}

std::int64_t field_reader::read_integer(const std::string& name, std::int64_t fallback,
                                        std::int64_t lowest, std::int64_t highest) {
  return check_range(name, take_number(name, fallback), lowest, highest, "an integer");
}

std::chrono::milliseconds field_reader::read_duration(const std::string& name,
                                                      std::chrono::milliseconds fallback,
                                                      std::chrono::milliseconds shortest,
                                                      std::chrono::milliseconds longest) {
  return std::chrono::milliseconds{check_range(name, std::ceil(take_number(name, fallback.count())),
                                               shortest.count(), longest.count(),
                                               "a number of milliseconds")};
}

bool field_reader::read_bool(const std::string& name) {
  const auto text = take(name);
  if (!text.empty() && text != "true" && text != "false")
    fail(name, "must be true or false");
  return text == "true";
}

// -- batches and errors ---------------------------------------------------------------------------

void field_reader::read_objects(const std::string& name, std::size_t count_max,
                                const std::function<void(field_reader&)>& read) {
  const auto array = take(name);
  if (array.substr(0, 1) != "[" || base::json_parts{array}.count() > count_max)
    return fail(name, "must be an array of up to " + std::to_string(count_max) + " objects");
  base::json_parts elements{array};
  std::size_t index = 0;
  for (auto text = elements.next(); !text.empty() && first_error_; text = elements.next()) {
    const auto path = name + '[' + std::to_string(index++) + ']';
    if (text.front() != '{')
      return fail(path, "must be an object");
    field_reader element{text, prefix_ + path + '.'};
    read(element);
    first_error_ = element.finish();
  }
}

void field_reader::fail(const std::string& name, const std::string& problem, errc code) {
  if (first_error_)
    first_error_ = make_error(code, std::string{base::field_error_start} + prefix_
                                      + name.substr(0, base::shown_field_name_bytes_max) + "' "
                                      + problem + '.');
}

result<void> field_reader::finish() {
  for (const auto& field : unread_fields_)
    if (has(field.first))
      fail(field.first, "isn't allowed in this request");
  return first_error_;
}

} // namespace quorate::service
