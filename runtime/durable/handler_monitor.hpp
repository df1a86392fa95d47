// Observes the handler calls of one set in one process: their times by message, the handlers that
// hang, and the entity whose requests wait for too long.
//
// Thread safety: not thread-safe. Complexity: O(log running handlers) per call.
#pragma once

#include "quorate/health.hpp"
#include "runtime/durable/activation.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

struct message_times {
  std::uint64_t calls = 0;
  std::uint64_t handler_ms = 0;
  std::uint64_t queue_delay_ms = 0;
  std::array<std::uint64_t, 2> last_handler_ms{}; ///< The newer time first.
};

/// Returns the name of the handled message, or of the question that a reply answers.
std::string message_name_of(const invocation& input);

class handler_monitor {
public:
  using times_by_message = std::map<std::string, message_times>;
  struct running_handler {
    std::string key;
    times_by_message::iterator message;
    std::uint64_t started_ms = 0;
    bool is_hung = false;
  };

  /// Appends its reports to `out`, which must outlive the monitor.
  handler_monitor(std::uint64_t handler_timeout_ms, effects& out) noexcept
    : timeout_ms_(handler_timeout_ms),
      effects_(out) {
    // nop
  }

  void on_started(const invocation& input, const task& handled, instant now);
  void on_returned(activation_id id, std::uint64_t now_ms);
  /// Returns whether the request has waited for half of its timeout, and both of the last two
  /// handlers of its message have needed more than the rest.
  bool would_finish_late(const task& request, std::uint64_t now_ms) const;

  /// Reports and returns the handlers that have exceeded the timeout since the last call.
  std::vector<activation_id> take_hung_handlers(std::uint64_t now_ms);
  std::uint64_t due_ms() const noexcept {
    return hang_check_ms_;
  }

  /// Includes the handlers whose shard has moved.
  const std::map<activation_id, running_handler>& running() const noexcept {
    return running_;
  }
  const times_by_message& times() const noexcept {
    return times_;
  }
  /// Returns at most one entity for each check.
  std::vector<troubled_entity> troubled_entities(std::uint64_t now_ms) const;

private:
  void on_late_start(const running_handler& handler, std::uint64_t delay_ms);

  const std::uint64_t timeout_ms_;
  effects& effects_;
  times_by_message times_;
  std::map<activation_id, running_handler> running_;
  std::uint64_t hang_check_ms_ = never;
  std::optional<troubled_entity> overloaded_;
  std::uint64_t overload_end_ms_ = 0;
  std::uint64_t next_overload_report_ms_ = 0;
};

} // namespace quorate::durable
