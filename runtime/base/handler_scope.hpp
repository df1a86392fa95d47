// Marks the threads on which the misuse of a `result` throws instead of aborting the process.
#pragma once

namespace quorate::base {

/// Surrounds a user's handler whose input is durable. An abort would repeat in every process that
/// takes over that input.
///
/// Thread safety: create and destroy the object on the same thread.
class handler_scope {
public:
  handler_scope() noexcept;
  handler_scope(const handler_scope&) = delete;
  handler_scope& operator=(const handler_scope&) = delete;
  ~handler_scope();
};

} // namespace quorate::base
