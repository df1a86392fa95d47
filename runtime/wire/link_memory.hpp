// Charges the buffers of one inbound connection to the byte budgets of its port.
#pragma once

#include "messages/wire.hpp"
#include "runtime/wire/frame.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>

namespace quorate::wire {

/// A share of a budget, which is released when the last copy is destroyed.
using memory_reservation = std::shared_ptr<const void>;

/// The budgets for input and for output that all connections of a port share.
class port_memory {
public:
  virtual ~port_memory() = default;

  /// Returns null if the frame must be refused.
  virtual memory_reservation try_reserve_input(std::size_t bytes) = 0;
  /// Accounts for output that exists already.
  virtual memory_reservation reserve_output(std::size_t bytes) = 0;
  virtual bool is_input_exhausted() const = 0;
  virtual bool is_output_exhausted() const = 0;
  /// Reports a request that was refused because a budget is exhausted.
  virtual void count_refusal() = 0;
};

/// A request is charged from its frame header until its reply. Messages between nodes are exempt,
/// so that clients can't stall consensus; Raft's flow control bounds those messages.
///
/// Thread safety: not thread-safe.
class link_memory final : public frame_admission {
public:
  /// Frames up to this size are exempt. The limit on requests in flight bounds their memory.
  static constexpr std::size_t exempt_frame_bytes_max = 1'024;
  /// While a budget is exhausted, a connection that holds a share of that budget must transfer
  /// an eighth of its share, and at least `progress_bytes_min`, per `stall_timeout_ms`.
  static constexpr std::size_t progress_bytes_min = std::size_t{64} << 10;
  static constexpr std::uint64_t stall_timeout_ms = 5'000;

  /// Without `port`, nothing is charged or refused.
  explicit link_memory(std::shared_ptr<port_memory> port) : port_(std::move(port)) {
    // nop
  }

  bool admit_frame(kind type, std::size_t payload_bytes) override;
  /// Ends the admitted frame. A request stays charged until `on_reply`.
  void on_frame_complete(std::optional<call_id> unanswered_request);
  void on_reply(call_id id);

  void set_output_bytes(std::size_t bytes);
  /// Returns whether a request must be refused, because the output budget is exhausted and the peer
  /// has yet to read earlier replies.
  bool refuses_requests();

  void on_bytes_received(std::size_t bytes) noexcept {
    input_progress_.bytes += bytes;
  }
  void on_bytes_written(std::size_t bytes) noexcept {
    output_progress_.bytes += bytes;
  }
  /// Returns whether the connection must be closed, because a slow peer holds a share of an
  /// exhausted budget. Call at each tick.
  bool check_stalled(std::uint64_t now_ms);

private:
  struct progress {
    bool check_stalled(std::uint64_t now_ms, std::size_t share_bytes) noexcept;

    std::optional<std::uint64_t> since_ms; ///< Set by the first check of a transfer.
    std::size_t bytes = 0;
  };

  std::shared_ptr<port_memory> port_;
  memory_reservation partial_frame_;
  std::size_t partial_frame_bytes_ = 0;
  std::multimap<call_id, memory_reservation> unanswered_requests_;
  memory_reservation output_;
  std::size_t charged_output_bytes_ = 0;
  progress input_progress_;
  progress output_progress_;
};

} // namespace quorate::wire
