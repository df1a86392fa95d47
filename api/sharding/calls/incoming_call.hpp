// The private state of `incoming_call`.
#pragma once

#include "quorate/shard.hpp"
#include "messages/calls.hpp"
#include "api/sharding/calls/shard_set_calls.hpp"

#include <atomic>
#include <memory>
#include <string>

namespace quorate {

class incoming_call::state {
public:
  state(std::shared_ptr<api::shard_set_calls> set, calls::started_call call, std::string caller,
        shard held)
    : shard_set_(std::move(set)),
      id_(call.id),
      deadline_ms_(call.deadline_ms),
      request_(std::move(call.content)),
      caller_(std::move(caller)),
      shard_(std::move(held)) {
    // nop
  }

  /// Returns when the caller stops waiting, on the clock of `actors::boottime_ms`.
  static std::uint64_t deadline_ms(const incoming_call& call) noexcept {
    return call.state_->deadline_ms_;
  }
  static const shared_bytes& metadata(const incoming_call& call) noexcept {
    return call.state_->request_.metadata;
  }
  /// The caller's text, which may be invalid.
  static const std::string& traceparent(const incoming_call& call) noexcept {
    return call.state_->request_.traceparent;
  }
  /// See `inbound_calls::declare_waiting`.
  static void declare_waiting(const incoming_call& call) {
    call.state_->shard_set_->update_state_machine(
      [id = call.state_->id_](auto& all, std::uint64_t) { all.inbound().declare_waiting(id); });
  }
  const calls::request& request() const noexcept {
    return request_;
  }
  const std::string& caller() const noexcept {
    return caller_;
  }
  const shard& owned_shard() const noexcept {
    return shard_;
  }
  void reply(result<std::string> outcome);
  void unblock_key() {
    shard_set_->unblock_key(id_);
  }

private:
  const std::shared_ptr<api::shard_set_calls> shard_set_;
  const calls::started_call_id id_;
  const std::uint64_t deadline_ms_;
  const calls::request request_;
  const std::string caller_;
  const shard shard_;
  std::atomic<bool> has_replied_{false};
};

} // namespace quorate
