#include "runtime/machine/write_admission.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "runtime/machine/inbox_changes.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/memory_capacity.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine {

namespace {

/// Converts a put into an equivalent transaction.
kv::txn as_transaction(kv::put request) {
  kv::txn_block block;
  if (request.pre.kind != kv::condition::none) {
    const auto expected = request.pre.kind == kv::condition::matches ? request.pre.expected
                                                                     : revision{};
    block.conditions.push_back({kv::single_key(request.key),
                                kv::compare_target::modified,
                                kv::relation::equal,
                                expected.value,
                                {}});
  }
  kv::put_step step;
  step.key = std::move(request.key);
  step.value = std::move(request.value);
  block.then.emplace_back(std::move(step));
  return {{std::move(block)}};
}

/// Returns the transaction in a command, or null. `Command` is `kv::command`, and may be const.
template <class Command>
auto* transaction_in(Command& command) {
  if (auto* call = std::get_if<kv::session_procedure>(&command.content))
    return &call->writes;
  auto* change = std::get_if<kv::session_change>(&command.content);
  return change != nullptr ? std::get_if<kv::txn>(&change->content) : nullptr;
}

/// Returns the command's writes as a transaction, or nullopt if its kind can't put keys.
std::optional<kv::txn> writes_as_transaction(kv::command&& command) {
  if (auto* write = std::get_if<kv::session_write>(&command.content)) {
    auto* put = std::get_if<kv::put>(&write->content);
    return put != nullptr ? std::optional{as_transaction(std::move(*put))} : std::nullopt;
  }
  auto* txn = transaction_in(command);
  return txn != nullptr ? std::optional{std::move(*txn)} : std::nullopt;
}

/// Returns the change in memory use that a put causes; negative if it frees memory. On a low disk,
/// a put counts a byte more, because endless overwrites would fill the disk with their log entries.
std::int64_t growth_of_put(const kv::store& store, const kv::put_step& step, bool is_disk_low) {
  const std::int64_t log_cost = is_disk_low ? 1 : 0;
  if (step.keep_value) // The key exists with the same size, or the put fails.
    return log_cost;
  const auto found = store.get(step.key);
  const auto before = found.value ? estimate_memory(1, step.key.size() + found.value->size()) : 0;
  const auto after = estimate_memory(1, step.key.size() + step.value.size());
  return static_cast<std::int64_t>(after) - static_cast<std::int64_t>(before) + log_cost;
}

/// Returns true if deleting the ranges frees at least `enough` bytes. Counts each key once, even if
/// ranges overlap. O(ranges * log keys + enough).
bool deletions_free_enough(const kv::store& store, std::vector<const kv::key_range*> ranges,
                           std::uint64_t enough) {
  std::sort(ranges.begin(), ranges.end(),
            [](const auto* a, const auto* b) { return a->from < b->from; });
  std::uint64_t freed = 0;
  std::string next; // Lower keys are already counted.
  for (const auto* range : ranges) {
    for (auto [key, end] = store.live_entries_in({std::max(range->from, next), range->to});
         key != end; ++key) {
      freed += estimate_memory(1, key->first.size() + key->second.current.value.size());
      if (freed >= enough)
        return true;
    }
    if (range->to.empty())
      return false; // An unbounded range covers all remaining ranges.
    next = std::max(next, range->to);
  }
  return false;
}

/// Returns true if the steps would add more than they free.
bool has_net_growth(const kv::store& store, const std::vector<const kv::txn_step*>& steps,
                    bool is_disk_low) {
  std::vector<const kv::key_range*> erased;
  for (const auto* step : steps)
    if (const auto* erasure = std::get_if<kv::erase_step>(step))
      erased.push_back(&erasure->keys);
  std::int64_t added = 0;
  for (const auto* step : steps) {
    const auto* put = std::get_if<kv::put_step>(step);
    const auto delta = put != nullptr ? growth_of_put(store, *put, is_disk_low) : 0;
    // A key that is also deleted gets its credit only once, for the deletion.
    const auto deletes_key = [put](const auto* keys) { return kv::in_range(*keys, put->key); };
    if (delta >= 0 || std::none_of(erased.begin(), erased.end(), deletes_key))
      added += delta;
  }
  return added > 0
         && !deletions_free_enough(store, std::move(erased), static_cast<std::uint64_t>(added));
}

template <class Predicate>
bool any_put_matches(const kv::txn& transaction, Predicate is) {
  return kv::any_step_matches(transaction, [&is](const kv::txn_step& x) {
    const auto* put = std::get_if<kv::put_step>(&x);
    return put != nullptr && is(*put);
  });
}

std::vector<const kv::txn_step*> steps_of_all_branches(const kv::txn& transaction) {
  std::vector<const kv::txn_step*> out;
  kv::any_step_matches(transaction, [&out](const kv::txn_step& x) {
    out.push_back(&x);
    return false;
  });
  return out;
}

/// The kinds of data that puts add, by descending priority. Several puts have their lowest
/// priority. `erasures` are the erasure notices of entities.
enum class added_data : std::uint8_t { nothing, internal_keys, erasures, user_data };

added_data data_added_by(const kv::store& store, const kv::put_step& put, bool is_disk_low) {
  if (growth_of_put(store, put, is_disk_low) <= 0)
    return added_data::nothing;
  if (kv::may_use_memory_reserve(put.key))
    return added_data::internal_keys;
  const bool is_notice = is_inbox_key(put.key)
                         && std::string_view{put.key}.substr(put.key.rfind('/') + 1)
                              == kv::erasure_notice_id;
  return is_notice ? added_data::erasures : added_data::user_data;
}

added_data data_added_by(const kv::store& store, const std::vector<const kv::txn_step*>& steps,
                         bool is_disk_low) {
  auto out = added_data::nothing;
  for (const auto* step : steps)
    if (const auto* put = std::get_if<kv::put_step>(step))
      out = std::max(out, data_added_by(store, *put, is_disk_low));
  return out;
}

/// Considers the puts of all branches.
added_data data_added_by(const kv::store& store, const kv::txn& transaction, bool is_disk_low) {
  auto out = added_data::nothing;
  any_put_matches(transaction, [&](const kv::put_step& put) {
    out = std::max(out, data_added_by(store, put, is_disk_low));
    return out == added_data::user_data;
  });
  return out;
}

std::uint64_t count_puts(const kv::command& command) {
  if (const auto* write = std::get_if<kv::session_write>(&command.content))
    return std::holds_alternative<kv::put>(write->content) ? 1 : 0;
  std::uint64_t count = 0;
  if (const auto* writes = transaction_in(command))
    any_put_matches(*writes, [&count](const kv::put_step&) {
      ++count;
      return false;
    });
  return count;
}

error make_memory_full_error(std::uint64_t used_bytes, std::uint64_t limit,
                             const std::string& cause = {}) {
  return make_error(errc::memory_full, cause + "the data uses " + std::to_string(used_bytes)
                                         + " bytes of memory, and the limit is "
                                         + std::to_string(limit) + '.');
}

/// Names the replica that makes the data count twice, unless no member has a data directory.
std::string describe_doubling_replica(const membership::nodes_config& nodes) {
  const auto* row = find_doubling_replica(nodes);
  const auto streams = [&nodes](node_id id) {
    return !membership::holds_whole_snapshots(nodes.find(id)->versions);
  };
  if (row == nullptr || std::none_of(nodes.members().begin(), nodes.members().end(), streams))
    return {};
  return "the data counts twice, because the node " + row->name + " has no data directory; ";
}

bool is_lease_grant(const kv::command& command) {
  const auto* change = std::get_if<kv::session_change>(&command.content);
  return change != nullptr && std::holds_alternative<kv::lease_grant>(change->content);
}

std::string describe_backlog(const backlog& found) {
  return "the entity set '" + found.set + "' has a backlog of " + std::to_string(found.messages)
         + " messages, about " + std::to_string(found.memory_bytes)
         + " bytes, which its hosts must handle first; ";
}

std::string describe_stored_replies(const backlog& found) {
  return "the entity set '" + found.set + "' stores " + std::to_string(found.messages)
         + " replies for idempotency keys, about " + std::to_string(found.memory_bytes)
         + " bytes; wait until they expire, shorten idempotency_retention, or run 'quorate entity rm SET --replies'; ";
}

/// Near the memory limit, a set accepts no messages while its inboxes use 1/16 of the limit, and a
/// queue accepts no jobs while the names of its completed jobs do. Stored replies have the same
/// share.
constexpr std::uint64_t backlog_memory_divisor = 16;

/// Returns the escaped name of the queue if `key` is a waiting job (runtime/queues/keys.hpp).
std::optional<std::string_view> queue_of_waiting_job(std::string_view key) noexcept {
  if (key.substr(0, kv::job_key_prefix.size()) != kv::job_key_prefix)
    return std::nullopt;
  key.remove_prefix(kv::job_key_prefix.size());
  const auto queue = key.substr(0, key.find('/'));
  return key.find("/waiting/", queue.size()) != std::string_view::npos ? std::optional{queue}
                                                                       : std::nullopt;
}

/// Describes a queue to which the steps add a job although the names of its completed jobs use
/// `bytes_min` of memory. The leader can't drop those names, because they deduplicate jobs.
std::optional<std::string> describe_retained_jobs(const kv::store& store,
                                                  const std::vector<const kv::txn_step*>& steps,
                                                  std::uint64_t bytes_min,
                                                  base::work_budget& budget) {
  std::set<std::string_view> queues;
  for (const auto* step : steps) {
    const auto* put = std::get_if<kv::put_step>(step);
    const auto queue = put != nullptr ? queue_of_waiting_job(put->key) : std::nullopt;
    if (!queue || store.find_content(put->key) != nullptr || !queues.insert(*queue).second)
      continue;
    const auto names = kv::prefix_range(
      std::string{kv::job_key_prefix}.append(*queue).append("/done/"));
    const auto count = store.count_live_keys(names, budget).value_or(0);
    if (count != 0 && estimate_memory(count, count * put->key.size()) >= bytes_min)
      return "the queue '" + kv::unescape_name(*queue).value_or(std::string{*queue})
             + "' retains the names of " + std::to_string(count)
             + " completed jobs; wait until they expire, shorten the queue's result retention, or "
               "clear its done jobs; ";
  }
  return std::nullopt;
}

} // namespace

