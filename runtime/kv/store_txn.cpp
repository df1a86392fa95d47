// Transactions. All checks precede the first step, so a failed transaction has no effect.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/comparisons.hpp"
#include "runtime/kv/indexed_ranges.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <map>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::kv {

/// Executes one transaction. Only `run` modifies the store.
class txn_executor {
public:
  txn_executor(const store& source, const txn& transaction)
    : store_(source),
      transaction_(transaction),
      selected_branches_(transaction.blocks.size()) {
    select_branches();
  }

  /// If the transaction only deletes one range, lifts the key limit, and makes `run` stop after
  /// `erase_batch_size` keys.
  void allow_incremental_erase(std::size_t erase_batch_size);
  /// After `run`, returns the range if it is only partly deleted, or null.
  const key_range* partly_erased_range() const noexcept {
    return partly_erased_range_;
  }

  /// Checks that all selected steps can be executed.
  result<void> check_executable();

  /// Returns the selected steps, or no steps if a put would fail.
  std::vector<const txn_step*> selected_steps();

  /// Executes the selected steps. `target` may be null if no step writes.
  txn_result run(store* target);

private:
  /// The selected branch of a block. `steps` is null if the block isn't entered.
  struct selected_branch {
    const std::vector<txn_step>* steps = nullptr;
    bool conditions_held = false;
  };

  void select_branches();
  bool evaluate_comparison(const comparison& x) const;
  const key_version* find_current_version(const std::string& key) const;
  result<void> check_executable(const put_step& x);
  result<void> check_executable(const erase_step& x);
  result<void> check_executable(const range_query& query);
  result<void> check_executable(const block_step&) { // NOLINT: the others need the object
    return {};
  }
  std::uint64_t put_bytes_within_range(const key_range& keys) const;
  result<void> check_lease_key_limits() const;

  txn_step_result execute_step(const put_step& x, store* target) const;
  txn_step_result execute_step(const erase_step& x, store* target);
  txn_step_result execute_step(const range_query& x, store* to) const;

  const store& store_;
  const txn& transaction_;
  std::vector<selected_branch> selected_branches_;
  std::uint64_t erased_key_count_ = 0; ///< Upper bound on the number of keys to delete.
  std::uint64_t reply_bytes_ = 0;      ///< Upper bound on the reply's size.
  std::map<lease_id, std::size_t> put_counts_by_lease_;
  /// The number of keys after which a range deletion pauses. If zero, the deletion runs in one
  /// step.
  std::size_t erase_batch_size_ = 0;
  const key_range* partly_erased_range_ = nullptr;
};

/// Evaluates the comparisons of all entered blocks before any step runs. One pass suffices, because
/// a block refers only to later blocks.
void txn_executor::select_branches() {
  const auto enter = [this](std::size_t number) {
    const auto& block = transaction_.blocks[number];
    const bool succeeded = std::all_of(
      block.conditions.begin(), block.conditions.end(),
      [this](const comparison& condition) { return evaluate_comparison(condition); });
    selected_branches_[number] = {succeeded ? &block.then : &block.otherwise, succeeded};
  };
  enter(0);
  for (std::size_t i = 0; i < selected_branches_.size(); ++i)
    if (selected_branches_[i].steps != nullptr)
      for (const auto& step : *selected_branches_[i].steps)
        if (const auto* inner = std::get_if<block_step>(&step))
          enter(inner->block_index);
}

const key_version* txn_executor::find_current_version(const std::string& key) const {
  const auto found = store_.live_key_index_.find_with_fallback(store_.live_keys_, key);
  return found != store_.live_keys_.end() ? &found->second.current : nullptr;
}

bool txn_executor::evaluate_comparison(const comparison& condition) const {
  if (mutated(mutant::comparison_ignored))
    return true;
  const auto none = key_version{};
  if (is_single_key(condition.keys)) {
    const auto* existing = find_current_version(condition.keys.from);
    return comparison_holds(condition, existing != nullptr ? *existing : none);
  }
  const auto [first, end] = find_range(store_.live_keys_, condition.keys);
  if (first == end)
    return comparison_holds(condition, none);
  return std::all_of(first, end, [&condition](const key_entry& each) {
    return comparison_holds(condition, each.second.current);
  });
}

// -- checks ---------------------------------------------------------------------------------------

