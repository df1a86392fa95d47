// A storage engine that breaks its contract.
#pragma once

#include "quorate/storage.hpp"

#include <future>
#include <stdexcept>
#include <utility>

namespace quorate::network {

/// Throws from `load` instead of returning an error, which halts the node.
class throwing_store final : public storage::store {
public:
  throwing_store() = default;
  /// Makes `load` wait until the future `from` is ready before it throws.
  explicit throwing_store(std::shared_future<void> from) : throw_when_ready_(std::move(from)) {
    // nop
  }

  result<storage::recovered> load() override {
    if (throw_when_ready_.valid())
      throw_when_ready_.wait();
    throw std::runtime_error{"no disk"};
  }
  result<void> write(storage::write_batch) override {
    return {};
  }
  result<storage::write_sequence> sync() override {
    return storage::write_sequence{};
  }
  void abandon() override {
    // nop
  }

private:
  const std::shared_future<void> throw_when_ready_;
};

} // namespace quorate::network
