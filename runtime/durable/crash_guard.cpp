#include "runtime/durable/crash_guard.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/activation.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

/// Bounds a record, which has to fit into the reserve of a full store.
constexpr std::size_t listed_key_bytes_max = std::size_t{16} << 10;
/// Bounds the deliveries that have to run alone after one more crash.
constexpr std::size_t turn_size_max = 256;

} // namespace

// -- shards ---------------------------------------------------------------------------------------

void crash_guard::add_shard(std::uint32_t shard, revision token) {
  shards_[shard].token = token;
}

std::vector<std::string> crash_guard::on_record(std::uint32_t shard, std::string_view stored) {
  auto& guarded = shards_.at(shard);
  guarded.is_read = true;
  guarded.has_crashed = !stored.empty();
  change(shard);
  std::vector<std::string> out;
  for (const auto& each : read_record<owner_record>(stored).value_or(owner_record{}).suspects) {
    const auto [entry, is_new] = guarded.entities.try_emplace(each.entity, listed_entity{true});
    if (each.delivery_hash != 0)
      entry->second.crashes[each.delivery_hash] = each.crashes;
    if (is_new)
      out.push_back(each.entity);
  }
  if (!out.empty())
    turn_size_ = 1;
  return out;
}

kv::txn_block crash_guard::remove_shard(std::uint32_t shard) {
  auto& guarded = shards_.at(shard);
  for (const auto& [key, entry] : guarded.entities)
    leave({shard, key}, false);
  const auto record = record_of(guarded, true);
  kv::txn_block out;
  if (guarded.is_read)
    out.then.push_back(record.suspects.empty()
                         ? txns::erase(keys_.owner(shard))
                         : txns::put(keys_.owner(shard), write_record(record)));
  writes_.erase(guarded.write);
  has_progressed_ |= acquittals_.erase(shard) != 0;
  changed_shards_.erase(shard);
  shards_.erase(shard);
  return out;
}

// -- deliveries -----------------------------------------------------------------------------------

crash_guard::listed_entity* crash_guard::find(const address& entity) {
  auto& entities = shards_.at(entity.first).entities;
  const auto found = entities.find(entity.second);
  return found != entities.end() ? &found->second : nullptr;
}

bool crash_guard::is_suspect(const address& entity) {
  const auto* entry = find(entity);
  return entry != nullptr && entry->is_suspect;
}

crash_guard::verdict crash_guard::admit(const address& entity, const task& next, bool has_handler) {
  const auto out = decide(entity, next, has_handler);
  if (out != verdict::wait || !shards_.at(entity.first).is_refused)
    return out;
  return has_handler ? verdict::postpone : verdict::run;
}

crash_guard::verdict crash_guard::decide(const address& entity, const task& next,
                                         bool has_handler) {
  auto& shard = shards_.at(entity.first);
  if (shard.durable_version == 0)
    return verdict::wait;
  if (!has_handler)
    return verdict::run;
  auto* entry = find(entity);
  if (entry != nullptr && entry->is_suspect)
    return admit_suspect(entity, *entry, next.delivery_hash());
  if (!shard.has_crashed || !next.is_inherited)
    return verdict::run;
  // This delivery may be another poison message, whose crash a running suspect would be blamed for.
  if (is_isolating() || !waiting_suspects_.empty()
      || (entry == nullptr && shard.key_bytes >= listed_key_bytes_max))
    return verdict::wait;
  if (entry == nullptr) {
    entry = &shard.entities[entity.second];
    entry->version = change(entity.first);
    shard.key_bytes += entity.second.size();
  }
  return entry->version <= shard.durable_version ? verdict::run : verdict::wait;
}

crash_guard::verdict crash_guard::admit_suspect(const address& entity, listed_entity& entry,
                                                std::uint64_t delivery_hash) {
  if (entry.counted != delivery_hash) {
    if (entry.counted != 0)
      leave(entity, false);
    const auto known = entry.crashes.find(delivery_hash);
    if (known != entry.crashes.end() && known->second + crashes_to_find_suspects >= crashes_max_)
      return verdict::poison;
    const bool may_share = known == entry.crashes.end();
    if (turn_ == turn::granted) {
      turn_ = turn::used;
      const auto others = waiting_suspects_.size() - waiting_suspects_.count(entity);
      turn_vacancies_ = may_share && others > 0 ? turn_size_ - 1 : 0;
      is_turn_shared_ = turn_vacancies_ > 0;
    } else if (turn_ == turn::used && may_share && turn_vacancies_ > 0) {
      --turn_vacancies_;
    } else if (!mutated(mutant::durable_suspects_run_together)) {
      waiting_suspects_.insert(entity);
      return verdict::wait;
    }
    waiting_suspects_.erase(entity);
    isolated_.insert(entity);
    entry.earlier_crashes = may_share ? std::nullopt : std::optional{known->second};
    entry.crashes[delivery_hash] += is_turn_shared_ ? 0 : 1;
    entry.counted = delivery_hash;
    entry.version = change(entity.first);
  }
  return entry.version <= shards_.at(entity.first).durable_version ? verdict::run : verdict::wait;
}