void txn_executor::allow_incremental_erase(std::size_t erase_batch_size) {
  std::size_t erasures = 0;
  for (const auto& each : selected_branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps) {
        const auto* erasure = std::get_if<erase_step>(&step);
        if (erasure != nullptr && !erasure->return_previous)
          ++erasures;
        else if (!std::holds_alternative<block_step>(step))
          return;
      }
  erase_batch_size_ = erasures == 1 ? erase_batch_size : 0;
}

result<void> txn_executor::check_executable() {
  for (const auto& each : selected_branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (auto fits = std::visit([this](const auto& x) { return check_executable(x); }, step);
            !fits)
          return fits;
  if (erased_key_count_ > limits::keys_per_change_max)
    return make_error(errc::too_many_keys);
  if (reply_bytes_ > limits::txn_reply_bytes_max)
    return make_error(errc::answer_too_long);
  return check_lease_key_limits();
}

std::vector<const txn_step*> txn_executor::selected_steps() {
  std::vector<const txn_step*> out;
  for (const auto& each : selected_branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps) {
        if (const auto* put = std::get_if<put_step>(&step);
            put != nullptr && !check_executable(*put))
          return {};
        out.push_back(&step);
      }
  return check_lease_key_limits() ? out : std::vector<const txn_step*>{};
}

result<void> txn_executor::check_executable(const put_step& step) {
  const auto* existing = find_current_version(step.key);
  if ((step.keep_value || step.keep_lease) && existing == nullptr)
    return make_error(errc::key_absent);
  if (step.lease && !step.keep_lease) {
    if (store_.leases_.find(step.lease) == nullptr)
      return make_error(errc::lease_unknown);
    ++put_counts_by_lease_[step.lease];
  }
  if (step.return_previous && existing != nullptr)
    reply_bytes_ += size_of(record_of(step.key, *existing));
  return {};
}

/// Checks that no lease would exceed its key limit. A rewritten key that is already attached to the
/// lease counts twice, which matters only if the lease is nearly full.
result<void> txn_executor::check_lease_key_limits() const {
  for (const auto& [id, count] : put_counts_by_lease_)
    if (store_.leases_.find(id)->keys.size() + count > limits::keys_per_change_max)
      return make_error(errc::too_many_keys);
  return {};
}

result<void> txn_executor::check_executable(const erase_step& step) {
  if (erase_batch_size_ != 0)
    return {};
  // A point lookup avoids a cache miss on the next key.
  if (is_single_key(step.keys) && !step.return_previous) {
    erased_key_count_ += find_current_version(step.keys.from) != nullptr ? 1 : 0;
    return {};
  }
  for (auto [next, end] = find_range(store_.live_keys_, store_.live_key_index_, step.keys);
       next != end && erased_key_count_ <= limits::keys_per_change_max; ++next) {
    ++erased_key_count_;
    if (step.return_previous)
      reply_bytes_ += size_of(record_of(next->first, next->second.current));
  }
  return {};
}

/// Returns the size of the transaction's puts within `keys`. A later range read in the same
/// transaction may return those bytes.
std::uint64_t txn_executor::put_bytes_within_range(const key_range& keys) const {
  std::uint64_t out = 0;
  for (const auto& each : selected_branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (const auto* put = std::get_if<put_step>(&step);
            put != nullptr && in_range(keys, put->key))
          out += put->key.size() + put->value.size();
  return out;
}

result<void> txn_executor::check_executable(const range_query& query) {
  const auto found = store_.range(query, limits::txn_reply_bytes_max);
  if (!found)
    return found.error();
  for (const auto& each : found->records)
    reply_bytes_ += size_of(each);
  reply_bytes_ += query.count_only || query.keys_only ? 0 : put_bytes_within_range(query.keys);
  return {};
}

// -- execution ------------------------------------------------------------------------------------

txn_result txn_executor::run(store* target) {
  txn_result out;
  struct block_frame {
    std::size_t block_index;  ///< Index of the block in the transaction.
    std::size_t result_index; ///< Index of the block's result in `out.blocks`.
    std::size_t next_step_index = 0;
  };
  std::vector<block_frame> entered;
  const auto enter = [&](std::size_t block) {
    entered.push_back({block, out.blocks.size()});
    out.blocks.push_back({selected_branches_[block].conditions_held, {}});
  };
  enter(0);
  while (!entered.empty()) {
    auto& now = entered.back();
    const auto& steps = *selected_branches_[now.block_index].steps;
    if (now.next_step_index == steps.size()
        || (now.next_step_index == 1 && mutated(mutant::txn_partly_done))) {
      entered.pop_back();
      continue;
    }
    const auto& step = steps[now.next_step_index++];
    auto& done = out.blocks[now.result_index].steps;
    std::visit(
      [&](const auto& action) {
        if constexpr (std::is_same_v<std::decay_t<decltype(action)>, block_step>) {
          done.emplace_back(block_step{static_cast<std::uint32_t>(out.blocks.size())});
          enter(action.block_index);
        } else {
          done.push_back(execute_step(action, target));
        }
      },
      step);
  }
  return out;
}

txn_step_result txn_executor::execute_step(const put_step& step, store* target) const {
  QUORATE_CHECK(target != nullptr, "key", step.key);
  put_done out;
  const auto found = target->find_live_key(step.key);
  const bool is_there = found != target->live_keys_.end();
  if (step.return_previous && is_there)
    out.previous = record_of(step.key, found->second.current);
  auto value = step.keep_value ? found->second.current.value : stored_value{step.value};
  const auto lease = step.keep_lease ? found->second.current.lease : step.lease;
  target->put_key(std::string{step.key}, found, std::move(value), lease);
  return out;
}

txn_step_result txn_executor::execute_step(const erase_step& step, store* target) {
  QUORATE_CHECK(target != nullptr, "from", step.keys.from);
  erase_done out;
  if (is_single_key(step.keys) && !step.return_previous) {
    if (const auto found = target->find_live_key(step.keys.from);
        found != target->live_keys_.end()) {
      target->delete_key(found);
      out.count = 1;
    }
    return out;
  }
  for (auto [next, end] = find_range(target->live_keys_, target->live_key_index_, step.keys);
       next != end;) {
    const auto found = next++;
    if (mutated(mutant::range_erasure_leaves_one) && next == end && out.count > 0)
      break;
    if (erase_batch_size_ != 0 && out.count == erase_batch_size_) {
      partly_erased_range_ = &step.keys;
      break;
    }
    if (step.return_previous)
      out.previous.push_back(record_of(found->first, found->second.current));
    target->delete_key(found);
    ++out.count;
  }
  return out;
}

txn_step_result txn_executor::execute_step(const range_query& x, store*) const {
  auto found = store_.range_after_writes(x);
  QUORATE_CHECK(found, "why", to_string(found.error()));
  return std::move(found).value();
}

// -- store methods --------------------------------------------------------------------------------

change_result store::apply_operation(txn& transaction, std::size_t erase_batch_size) {
  change_result out;
  txn_executor executor{*this, transaction};
  executor.allow_incremental_erase(erase_batch_size);
  if (auto fits = executor.check_executable(); !fits) {
    out.outcome = fits.error().code;
    out.at_revision = fits.error().at ? fits.error().at : current_revision_;
    return out;
  }
  const auto before = history_.end_event_number();
  out.results = executor.run(this);
  out.at_revision = history_.end_event_number() != before ? next_revision() : current_revision_;
  if (const auto* rest = executor.partly_erased_range())
    pending_erase_ = pending_erase{*rest, before, out};
  else
    current_revision_ = out.at_revision;
  return out;
}

std::optional<change_result> store::continue_erase(std::size_t keys) {
  QUORATE_CHECK(pending_erase_ && keys > 0, "keys", keys);
  auto [next, end] = find_range(live_keys_, pending_erase_->keys);
  for (; next != end && keys > 0; --keys)
    delete_key(next++);
  if (next != end)
    return std::nullopt;
  auto out = std::move(pending_erase_->result);
  for (auto& block : out.results.blocks)
    for (auto& step : block.steps)
      if (auto* done = std::get_if<erase_done>(&step))
        done->count = history_.end_event_number() - pending_erase_->first_event;
  pending_erase_.reset();
  current_revision_ = out.at_revision;
  return out;
}

result<txn_result> store::execute_read_only_txn(const txn& transaction) const {
  txn_executor executor{*this, transaction};
  if (auto fits = executor.check_executable(); !fits)
    return fits.error();
  return executor.run(nullptr);
}

std::vector<const txn_step*> store::planned_steps(const txn& transaction) const {
  return txn_executor{*this, transaction}.selected_steps();
}

} // namespace quorate::kv
