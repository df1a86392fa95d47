// Runs a service's typed handlers on the bytes that `durable::engine` provides.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/behavior.hpp"
#include "runtime/client/durable/handler.hpp"
#include "runtime/client/durable/message_types.hpp"

#include <cstddef>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::api {

class type_registry;

/// Remembers the lasting problems that have been reported, so that each is reported once.
///
/// Thread safety: all methods may be called from any thread.
class reported_problems {
public:
  /// Returns true once for each object.
  bool is_first_report(const void* subject);
  /// Appends the mistakes that the compiler has found in the schemas of a type, once for each type.
  void add_schema_problems(const detail::type_description& type, std::vector<error>& out);

private:
  std::mutex mutex_;
  std::set<const void*> subjects_;
};

/// Reports a problem if this thread is in a handler, and now makes a request to an entity of `set`.
void report_request_in_handler(const std::string& set);
/// Returns whether this thread is in a handler of that entity.
bool is_in_handler_of(const std::string& set, const std::string& key);

/// Thread safety: all methods may be called from any thread after `register_types`.
class handler_table {
public:
  handler_table(std::string set, detail::durable_program program)
    : set_(std::move(set)),
      program_(std::move(program)) {
    // nop
  }

  const std::string& set() const noexcept {
    return set_;
  }
  const durable::message_types& messages() const noexcept {
    return messages_;
  }
  /// Checks the types against each other and against their recorded layouts, and updates those
  /// records. Blocks. Returns the mistakes in the schemas.
  result<std::vector<error>> register_types(const client& store);
  reported_problems& reported() const noexcept {
    return reported_;
  }
  /// Calls the handler, and turns a `std::exception` into a failure.
  durable::handler_result run(const durable::invocation& input) const;

private:
  /// A value in the form that the handler's types read.
  struct local_value {
    std::size_t type_index = 0;
    shared_bytes bytes{};
    bool had_unknown_fields = false;
  };

  result<void> add_types(type_registry& registry);
  static result<local_value> to_local(const durable::stored_type& type, std::size_t index,
                                      const shared_bytes& stored);
  result<local_value> read_state(const shared_bytes& stored) const;
  result<std::string> write_state(std::string changed, const local_value& previous,
                                  std::string_view stored) const;
  void call_handler(durable_context::call& current, const local_value& state,
                    const local_value& message) const;

  const std::string set_;
  const detail::durable_program program_;
  std::vector<durable::stored_type> states_;
  durable::message_types messages_;
  mutable reported_problems reported_;
};

} // namespace quorate::api
