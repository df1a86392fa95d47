#include "runtime/health/readings.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

namespace quorate::health {

namespace {

/// Looks up the items of a list. A missing name yields an item without problems.
class reading_index {
public:
  explicit reading_index(const application_facts& reading) {
    for (const auto& set : reading.shard_sets.items)
      unowned_[set.name] = &set.unowned;
    for (const auto& queue : reading.queues.items)
      lacks_worker_[queue.name] = lacks_worker(queue);
  }

  /// Returns those unowned shards of `set` that are unowned in this reading too.
  std::vector<std::uint32_t> also_unowned(const shard_set_facts& set) const {
    std::vector<std::uint32_t> out;
    if (const auto found = unowned_.find(set.name); found != unowned_.end())
      std::set_intersection(set.unowned.begin(), set.unowned.end(), found->second->begin(),
                            found->second->end(), std::back_inserter(out));
    return out;
  }

  bool also_lacks_worker(const queue_facts& queue) const {
    const auto found = lacks_worker_.find(queue.name);
    return found != lacks_worker_.end() && found->second;
  }

private:
  std::map<std::string_view, const std::vector<std::uint32_t>*> unowned_;
  std::map<std::string_view, bool> lacks_worker_;
};

} // namespace

bool needs_confirmation(const application_facts& reading, const application_facts& confirmed) {
  const reading_index known{confirmed};
  const auto has_new_shard = [&](const shard_set_facts& set) {
    return known.also_unowned(set).size() != set.unowned.size();
  };
  const auto is_new_queue = [&](const queue_facts& queue) {
    return lacks_worker(queue) && !known.also_lacks_worker(queue);
  };
  const auto& sets = reading.shard_sets.items;
  const auto& queues = reading.queues.items;
  return std::any_of(sets.begin(), sets.end(), has_new_shard)
         || std::any_of(queues.begin(), queues.end(), is_new_queue);
}

application_facts merge_readings(const application_facts& earlier, application_facts later) {
  const reading_index known{earlier};
  auto& sets = later.shard_sets.items;
  for (auto& set : sets)
    set.unowned = known.also_unowned(set);
  sets.erase(std::remove_if(sets.begin(), sets.end(), has_no_problem), sets.end());
  for (auto& queue : later.queues.items)
    queue.is_served = queue.is_served || !known.also_lacks_worker(queue);
  if (earlier.shard_sets.failure.code != errc::none)
    later.shard_sets.failure = earlier.shard_sets.failure;
  if (earlier.queues.failure.code != errc::none)
    later.queues.failure = earlier.queues.failure;
  return later;
}

} // namespace quorate::health
