#include "runtime/client/sharding/known_holders.hpp"

#include <set>
#include <utility>

namespace quorate::sharding {

std::vector<std::uint32_t> known_holders::on_change(
  const std::vector<client_side::range_copy::change>& news) {
  std::set<std::uint32_t> changed;
  std::set<std::string> members;
  for (const auto& [text, now] : news) {
    const auto key = keys_.parse(text);
    if (!key || key->number >= count_)
      continue;
    if (key->kind == shard_key_kind::held) {
      changed.insert(key->number);
      if (now)
        held_[key->number] = {std::string{now->value.view()}, now->created};
      else
        held_.erase(key->number);
    } else if (key->kind == shard_key_kind::member) {
      members.insert(key->process);
      auto value = now ? read_member_value(now->value.view()) : std::nullopt;
      members_.erase(key->process);
      if (value)
        members_.emplace(key->process, std::move(*value));
    }
  }
  if (!members.empty())
    for (const auto& [number, x] : held_)
      if (members.count(x.process) != 0)
        changed.insert(number);
  return {changed.begin(), changed.end()};
}

std::optional<known_holder> known_holders::find(std::uint32_t number) const {
  const auto held = held_.find(number);
  if (held == held_.end())
    return std::nullopt;
  const auto member = members_.find(held->second.process);
  const auto said = member != members_.end() ? member->second : member_value{};
  return known_holder{held->second.process, said.address, said.value, held->second.token};
}

} // namespace quorate::sharding
