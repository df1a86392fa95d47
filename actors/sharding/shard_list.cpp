#include "quorate/shards.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace quorate {

namespace {

/// Builds the description of a shard set from its keys in the store.
class shard_set_builder {
public:
  void add(const sharding::shard_key& key, const key_value& entry) {
    using kind = sharding::shard_key_kind;
    const auto number = sharding::parse_decimal(entry.value);
    if (key.kind == kind::layout)
      add_layout(entry);
    else if (key.kind == kind::quota)
      failing_processes_.insert(key.process);
    else if (key.kind == kind::unreachable)
      unreachability_reporters_[key.process].push_back(key.reporter);
    else if (key.kind == kind::evicted)
      shard_set_.evicted.push_back(key.process);
    else if (key.kind == kind::death_count && number)
      death_counts_by_process_[key.process] = *number;
    else if (key.kind == kind::member)
      add_member(key.process, entry);
    else if (key.kind == kind::ownership)
      set_owner(placements_[key.shard_number], entry);
    else if (key.kind == kind::assignment)
      placements_[key.shard_number].assigned = key.process;
  }

  shard_set finish(std::string name) {
    shard_set_.name = std::move(name);
    for (auto& [number, placement] : placements_)
      if (number < shard_set_.shards.size())
        shard_set_.shards[number] = std::move(placement);
    for (auto& [since, member] : members_) {
      member.deaths = death_counts_by_process_[member.process];
      member.is_failing = failing_processes_.count(member.process) != 0;
      member.unreachable_from = unreachability_reporters_[member.process];
      shard_set_.members.push_back(std::move(member));
    }
    return std::move(shard_set_);
  }

private:
  void add_layout(const key_value& entry) {
    if (const auto layout = sharding::parse_layout(entry.value)) {
      shard_set_.shards.resize(layout->count);
      shard_set_.hash = layout->hash;
    }
  }

  static void set_owner(shard_placement& to, const key_value& x) {
    to.holder = x.value;
    to.token = fencing_token{x.created.value};
  }

  void add_member(const std::string& process, const key_value& x) {
    if (auto value = sharding::parse_member_value(x.value))
      members_.emplace(x.created,
                       shard_member{process, std::move(value->user_data), value->weight, 0});
  }

  shard_set shard_set_;
  std::set<std::string> failing_processes_;
  /// For each unreachable process, the callers that reported it.
  std::map<std::string, std::vector<std::string>> unreachability_reporters_;
  std::map<std::string, std::uint64_t> death_counts_by_process_;
  std::map<revision, shard_member> members_; ///< Keyed by join revision, so oldest first.
  std::map<std::uint32_t, shard_placement> placements_;
};

} // namespace

result<std::vector<shard_set>> list_shards(client from, const std::string& name) {
  const auto root = std::string{kv::internal_keys_v1_prefix} + "shards/";
  const auto found = from.range(prefix(name.empty() ? root : sharding::shard_keys{name}.prefix()));
  if (!found)
    return found.error();
  std::map<std::string, shard_set_builder> sets;
  for (const auto& entry : found->entries) {
    const auto part = entry.key.substr(root.size(), entry.key.find('/', root.size()) - root.size());
    const auto set = sharding::unescape_name(part);
    if (!set)
      continue;
    if (const auto key = sharding::shard_keys{*set}.parse(entry.key))
      sets[*set].add(*key, entry);
  }
  std::vector<shard_set> out;
  out.reserve(sets.size());
  for (auto& [set, reader] : sets)
    out.push_back(reader.finish(set));
  return out;
}

std::uint32_t shard_of_key(const shard_set& set, std::string_view key) noexcept {
  const auto count = static_cast<std::uint32_t>(std::max<std::size_t>(set.shards.size(), 1));
  return sharding::shard_layout{count, set.hash}.shard_of(key);
}

} // namespace quorate
