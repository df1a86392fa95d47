// A node's simulated disk. It outlives the node's process.
#pragma once

#include "quorate/storage.hpp"
#include "quorate/storage_image.hpp"
#include "simulation/kernel/random_stream.hpp"

#include <optional>
#include <vector>

namespace quorate::simulated {

struct disk_faults {
  nanos latency{};
  std::chrono::steady_clock::time_point slow_until{};
  std::chrono::steady_clock::time_point full_until{};
};

class disk final : public storage::store {
public:
  disk(random_stream& random, const disk_faults& faults) : random_(random), faults_(faults) {
    // nop
  }

  result<storage::recovered> load() override;
  result<void> write(storage::write_batch batch) override;
  /// Takes virtual time, during which a crash can lose the writes.
  result<storage::write_sequence> sync() override;
  void abandon() override;
  std::optional<disk_room> room() override;

  /// Keeps a random prefix of the unsynced writes, and returns the number of lost writes.
  std::size_t crash();

private:
  void persist_prefix(std::size_t count);

  random_stream& random_;
  const disk_faults& faults_;
  storage::image durable_;
  std::vector<storage::write_batch> unsynced_;
  storage::write_sequence last_accepted_{};
};

} // namespace quorate::simulated