struct write_admission::capacity {
  std::uint64_t used_bytes = 0;
  std::uint64_t limit = 0;
  std::uint64_t reserve_bytes = 0; ///< The size of the reserve for internal keys.
  bool is_disk_low = false;
};

result<memory_reserve> write_admission::check(const machine& state, const shared_bytes& command,
                                              base::work_budget budget, std::uint64_t padding_bytes,
                                              const error& low_disk) const {
  const auto used_bytes = memory_bytes(state) + padding_bytes;
  const auto limit = effective_memory_limit(state, limit_);
  if (low_disk.code != errc::none) {
    // The reserves must fit into the disk's reserve, which doesn't grow with the memory limit.
    auto reserve = check_growth(state, command, budget,
                                {used_bytes, limit != 0 ? std::min(limit, used_bytes) : used_bytes,
                                 limits::internal_keys_memory_bytes_min, true});
    return reserve ? std::move(reserve) : low_disk;
  }
  if (limit == 0 || !is_memory_scarce(used_bytes, limit))
    return memory_reserve::none;
  return check_growth(state, command, budget,
                      {used_bytes, limit, internal_keys_reserve_bytes(limit), false});
}

result<memory_reserve> write_admission::check_growth(const machine& state,
                                                     const shared_bytes& command,
                                                     base::work_budget& budget,
                                                     const capacity& space) const {
  const auto& store = state.store();
  const auto used_bytes = space.used_bytes;
  const auto limit = space.limit;
  const bool is_full = used_bytes >= limit;
  const auto share_bytes = limit / backlog_memory_divisor;
  const bool is_nearly_full = used_bytes >= limit - share_bytes;
  const bool limits_replies = used_bytes >= job_results_memory_limit(limit);
  auto content = kv::read_command(command);
  // Processes need leases to join a full store, so leases may exceed the limit by a reserve.
  if (content && is_lease_grant(*content) && leases_memory_bytes(state) >= space.reserve_bytes
      && (space.is_disk_low || memory_bytes(state) >= limit + space.reserve_bytes))
    return make_memory_full_error(
      used_bytes, limit, "there are " + std::to_string(store.leases().size()) + " leases; ");
  const auto writes = content ? writes_as_transaction(std::move(*content)) : std::nullopt;
  const auto needs_check = [&](const kv::put_step& x) {
    return (is_full || is_inbox_key(x.key) || (limits_replies && is_stored_reply_key(x.key))
            || (is_nearly_full && queue_of_waiting_job(x.key)))
           && growth_of_put(store, x, space.is_disk_low) > 0;
  };
  if (!writes || !any_put_matches(*writes, needs_check))
    return memory_reserve::none;

  const auto steps = kv::txn_executor{store, *writes}.plan(store, *writes, budget);
  auto added = data_added_by(store, *writes, space.is_disk_low);
  if (added == added_data::user_data && steps)
    added = data_added_by(store, *steps, space.is_disk_low);
  // Only a host can delete erasure notices, so they must leave a part of the reserve for its join.
  const auto rank = added == added_data::erasures ? memory_reserve::deliveries
                                                  : memory_reserve::internal_keys;
  if (is_full && (added == added_data::internal_keys || added == added_data::erasures)
      && is_available(memory_reserve::internal_keys, rank, state, space))
    return memory_reserve::internal_keys;
  // An operator's edit compares the owners of all shards, which may exceed the budget.
  const inbox_changes inboxes{store, steps ? *steps : steps_of_all_branches(*writes)};
  const auto reserve = inboxes.adds_bytes() ? memory_reserve::fan_out : memory_reserve::deliveries;
  if (is_full && inboxes.is_delivery() && is_available(reserve, reserve, state, space))
    return reserve;
  if (steps && used_bytes < limit + limits::memory_overshoot_bytes_max
      && !has_net_growth(store, *steps, space.is_disk_low))
    return memory_reserve::none;
  if (steps && limits_replies)
    if (const auto found = find_stored_replies(store, *steps, budget);
        found && found->memory_bytes >= share_bytes)
      return make_memory_full_error(used_bytes, limit, describe_stored_replies(*found));
  // Refusing deliveries would deadlock sets that send to each other.
  if (steps && inboxes.adds_messages() && !inboxes.is_delivery())
    if (const auto found = inboxes.find_backlog(store, share_bytes, budget))
      return make_memory_full_error(used_bytes, limit, describe_backlog(*found));
  if (steps && is_nearly_full && !inboxes.is_delivery())
    if (const auto cause = describe_retained_jobs(store, *steps, share_bytes, budget))
      return make_memory_full_error(used_bytes, limit, *cause);
  if (is_full)
    return make_memory_full_error(used_bytes, limit, describe_doubling_replica(state.nodes()));
  return memory_reserve::none;
}

