#include "simulation/disk.hpp"

#include <thread>

namespace quorate::simulated {

result<storage::recovered> disk::load() {
  last_accepted_ = {};
  return durable_.content();
}

result<void> disk::write(storage::write_batch batch) {
  last_accepted_ = batch.sequence;
  unsynced_.push_back(std::move(batch));
  return {};
}

result<storage::write_sequence> disk::sync() {
  std::this_thread::sleep_for(random_.between(200us, random_.one_in(100) ? 50ms : 2ms));
  if (faults_.latency > nanos::zero())
    std::this_thread::sleep_until(
      std::min(std::chrono::steady_clock::now() + faults_.latency, faults_.slow_until));
  persist_prefix(unsynced_.size());
  return last_accepted_;
}

void disk::abandon() {
  crash();
}

std::optional<disk_room> disk::room() {
  return std::chrono::steady_clock::now() < faults_.full_until ? disk_room::none
                                                               : disk_room::enough;
}

std::size_t disk::crash() {
  const auto lost = random_.below(unsynced_.size() + 1);
  persist_prefix(unsynced_.size() - lost);
  return lost;
}

void disk::persist_prefix(std::size_t count) {
  for (std::size_t i = 0; i < count; ++i)
    durable_.apply(unsynced_[i]);
  unsynced_.clear();
}

} // namespace quorate::simulated
