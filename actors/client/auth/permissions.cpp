// The permissions that shard sets and queues need for their internal keys.
#include "quorate/access_control.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/queues/keys.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>

namespace quorate {

namespace {

bool has_same_range(const permission& a, const permission& b) {
  return a.keys.from == b.keys.from && a.keys.to == b.keys.to;
}

} // namespace

std::vector<permission> permissions_for_shards(std::string_view name) {
  return {{access_mode::read_write, prefix(sharding::processes_prefix())},
          {access_mode::read, only(std::string{kv::confined_role_marker_key})},
          {access_mode::read_write, prefix(sharding::shard_keys{name}.prefix())}};
}

std::vector<permission> permissions_for_queue(std::string_view name) {
  auto out = permissions_for_shards(queues::legacy_shard_set_name(name));
  for (const auto& each : queues::queue_keys{name}.all_key_ranges())
    out.push_back({access_mode::read_write, {each.from, each.to}});
  return out;
}

std::vector<permission> permissions_for_durable_entities(std::string_view name) {
  auto out = permissions_for_shards(name);
  const durable::set_keys keys{name};
  out.push_back({access_mode::read_write, prefix(keys.prefix())});
  out.push_back({access_mode::read_write, prefix(keys.markers_prefix())});
  return out;
}

/// Omits the shared permissions, because granting one would replace the role's write access.
std::vector<permission> read_only(std::vector<permission> permissions) {
  permissions.erase(std::remove_if(permissions.begin(), permissions.end(), is_shared_permission),
                    permissions.end());
  for (auto& each : permissions)
    each.allows = access_mode::read;
  return permissions;
}

bool is_shared_permission(const permission& granted) {
  const auto shared = permissions_for_shards({});
  return has_same_range(granted, shared[0]) || has_same_range(granted, shared[1]);
}

bool may_change_other_processes(const std::vector<permission>& role) {
  const auto shared = permissions_for_shards({});
  const auto writes_entries = [&](const permission& x) {
    return has_same_range(x, shared[0]) && x.allows != access_mode::read;
  };
  const auto confines = [&](const permission& x) { return has_same_range(x, shared[1]); };
  return std::any_of(role.begin(), role.end(), writes_entries)
         && std::none_of(role.begin(), role.end(), confines);
}

} // namespace quorate
