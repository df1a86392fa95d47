// The messages that a host exposes as JSON.
//
// Thread safety: immutable after `expose`.
#pragma once

#include "quorate/durable.hpp"
#include "runtime/durable/message_types.hpp"

#include <map>
#include <string>
#include <vector>

namespace quorate::api {

/// A message in the record of `json_messages::to_record`.
struct exposed_layout {
  std::string name;
  std::string layout;
  bool is_stream = false;
};

template <class Inspector>
inspected<Inspector, exposed_layout> inspect(Inspector& f, exposed_layout& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("layout", x.layout),
                            f.field("is_stream", x.is_stream));
}

/// Returns whether all structs within a type have a schema. That includes `void`.
bool has_json(const detail::type_description& type);

class json_messages {
public:
  /// `handled` has the messages of `program`. Errors: `invalid_argument`.
  result<void> expose(const detail::json_type& message, const durable::message_types& handled,
                      const detail::durable_program& program);

  /// Converts a `json_request` to a tagged value, and returns it with its index among the handled
  /// messages. `query` adds fields. Errors: `malformed`, and those of
  /// `from_json`.
  result<std::pair<std::string, std::size_t>> read(const kv::envelope& request,
                                                   const detail::query_parameters& query) const;

  /// Returns whether a request's message is JSON, which reaches only exposed handlers, or a tagged
  /// value of an exposed type.
  bool is_exposed(std::string_view message) const;

  std::vector<exposed_message> describe() const;
  /// Returns the record that a host publishes for `hosted_messages`.
  std::string to_record() const;

private:
  struct entry {
    detail::json_type message;
    const durable::stored_type* local = nullptr;
    const detail::type_description* reply = nullptr;
    std::size_t index = 0;
    bool is_stream = false;
    bool is_lenient = false;
  };

  std::map<std::string, entry> by_name_;
};

} // namespace quorate::api
