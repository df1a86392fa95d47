#include "runtime/sharding/known_owners.hpp"

#include <set>
#include <utility>

namespace quorate::sharding {

std::vector<std::uint32_t> known_owners::on_change(
  const std::vector<client_side::range_cache::change>& updates) {
  std::set<std::uint32_t> changed;
  std::set<std::string> members;
  for (const auto& [text, current] : updates) {
    const auto key = keys_.parse(text);
    if (!key || key->shard_number >= shard_count_)
      continue;
    if (key->kind == shard_key_kind::ownership) {
      changed.insert(key->shard_number);
      if (current)
        owners_[key->shard_number] = {std::string{current->value.view()}, current->create_revision};
      else
        owners_.erase(key->shard_number);
    } else if (key->kind == shard_key_kind::member) {
      members.insert(key->process);
      auto value = current ? parse_member_value(current->value.view()) : std::nullopt;
      members_.erase(key->process);
      if (value)
        members_.emplace(key->process, std::move(*value));
    }
  }
  if (!members.empty())
    for (const auto& [number, x] : owners_)
      if (members.count(x.process) != 0)
        changed.insert(number);
  return {changed.begin(), changed.end()};
}

std::vector<std::uint32_t> known_owners::set_relay(const std::string& process,
                                                   const std::optional<host_endpoint>& relay) {
  if (relay)
    relays_[process] = *relay;
  else
    relays_.erase(process);
  std::vector<std::uint32_t> out;
  for (const auto& [number, owner] : owners_)
    if (owner.process == process)
      out.push_back(number);
  return out;
}

std::optional<known_owner> known_owners::find(std::uint32_t number) const {
  const auto held = owners_.find(number);
  if (held == owners_.end())
    return std::nullopt;
  const auto member = members_.find(held->second.process);
  const auto said = member != members_.end() ? member->second : member_value{};
  known_owner out{held->second.process, said.address, said.user_data, held->second.token};
  if (const auto relay = relays_.find(out.process); relay != relays_.end())
    out.relay = relay->second;
  return out;
}

} // namespace quorate::sharding
