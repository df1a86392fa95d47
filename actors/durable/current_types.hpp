// A host reads the records of its set's types when it joins. If a newer release joins later, the
// host needs the current records to handle the fields that it lacks.
//
// Thread safety: all methods may be called from any thread after `use_store`.
#pragma once

#include "quorate/client.hpp"
#include "runtime/schema/stored_type.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::api {

/// The methods block to read a record again, if the last record doesn't explain a value.
class current_types {
public:
  using shared_type = std::shared_ptr<const durable::stored_type>;

  void use_store(const client& store, const std::string& set);

  /// Returns `type` with the last record that was read. It never blocks.
  shared_type last_read(const durable::stored_type& type) const;

  /// Converts a value with `type`. After a failure, tries again if the record has changed.
  using conversion = std::function<result<std::string>(const durable::stored_type&)>;
  result<std::string> convert(const durable::stored_type& type, const conversion& attempt) const;
  /// Calls `type.write`.
  result<std::string> write(const durable::stored_type& type, std::string local,
                            std::string_view previous) const;
  /// Calls `type.inspect`. Errors: `malformed`, if this process must not use the value.
  result<durable::protobuf::findings> inspect(const durable::stored_type& type,
                                              std::string_view stored) const;

private:
  struct reread_type {
    std::string record;
    shared_type type;
  };

  result<shared_type> read_again(const durable::stored_type& type) const;

  std::optional<client> store_;
  std::string set_;
  mutable std::mutex mutex_;
  mutable std::map<std::string, reread_type> by_tag_;
};

} // namespace quorate::api
