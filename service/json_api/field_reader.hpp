// Reads the fields of a request to the queues' API or the console, by their names.
#pragma once

#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::service {

/// Remembers the first error, which names its field, and returns placeholders for invalid fields.
/// So a handler reads all its fields, and then calls `finish`. Each field can be read once. A field
/// that is null counts as absent, and a field without a fallback is required.
///
/// Thread safety: not thread-safe.
class field_reader {
public:
  using fallback_text = std::optional<std::string>;

  /// `body` must outlive the reader.
  explicit field_reader(std::string_view body);

  bool has(const std::string& name) const;

  /// Reads a string, or a number as it is written.
  std::string read_text(const std::string& name, const fallback_text& fallback = {});
  /// Like `read_text`, and decodes the text as the field `NAME_encoding` specifies.
  std::string read_name(const std::string& name, const fallback_text& fallback = {});
  /// Like `read_name`, but returns the JSON text of a value that isn't a string.
  std::string read_payload(const std::string& name, const fallback_text& fallback = {});

  std::int64_t read_integer(const std::string& name, std::int64_t fallback, std::int64_t lowest,
                            std::int64_t highest);
  /// Reads milliseconds, and rounds a fraction up.
  std::chrono::milliseconds read_duration(const std::string& name,
                                          std::chrono::milliseconds fallback,
                                          std::chrono::milliseconds shortest,
                                          std::chrono::milliseconds longest);
  bool read_bool(const std::string& name);

  /// Calls `read` for each element of an array of objects.
  void read_objects(const std::string& name, std::size_t count_max,
                    const std::function<void(field_reader&)>& read);

  /// Records the error "The field 'NAME' PROBLEM."
  void fail(const std::string& name, const std::string& problem,
            errc code = errc::invalid_argument);
  /// Returns the first error. A field that was never read is an error, too.
  result<void> finish();

private:
  field_reader(std::string_view object, std::string prefix);

  void index_fields(std::string_view object);
  /// Removes a field, and returns its JSON text; empty if the field is absent.
  std::string_view take(const std::string& name);
  std::string decode(const std::string& name, std::string text, const std::string& encoding);
  /// Returns NaN for a value that is neither a number nor a string with a number.
  double take_number(const std::string& name, std::int64_t fallback);
  std::int64_t check_range(const std::string& name, double number, std::int64_t lowest,
                           std::int64_t highest, const std::string& kind);

  std::string prefix_; ///< The path of a batch's element, such as `jobs[3].`.
  std::map<std::string, std::string_view> unread_fields_;
  result<void> first_error_;
};

} // namespace quorate::service
