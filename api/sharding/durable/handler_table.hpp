// Runs a service's typed handlers on the bytes that `durable::engine` provides.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/behavior.hpp"
#include "runtime/client/durable/handler.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::api {

/// The parts of a value from `fields::write_tagged`.
struct tagged_value {
  std::string type; ///< Empty if the value has no valid tag.
  std::uint64_t version = 0;
  std::string_view fields;
};

tagged_value split_tag(std::string_view bytes);

/// Thread safety: immutable.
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
  /// Checks the types against each other and against their recorded layouts, and records the
  /// layouts of new types. Blocks.
  result<void> register_types(client store) const;
  /// Fails unless the message has a handler.
  result<void> check_handles(std::string_view message) const;
  /// Calls the handler, and turns a `std::exception` into a failure.
  durable::handler_result run(const durable::invocation& input) const;

private:
  std::string set_;
  detail::durable_program program_;
};

} // namespace quorate::api
