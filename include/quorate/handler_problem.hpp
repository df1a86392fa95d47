// The log records of durable entities' hosts and of queue workers (`node::set_problem_log`).
#pragma once

#include <quorate/result.hpp>

#include <cstdint>
#include <string>

namespace quorate {

/// A failure of a handler, or another problem of a durable set or a queue's worker. Without an
/// error code, a line of `durable_context::log`, whose text is the message of `reason`.
struct handler_problem {
  bool is_of_queue = false;
  std::string name{}; ///< The set or the queue.
  std::string key{};  ///< The entity's key or the job's name; empty if none is concerned.
  error reason{};
  /// How many problems of the set or queue the rate limit has omitted since the previous problem.
  std::uint64_t left_out = 0;
  std::string traceparent{}; ///< That of the failed call or job, if it has one.
  std::string message{};     ///< For a line of a handler, the name of the handled message.
  bool is_call = false;      ///< The line describes a whole call; see `history_options::is_logged`.
};

} // namespace quorate
