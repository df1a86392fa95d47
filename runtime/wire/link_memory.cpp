#include "runtime/wire/link_memory.hpp"

#include <algorithm>

namespace quorate::wire {

namespace {

/// Output is charged in multiples of this size, so that small replies need no reservation.
constexpr std::size_t output_unit_bytes = std::size_t{64} << 10;

} // namespace

bool link_memory::admit_frame(kind type, std::size_t payload_bytes) {
  const auto purpose = info_of(type).purpose;
  if (port_ == nullptr || payload_bytes <= exempt_frame_bytes_max || type == kind::node_mail
      || purpose == frame_purpose::handshake || purpose == frame_purpose::control)
    return true;
  partial_frame_ = port_->try_reserve_input(payload_bytes);
  partial_frame_bytes_ = payload_bytes;
  input_progress_ = {};
  if (partial_frame_ == nullptr)
    port_->count_refusal();
  return partial_frame_ != nullptr;
}

void link_memory::on_frame_complete(std::optional<call_id> unanswered_request) {
  auto held = std::exchange(partial_frame_, nullptr);
  if (held != nullptr && unanswered_request)
    unanswered_requests_.emplace(*unanswered_request, std::move(held));
}

void link_memory::on_reply(call_id id) {
  if (const auto found = unanswered_requests_.find(id); found != unanswered_requests_.end())
    unanswered_requests_.erase(found);
}

void link_memory::set_output_bytes(std::size_t bytes) {
  const auto charged = bytes / output_unit_bytes * output_unit_bytes;
  if (port_ == nullptr || charged == charged_output_bytes_)
    return;
  if (std::exchange(charged_output_bytes_, charged) == 0)
    output_progress_ = {};
  output_ = nullptr;
  if (charged > 0)
    output_ = port_->reserve_output(charged);
}

bool link_memory::refuses_requests() {
  const bool refuses = output_ != nullptr && port_->is_output_exhausted();
  if (refuses)
    port_->count_refusal();
  return refuses;
}

bool link_memory::check_stalled(std::uint64_t now_ms) {
  return (partial_frame_ != nullptr && input_progress_.check_stalled(now_ms, partial_frame_bytes_)
          && port_->is_input_exhausted())
         || (output_ != nullptr && output_progress_.check_stalled(now_ms, charged_output_bytes_)
             && port_->is_output_exhausted());
}

bool link_memory::progress::check_stalled(std::uint64_t now_ms, std::size_t share_bytes) noexcept {
  if (!since_ms || bytes >= std::max(progress_bytes_min, share_bytes / 8))
    *this = {now_ms, 0};
  return now_ms >= *since_ms + stall_timeout_ms;
}

} // namespace quorate::wire
