// The byte budgets of a node's own port, which also accepts the connections for shard calls.
#pragma once

#include "actors/node/peers.hpp"
#include "platform/byte_budget.hpp"
#include "runtime/wire/link_memory.hpp"

#include <cstddef>
#include <memory>
#include <utility>

namespace quorate::network {

/// Thread safety: all methods may be called from any thread.
class port_budgets final : public wire::port_memory {
public:
  /// The size of each budget. It is no less than a leader or a shard owner accepts in flight, so a
  /// budget refuses only the load that the receiver would refuse, too.
  static constexpr std::size_t budget_bytes = std::size_t{256} << 20;

  explicit port_budgets(std::shared_ptr<actors::refused_peer_counts> refusals)
    : refusals_(std::move(refusals)) {
    // nop
  }

  wire::memory_reservation try_reserve_input(std::size_t bytes) override {
    return input_.try_reserve(bytes);
  }
  wire::memory_reservation reserve_output(std::size_t bytes) override {
    return output_.reserve(bytes);
  }
  bool is_input_exhausted() const override {
    return input_.is_exhausted();
  }
  bool is_output_exhausted() const override {
    return output_.is_exhausted();
  }
  void count_refusal() override {
    refusals_->add(errc::overloaded);
  }

private:
  const std::shared_ptr<actors::refused_peer_counts> refusals_;
  const platform::byte_budget input_{budget_bytes};
  const platform::byte_budget output_{budget_bytes};
};

} // namespace quorate::network
