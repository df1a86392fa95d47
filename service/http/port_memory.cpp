#include "service/http/port_memory.hpp"

#include <utility>

namespace quorate::web {

port_memory::port_memory(std::size_t request_bytes, std::size_t response_bytes,
                         std::shared_ptr<task_queue> tasks)
  : requests_(
    request_bytes,
    [this, tasks = std::move(tasks)] { tasks->post([this] { admit_waiting_requests(); }); }),
    responses_(response_bytes) {
  // nop
}

byte_reservation port_memory::try_reserve_request(std::size_t bytes) {
  // While the queue isn't empty, the budget is exhausted or `admit_waiting_requests` is posted.
  const bool is_next = waiting_.empty() || bytes <= platform::byte_budget::small_message_bytes_max;
  auto reserved = is_next ? requests_.try_reserve(bytes) : nullptr;
  if (reserved == nullptr)
    count_over_budget();
  return reserved;
}

port_memory::wait_ticket port_memory::wait_for_request_budget(
  std::size_t bytes, std::function<void(byte_reservation)> on_reserved) {
  if (waiting_.size() >= waiting_requests_max)
    waiting_.remove_if([](const auto& request) { return request.expired(); });
  if (waiting_.size() >= waiting_requests_max)
    return nullptr;
  auto ticket = std::make_shared<const waiting_request>(
    waiting_request{bytes, std::move(on_reserved)});
  waiting_.push_back(ticket);
  return ticket;
}

void port_memory::admit_waiting_requests() {
  while (!waiting_.empty() && !requests_.is_exhausted()) {
    const auto next = waiting_.front().lock();
    waiting_.pop_front();
    if (next != nullptr)
      next->on_reserved(requests_.reserve(next->bytes));
  }
}

byte_reservation port_memory::try_reserve_response(std::size_t bytes) {
  auto reserved = responses_.try_reserve(bytes);
  if (reserved == nullptr)
    count_over_budget();
  return reserved;
}

} // namespace quorate::web
