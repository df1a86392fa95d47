// Runs transactions on the store, and keeps the progress of an unfinished transaction.
#include "runtime/base/check.hpp"
#include "runtime/kv/store.hpp"

#include <utility>

namespace quorate::kv {

namespace {

/// Returns the keys that a transaction compares, and changes if its conditions hold.
std::vector<std::string_view> keys_to_prefetch(const txn& transaction) {
  std::vector<std::string_view> keys;
  for (const auto& block : transaction.blocks) {
    for (const auto& condition : block.conditions)
      keys.emplace_back(condition.keys.from);
    for (const auto& step : block.then)
      if (const auto* written = std::get_if<put_step>(&step))
        keys.emplace_back(written->key);
      else if (const auto* erasure = std::get_if<erase_step>(&step))
        keys.emplace_back(erasure->keys.from);
  }
  return keys;
}

} // namespace

std::optional<change_result> store::start_txn(txn& transaction, const txn_limits& limits,
                                              base::work_budget& budget) {
  const auto first_event = history_.end_event_number();
  if (transaction.blocks.size() > 1) { // A batch of jobs, or of the changes of entities.
    const auto keys = keys_to_prefetch(transaction);
    prefetch(keys, false);
    tombstone_index_.prefetch(keys, [](const key_entry&) {});
  }
  txn_executor executor{*this, transaction, limits};
  if (executor.write(*this, transaction, budget))
    return finish_txn(executor, first_event);
  unfinished_txn_ = std::make_unique<unfinished_txn>(
    unfinished_txn{std::move(transaction), std::move(executor), first_event});
  return std::nullopt;
}

std::optional<change_result> store::continue_txn(base::work_budget& budget) {
  QUORATE_CHECK(has_unfinished_txn(), "revision", current_revision_.value);
  if (!unfinished_txn_->executor.write(*this, unfinished_txn_->transaction, budget))
    return std::nullopt;
  const auto finished = std::move(unfinished_txn_);
  return finish_txn(finished->executor, finished->first_event);
}

change_result store::finish_txn(txn_executor& executor, event_number first_event) {
  if (history_.end_event_number() != first_event)
    current_revision_ = next_revision();
  change_result out;
  out.outcome = executor.has_dropped_records() ? errc::response_lost : executor.failure().code;
  out.at_revision = executor.failure().at ? executor.failure().at : current_revision_;
  out.results = executor.take_results();
  return out;
}

result<txn_result> store::execute_read_only_txn(const txn& transaction) const {
  base::work_budget unlimited;
  txn_executor executor{*this, transaction};
  executor.read(*this, transaction, unlimited);
  if (executor.failure().code != errc::none)
    return executor.failure();
  return executor.take_results();
}

} // namespace quorate::kv
