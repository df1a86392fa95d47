// The private state of `incoming_call`.
#pragma once

#include "quorate/shard.hpp"
#include "messages/calls.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/calls/shard_set_calls.hpp"

#include <atomic>
#include <memory>
#include <string>

namespace quorate {

class incoming_call::state {
public:
  state(std::shared_ptr<api::shard_set_calls> set, calls::started_call call, std::string caller,
        shard held)
    : shard_set_(std::move(set)),
      call_(std::move(call)),
      caller_(std::move(caller)),
      shard_(std::move(held)) {
    // nop
  }

  /// The times are on the clock of `actors::boottime_ms`.
  static const calls::started_call& details(const incoming_call& call) noexcept {
    return call.state_->call_;
  }
  /// See `call_host::principal_of`.
  static principal principal_of(const incoming_call& call) {
    return call.state_->shard_set_->host().principal_of(details(call).caller);
  }
  /// See `inbound_calls::complete_call`.
  static void set_handler_start(const incoming_call& call, std::uint64_t now_ms) noexcept {
    call.state_->handler_started_ms_ = now_ms;
  }
  /// See `inbound_calls::declare_waiting`.
  static void declare_waiting(const incoming_call& call) {
    call.state_->shard_set_->update_state_machine(
      [id = details(call).id](auto& all, std::uint64_t) { all.inbound().declare_waiting(id); });
  }
  const calls::request& request() const noexcept {
    return call_.content;
  }
  const std::string& caller() const noexcept {
    return caller_;
  }
  const shard& owned_shard() const noexcept {
    return shard_;
  }
  void reply(result<std::string> outcome);
  void unblock_key() {
    shard_set_->unblock_key(call_.id);
  }

private:
  const std::shared_ptr<api::shard_set_calls> shard_set_;
  const calls::started_call call_;
  const std::string caller_;
  const shard shard_;
  std::atomic<std::uint64_t> handler_started_ms_{0};
  std::atomic<bool> has_replied_{false};
};

} // namespace quorate
