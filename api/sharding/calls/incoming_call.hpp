// The private state of `incoming_call`.
#pragma once

#include "quorate/shard.hpp"
#include "messages/calls.hpp"
#include "api/sharding/calls/set_calls.hpp"

#include <atomic>
#include <memory>
#include <string>

namespace quorate {

class incoming_call::state {
public:
  state(std::shared_ptr<api::set_calls> by, calls::run_id id, calls::request what,
        std::string caller, shard held)
    : by_(std::move(by)),
      id_(id),
      what_(std::move(what)),
      caller_(std::move(caller)),
      held_(std::move(held)) {
    // nop
  }

  const calls::request& what() const noexcept {
    return what_;
  }
  const std::string& caller() const noexcept {
    return caller_;
  }
  const shard& held() const noexcept {
    return held_;
  }
  void answer(result<std::string> with);
  void let_next_begin() {
    by_->let_next_begin(id_);
  }

private:
  const std::shared_ptr<api::set_calls> by_;
  const calls::run_id id_;
  const calls::request what_;
  const std::string caller_;
  const shard held_;
  std::atomic<bool> is_answered_{false};
};

} // namespace quorate