/// Compares the charges of `reserve` with the size and the ceiling of the reserve `rank`.
bool write_admission::is_available(memory_reserve reserve, memory_reserve rank,
                                   const machine& state, const capacity& space) const noexcept {
  const auto size = space.reserve_bytes / (rank == memory_reserve::internal_keys ? 1 : 2);
  // The pending writes and one more write add less than `uncommitted_bytes_max`, so writes of a
  // lower priority never reach a reserve's ceiling.
  const auto ceiling = space.limit + limits::memory_overshoot_bytes_max
                       + (charged_bytes_.size() - static_cast<std::size_t>(rank))
                           * limits::uncommitted_bytes_max;
  return charged_bytes_[static_cast<std::size_t>(reserve)] < size
         && store_memory_bytes(state) < ceiling;
}

void write_admission::on_applied(const machine& state, memory_reserve reserve,
                                 bool is_disk_low) noexcept {
  const auto before = std::exchange(store_bytes_, store_memory_bytes(state));
  const auto limit = effective_memory_limit(state, limit_);
  if (!is_disk_low && (limit == 0 || memory_bytes(state) < limit)) {
    charged_bytes_ = {};
  } else if (store_bytes_ < before) {
    auto freed = before - store_bytes_;
    for (auto& charged : charged_bytes_) {
      const auto refund = std::min(charged, freed);
      charged -= refund;
      freed -= refund;
    }
  } else if (reserve != memory_reserve::none) {
    charged_bytes_[static_cast<std::size_t>(reserve)] += store_bytes_ - before;
  }
}

std::uint64_t memory_growth_max(const shared_bytes& command, const kv::command* decoded) {
  // A small command isn't worth decoding.
  constexpr std::size_t small_command_bytes = 256;
  constexpr std::size_t encoded_put_bytes_min = 8;
  if (command.size() <= small_command_bytes)
    return estimate_memory(command.size() / encoded_put_bytes_min, command.size());
  const auto put_count = decoded != nullptr
                           ? count_puts(*decoded)
                           : count_puts(kv::read_command(command).value_or(kv::command{}));
  return put_count == 0 ? 0 : estimate_memory(put_count, command.size());
}

bool may_add_user_data(const machine& state, const shared_bytes& command) {
  auto decoded = kv::read_command(command);
  const auto writes = decoded ? writes_as_transaction(std::move(*decoded)) : std::nullopt;
  return writes && data_added_by(state.store(), *writes, false) == added_data::user_data;
}

} // namespace quorate::machine
