// Reads and writes the versions of a state, or of a table's rows.
//
// Thread safety: immutable after `use_types`.
#pragma once

#include "quorate/durable/behavior.hpp"
#include "api/durable/recorded_defaults.hpp"
#include "runtime/schema/stored_type.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::api {

/// A value in the form that the handler's types read.
struct local_value {
  std::size_t type_index = 0;
  shared_bytes bytes{};
  bool had_unknown_fields = false;
};

result<local_value> to_local(const durable::stored_type& type, std::size_t index,
                             const shared_bytes& stored);

class stored_versions {
public:
  /// Returns a local value in the first version, or nothing if the value is unreadable.
  using converter = std::function<std::string(detail::durable_program::value)>;

  /// `subject` starts a sentence about a value. `versions` starts with the version that is written.
  stored_versions(std::string subject, std::vector<const detail::type_description*> versions,
                  converter convert)
    : subject_(std::move(subject)),
      versions_(std::move(versions)),
      convert_(std::move(convert)) {
    // nop
  }

  const std::vector<const detail::type_description*>& versions() const noexcept {
    return versions_;
  }
  /// Takes one type for each of the `versions`.
  void use_types(std::vector<durable::stored_type> types) {
    types_ = std::move(types);
  }
  const std::vector<durable::stored_type>& types() const noexcept {
    return types_;
  }

  /// Empty bytes stay empty. Errors: `malformed`.
  result<local_value> read(const shared_bytes& stored) const;
  /// Returns a value in the first version. Errors: `malformed`.
  result<std::string> upgrade(const local_value& value) const;
  /// Returns the stored form of `changed`, which replaces `previous`. Keeps the fields of the
  /// `stored` value that this process doesn't know. Errors: `malformed`, `value_too_large`.
  result<std::string> write(std::string changed, const local_value& previous,
                            std::string_view stored, const recorded_defaults& defaults) const;

private:
  std::string subject_;
  std::vector<const detail::type_description*> versions_;
  converter convert_;
  std::vector<durable::stored_type> types_;
};

} // namespace quorate::api
