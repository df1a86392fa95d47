// The byte budgets of one server, which its HTTP/1.1 and HTTP/2 connections share.
#pragma once

#include "platform/byte_budget.hpp"
#include "service/http/task_queue.hpp"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>

namespace quorate::web {

using platform::byte_reservation;

/// A request is charged from the announcement of its size until its handler has finished. A request
/// that doesn't fit waits unread, in FIFO order. A response is charged until the kernel has
/// accepted it. Requests and responses have separate budgets, so that neither waits for the other.
///
/// Thread safety: `try_reserve_request` and `wait_for_request_budget` must be called on the
/// server's thread. All other methods may be called from any thread.
class port_memory {
public:
  /// A request's position in the queue. Destroying the ticket leaves the queue.
  using wait_ticket = std::shared_ptr<const void>;

  /// Limits the memory of waiting requests, each of which has buffered up to 64 KiB.
  static constexpr std::size_t waiting_requests_max = 1'024;

  /// `tasks` must be closed before this object is destroyed.
  port_memory(std::size_t request_bytes, std::size_t response_bytes,
              std::shared_ptr<task_queue> tasks);

  /// Returns null if the request has to wait.
  byte_reservation try_reserve_request(std::size_t bytes);
  /// Call after `try_reserve_request` has failed. Calls `on_reserved` from a later task of the
  /// server's thread. Returns null if too many requests are waiting.
  wait_ticket wait_for_request_budget(std::size_t bytes,
                                      std::function<void(byte_reservation)> on_reserved);
  /// Returns null if the response must be replaced by an error.
  byte_reservation try_reserve_response(std::size_t bytes);

  const platform::byte_budget& requests() const noexcept {
    return requests_;
  }
  const platform::byte_budget& responses() const noexcept {
    return responses_;
  }

  /// Counts a request or response that was delayed or refused because a budget was exhausted.
  void count_over_budget() noexcept {
    ++over_budget_count_;
  }
  std::uint64_t over_budget_count() const noexcept {
    return over_budget_count_;
  }

private:
  struct waiting_request {
    std::size_t bytes = 0;
    std::function<void(byte_reservation)> on_reserved;
  };

  void admit_waiting_requests();

  const platform::byte_budget requests_;
  const platform::byte_budget responses_;
  std::list<std::weak_ptr<const waiting_request>> waiting_;
  std::atomic<std::uint64_t> over_budget_count_{0};
};

} // namespace quorate::web
