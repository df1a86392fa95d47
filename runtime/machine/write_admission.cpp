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

/// Returns the change in memory use that a put causes; negative if it frees memory.
std::int64_t memory_delta_of_put(const kv::store& store, const kv::put_step& step) {
  if (step.keep_value) // The key exists with the same size, or the put fails.
    return 0;
  const auto found = store.get(step.key);
  const auto before = found.value ? estimate_memory(1, step.key.size() + found.value->size()) : 0;
  const auto after = estimate_memory(1, step.key.size() + step.value.size());
  return static_cast<std::int64_t>(after) - static_cast<std::int64_t>(before);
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

/// Returns true if executing the steps would increase the memory use.
bool increases_memory(const kv::store& store, const std::vector<const kv::txn_step*>& steps) {
  std::vector<const kv::key_range*> erased;
  for (const auto* step : steps)
    if (const auto* erasure = std::get_if<kv::erase_step>(step))
      erased.push_back(&erasure->keys);
  std::int64_t added = 0;
  for (const auto* step : steps) {
    const auto* put = std::get_if<kv::put_step>(step);
    const auto delta = put != nullptr ? memory_delta_of_put(store, *put) : 0;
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

/// Processes need leases to join a full store, so leases may exceed the limit by a reserve.
bool is_lease_beyond_reserve(const machine& state, const kv::command& command,
                             std::uint64_t limit) {
  const auto* change = std::get_if<kv::session_change>(&command.content);
  const auto reserve = internal_keys_reserve_bytes(limit);
  return change != nullptr && std::holds_alternative<kv::lease_grant>(change->content)
         && leases_memory_bytes(state) >= reserve && memory_bytes(state) >= limit + reserve;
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

result<memory_reserve> write_admission::check(const machine& state, const shared_bytes& command,
                                              base::work_budget budget,
                                              std::uint64_t padding_bytes) const {
  const auto used_bytes = memory_bytes(state) + padding_bytes;
  const auto limit = effective_memory_limit(state, limit_);
  if (limit == 0 || !is_memory_scarce(used_bytes, limit))
    return memory_reserve::none;
  const auto& store = state.store();
  const bool is_full = used_bytes >= limit;
  const auto share_bytes = limit / backlog_memory_divisor;
  const bool is_nearly_full = used_bytes >= limit - share_bytes;
  const bool limits_replies = used_bytes >= job_results_memory_limit(limit);
  auto content = kv::read_command(command);
  if (content && is_lease_beyond_reserve(state, *content, limit))
    return make_memory_full_error(
      used_bytes, limit, "there are " + std::to_string(store.leases().size()) + " leases; ");
  const auto writes = content ? writes_as_transaction(std::move(*content)) : std::nullopt;
  const auto needs_check = [&](const kv::put_step& x) {
    return (is_full || is_inbox_key(x.key) || (limits_replies && is_stored_reply_key(x.key))
            || (is_nearly_full && queue_of_waiting_job(x.key)))
           && memory_delta_of_put(store, x) > 0;
  };
  if (!writes || !any_put_matches(*writes, needs_check))
    return memory_reserve::none;
  const auto is_user_data = [](const kv::put_step& x) {
    return !kv::may_use_memory_reserve(x.key);
  };
  if (!any_put_matches(*writes, is_user_data) && is_available(memory_reserve::internal_keys, state))
    return memory_reserve::internal_keys;

  const auto steps = kv::txn_executor{store, *writes}.plan(store, *writes, budget);
  const auto inboxes = steps ? inbox_changes{store, *steps} : inbox_changes{};
  const auto reserve = inboxes.adds_bytes() ? memory_reserve::fan_out : memory_reserve::deliveries;
  if (is_full && inboxes.is_delivery() && is_available(reserve, state))
    return reserve;
  if (steps && used_bytes < limit + limits::memory_overshoot_bytes_max
      && !increases_memory(store, *steps))
    return memory_reserve::none;
  if (steps && limits_replies)
    if (const auto found = find_stored_replies(store, *steps, budget);
        found && found->memory_bytes >= share_bytes)
      return make_memory_full_error(used_bytes, limit, describe_stored_replies(*found));
  // Refusing deliveries would deadlock sets that send to each other.
  if (inboxes.adds_messages() && !inboxes.is_delivery())
    if (const auto found = inboxes.find_backlog(store, share_bytes, budget))
      return make_memory_full_error(used_bytes, limit, describe_backlog(*found));
  if (steps && is_nearly_full && !inboxes.is_delivery())
    if (const auto cause = describe_retained_jobs(store, *steps, share_bytes, budget))
      return make_memory_full_error(used_bytes, limit, *cause);
  if (is_full)
    return make_memory_full_error(used_bytes, limit, describe_doubling_replica(state.nodes()));
  return memory_reserve::none;
}

bool write_admission::is_available(memory_reserve reserve, const machine& state) const noexcept {
  const auto index = static_cast<std::size_t>(reserve);
  const auto limit = effective_memory_limit(state, limit_);
  const auto size = internal_keys_reserve_bytes(limit)
                    / (reserve == memory_reserve::internal_keys ? 1 : 2);
  // The pending writes and one more write add less than `uncommitted_bytes_max`, so writes of a
  // lower priority never reach a reserve's ceiling.
  const auto ceiling = limit + limits::memory_overshoot_bytes_max
                       + (charged_bytes_.size() - index) * limits::uncommitted_bytes_max;
  return charged_bytes_[index] < size && store_memory_bytes(state) < ceiling;
}

void write_admission::on_applied(const machine& state, memory_reserve reserve) noexcept {
  const auto before = std::exchange(store_bytes_, store_memory_bytes(state));
  if (memory_bytes(state) < effective_memory_limit(state, limit_)) {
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
  return writes && any_put_matches(*writes, [&state](const kv::put_step& x) {
           return !kv::may_use_memory_reserve(x.key) && memory_delta_of_put(state.store(), x) > 0;
         });
}

bool only_removes_data(const shared_bytes& command) {
  const auto decoded = kv::read_command(command);
  if (!decoded)
    return false;
  if (const auto* write = std::get_if<kv::session_write>(&decoded->content))
    return std::holds_alternative<kv::erase>(write->content);
  const auto* change = std::get_if<kv::session_change>(&decoded->content);
  if (change == nullptr)
    return std::holds_alternative<kv::open_session>(decoded->content);
  if (const auto* transaction = std::get_if<kv::txn>(&change->content))
    return !any_put_matches(*transaction, [](const kv::put_step&) { return true; });
  return !std::holds_alternative<kv::lease_grant>(change->content);
}

} // namespace quorate::machine
