// Reads and writes the versions of a state, or of a table's rows.
//
// Thread safety: immutable after `use_types`.
#pragma once

#include "quorate/durable/behavior.hpp"
#include "actors/durable/current_types.hpp"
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
/// Likewise with `stored_type::read_message`.
result<local_value> to_local_message(const durable::stored_type& type, std::size_t index,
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
  /// Takes one type for each of the `versions`. `current` must outlive this object.
  void use_types(std::vector<durable::stored_type> types, const current_types& current) {
    types_ = std::move(types);
    current_ = &current;
  }
  const std::vector<durable::stored_type>& types() const noexcept {
    return types_;
  }
  const current_types& current() const noexcept {
    return *current_;
  }

  /// Empty bytes stay empty. Errors: `malformed`.
  result<local_value> read(const shared_bytes& stored) const;
  /// Returns a value in the first version. Errors: `malformed`.
  result<std::string> upgrade(const local_value& value) const;
  /// Returns the stored form of `changed`, which replaces `previous`. Keeps the fields of the
  /// `stored` value that this process doesn't know. Errors: `malformed`, `value_too_large`;
  /// `invalid_argument`, if the change leaves a protobuf field without JSON.
  result<std::string> write(std::string changed, const local_value& previous,
                            std::string_view stored) const;

private:
  result<std::string> to_stored(std::string changed, const local_value& previous,
                                std::string_view stored) const;
  result<durable::protobuf::findings> inspect(std::string_view stored) const;

  std::string subject_;
  std::vector<const detail::type_description*> versions_;
  converter convert_;
  std::vector<durable::stored_type> types_;
  const current_types* current_ = nullptr;
};

} // namespace quorate::api