void crash_guard::leave(const address& entity, bool has_returned) {
  auto* entry = find(entity);
  if (entry == nullptr)
    return;
  on_stuck(entity);
  const auto counted = entry->crashes.find(std::exchange(entry->counted, 0));
  if (counted == entry->crashes.end())
    return;
  if (has_returned || !entry->earlier_crashes)
    entry->crashes.erase(counted);
  else
    counted->second = *entry->earlier_crashes;
  acquittals_[entity.first] = change(entity.first);
}

void crash_guard::on_stuck(const address& entity) {
  has_progressed_ |= waiting_suspects_.erase(entity) + isolated_.erase(entity) != 0;
}

void crash_guard::on_abandoned(const address& entity, activation_id handler) {
  if (isolated_.count(entity) != 0)
    abandoned_.insert(handler);
}

void crash_guard::end_abandoned(activation_id handler) {
  has_progressed_ |= abandoned_.erase(handler) != 0;
}

void crash_guard::forget_crashes(const address& entity, std::uint64_t delivery_hash) {
  if (auto* entry = find(entity); entry != nullptr && entry->crashes.erase(delivery_hash) != 0)
    change(entity.first);
}

void crash_guard::end_wakeup(const address& entity, bool is_complete) {
  leave(entity, false);
  const auto* entry = find(entity);
  if (entry == nullptr || (entry->is_suspect && !is_complete))
    return;
  auto& shard = shards_.at(entity.first);
  shard.key_bytes -= entry->is_suspect ? 0 : entity.second.size();
  shard.entities.erase(entity.second);
  change(entity.first);
}

bool crash_guard::take_turn_request() noexcept {
  if (turn_ != turn::none || waiting_suspects_.empty())
    return false;
  turn_ = turn::requested;
  return true;
}

bool crash_guard::take_ended_turn() noexcept {
  if (turn_ == turn::used ? is_isolating() : turn_ != turn::granted || !waiting_suspects_.empty())
    return false;
  if (turn_ == turn::used)
    turn_size_ = std::min(2 * turn_size_, turn_size_max);
  turn_ = turn::none;
  return true;
}

// -- records --------------------------------------------------------------------------------------

/// Returns the version of the record that will contain the change.
std::uint64_t crash_guard::change(std::uint32_t shard) {
  auto& changed = shards_.at(shard);
  if (changed.staged_version == 0)
    changed_shards_.insert(shard);
  return ++changed.version;
}

owner_record crash_guard::record_of(const guarded_shard& shard, bool only_suspects) {
  owner_record out{shard.token, {}};
  for (const auto& [key, entry] : shard.entities) {
    if (entry.crashes.empty() && (entry.is_suspect || !only_suspects))
      out.suspects.push_back({key, 0, 0});
    for (const auto& [delivery_hash, crashes] : entry.crashes)
      out.suspects.push_back({key, delivery_hash, crashes});
  }
  return out;
}

std::vector<change_set> crash_guard::take_writes(std::uint64_t now_ms) {
  std::vector<change_set> out;
  if (changed_shards_.empty() || now_ms < retry_ms_)
    return out;
  retry_ms_ = 0;
  for (const auto number : std::exchange(changed_shards_, {})) {
    auto& shard = shards_.at(number);
    shard.staged_version = shard.version;
    shard.write = activation_id{++last_write_};
    writes_.emplace(shard.write, number);
    out.push_back({shard.write,
                   {number, shard.token},
                   {{keys_.owner(number), write_record(record_of(shard, false))}}});
  }
  return out;
}

void crash_guard::on_written(activation_id id, const error& failure, std::uint64_t retry_ms) {
  const auto written = writes_.extract(id);
  if (!written)
    return;
  auto& shard = shards_.at(written.mapped());
  if (failure.code == errc::none)
    shard.durable_version = shard.staged_version;
  else
    retry_ms_ = retry_ms;
  shard.is_refused = failure.code != errc::none && failure.code != errc::outcome_unknown;
  shard.staged_version = 0;
  if (const auto acquittal = acquittals_.find(written.mapped());
      acquittal != acquittals_.end() && acquittal->second <= shard.durable_version)
    acquittals_.erase(acquittal);
  has_progressed_ = true;
  if (shard.durable_version != shard.version)
    changed_shards_.insert(written.mapped());
}

} // namespace quorate::durable
