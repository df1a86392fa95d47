// The keys that shards and queues keep in the store, as permissions.
#include "quorate/access_control.hpp"
#include "runtime/jobs/keys.hpp"
#include "runtime/work/keys.hpp"

namespace quorate {

std::vector<permission> permissions_for_shards(std::string_view name) {
  return {{access_mode::read_write, prefix(work::processes_prefix())},
          {access_mode::read_write, prefix(work::shard_keys{name}.prefix())}};
}

std::vector<permission> permissions_for_queue(std::string_view name) {
  auto out = permissions_for_shards(jobs::shards_of(name));
  for (const auto& each : jobs::queue_keys{name}.folders())
    out.push_back({access_mode::read_write, {each.from, each.to}});
  return out;
}

} // namespace quorate
