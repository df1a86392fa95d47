#include "runtime/kv/txn_executor.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/work_meter.hpp"
#include "runtime/kv/comparisons.hpp"
#include "runtime/kv/indexed_ranges.hpp"
#include "runtime/kv/key_walk.hpp"
#include "runtime/kv/records.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace quorate::kv {

namespace {

/// The checks measure a response before the writes, which may enlarge it. Beyond this size, the
/// response is built without records. It wouldn't fit into a frame anyway.
constexpr std::size_t built_reply_bytes_max = limits::frame_payload_bytes_max;

/// Returns true if the query may visit many more keys than it returns.
bool scans_whole_range(const range_query& query) {
  return !query.count_only && (query.sort_by != sort_target::key || has_revision_filters(query));
}

} // namespace

txn_executor::txn_executor(const store& source, const txn& transaction, txn_limits limits)
  : limits_(limits),
    view_(source.view()),
    blocks_(transaction.blocks.size()) {
  blocks_.front().is_entered = true;
}

bool txn_executor::write(store& target, const txn& transaction, base::work_budget& budget) {
  return run({target, &target, transaction, budget});
}

bool txn_executor::read(const store& source, const txn& transaction, base::work_budget& budget) {
  return run({source, nullptr, transaction, budget});
}

bool txn_executor::run(const context& in) {
  return (phase_ != phase::comparing || select_branches(in))
         && (phase_ != phase::checking || check_steps(in))
         && (phase_ != phase::executing || execute_steps(in));
}

const std::vector<txn_step>& txn_executor::selected_steps(const txn& transaction,
                                                          std::size_t block) const {
  const auto& branches = transaction.blocks[block];
  return blocks_[block].conditions_held ? branches.then : branches.otherwise;
}

template <class Visit>
void txn_executor::for_each_selected_step(const txn& transaction, Visit visit) const {
  for (std::size_t block = 0; block < blocks_.size(); ++block)
    if (blocks_[block].is_entered)
      for (const auto& step : selected_steps(transaction, block))
        visit(step);
}

std::optional<std::vector<const txn_step*>> txn_executor::plan(const store& source,
                                                               const txn& transaction,
                                                               base::work_budget& budget) {
  const context in{source, nullptr, transaction, budget};
  if (!select_branches(in))
    return std::nullopt;
  std::vector<const txn_step*> steps;
  for_each_selected_step(transaction, [&](const txn_step& step) {
    if (const auto* put = std::get_if<put_step>(&step))
      check_step(in, *put);
    steps.push_back(&step);
  });
  check_lease_key_limits(source);
  if (failure_.code != errc::none)
    steps.clear();
  return steps;
}

txn_result txn_executor::take_results() {
  if (has_dropped_records_)
    strip_records(results_);
  return std::move(results_);
}

event_number txn_executor::first_needed_event(const store& source, const txn& transaction) const {
  auto first = view_.first_later_event;
  for (const auto& block : transaction.blocks)
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* query = std::get_if<range_query>(&step);
            query != nullptr && view_.check_readable(query->at_revision))
          first = std::min(first, view_.first_event_after(query->at_revision, source.events()));
  return first;
}

void txn_executor::fail(error reason) {
  failure_ = std::move(reason);
  phase_ = phase::done;
}

// -- comparisons ----------------------------------------------------------------------------------

/// One pass over the blocks suffices, because a block refers only to later blocks.
bool txn_executor::select_branches(const context& in) {
  for (; block_index_ < blocks_.size(); ++block_index_, item_index_ = 0) {
    auto& block = blocks_[block_index_];
    if (!block.is_entered)
      continue;
    const auto& conditions = in.transaction.blocks[block_index_].conditions;
    for (; block.conditions_held && item_index_ < conditions.size(); ++item_index_) {
      const auto holds = evaluate(in, conditions[item_index_]);
      if (!holds || phase_ == phase::done)
        return phase_ == phase::done;
      block.conditions_held = *holds || mutated(mutant::comparison_ignored);
    }
    if (blocks_.size() > 1)
      for (const auto& step : selected_steps(in.transaction, block_index_))
        if (const auto* inner = std::get_if<block_step>(&step))
          blocks_[inner->block_index].is_entered = true;
  }
  block_index_ = 0;
  phase_ = phase::checking;
  return true;
}

std::optional<bool> txn_executor::evaluate(const context& in, const comparison& condition) {
  const bool is_single = is_single_key(condition.keys);
  if (is_single && view_.first_later_event == in.source.events().end_event_number()) {
    const auto* content = in.source.find_content(condition.keys.from);
    return content != nullptr ? comparison_holds(condition, *content)
                              : comparison_holds(condition, {});
  }
  if (!walk_)
    walk_ = walk_position{view_.first_later_event};
  bool holds = true;
  const auto visit = [&](const key_entry&, const key_version& content) {
    ++compared_key_count_;
    in.budget.spend(0, condition.value.size());
    holds = comparison_holds(condition, content);
    return holds ? walk_action::proceed : walk_action::finish;
  };
  if (!walk_keys(in.source, condition.keys, false, *walk_, in.budget, visit))
    return std::nullopt;
  walk_.reset();
  const auto compared = std::exchange(compared_key_count_, 0);
  add_scanned_keys(in.source, compared);
  return compared != 0 ? holds : comparison_holds(condition, {});
}

void txn_executor::add_scanned_keys(const store& source, std::uint64_t count) {
  scanned_key_count_ += count;
  if (limits_.limits_scanned_keys
      && scanned_key_count_ > source.size() + limits::txn_scanned_keys_max)
    fail(make_error(errc::too_many_keys));
}

// -- checks ---------------------------------------------------------------------------------------

bool txn_executor::check_steps(const context& in) {
  for (; block_index_ < blocks_.size(); ++block_index_, item_index_ = 0) {
    if (!blocks_[block_index_].is_entered)
      continue;
    const auto& steps = selected_steps(in.transaction, block_index_);
    for (; item_index_ < steps.size(); ++item_index_) {
      if (!std::visit([&](const auto& step) { return this->check_step(in, step); },
                      steps[item_index_]))
        return false;
      if (phase_ == phase::done)
        return true;
    }
  }
  check_totals(in.source);
  if (phase_ != phase::done) {
    phase_ = phase::executing;
    enter_block(0);
  }
  return true;
}

void txn_executor::check_totals(const store& source) {
  if (erased_key_count_ > limits::keys_per_change_max)
    return fail(make_error(errc::too_many_keys));
  if (reply_bytes_ > limits::txn_reply_bytes_max)
    return fail(txn_reply_too_large_error());
  check_lease_key_limits(source);
}

/// A rewritten key that is already attached to the lease counts twice, which matters only if the
/// lease is nearly full.
void txn_executor::check_lease_key_limits(const store& source) {
  for (const auto& [id, count] : put_counts_by_lease_)
    if (source.leases().find(id)->keys.size() + count > limits::keys_per_change_max)
      return fail(make_error(errc::too_many_keys));
}

bool txn_executor::check_step(const context& in, const put_step& step) {
  const bool needs_key = step.keep_value || step.keep_lease;
  const auto* existing = needs_key || step.return_previous ? in.source.find_content(step.key)
                                                           : nullptr;
  const bool attaches = step.lease && !step.keep_lease;
  if (needs_key && existing == nullptr)
    fail(make_error(errc::key_absent));
  else if (attaches && in.source.leases().find(step.lease) == nullptr)
    fail(make_error(errc::lease_unknown));
  else if (attaches)
    ++put_counts_by_lease_[step.lease];
  if (step.return_previous && existing != nullptr)
    reply_bytes_ += record_bytes(step.key.size(), existing->value.size());
  return true;
}

bool txn_executor::is_single_deletion(const txn& transaction) const {
  std::size_t deletions = 0;
  std::size_t other_steps = 0;
  for_each_selected_step(transaction, [&](const txn_step& step) {
    const auto* erasure = std::get_if<erase_step>(&step);
    if (erasure != nullptr && !erasure->return_previous)
      ++deletions;
    else if (!std::holds_alternative<block_step>(step))
      ++other_steps;
  });
  return deletions == 1 && other_steps == 0;
}

bool txn_executor::check_step(const context& in, const erase_step& step) {
  // A point lookup avoids a cache miss on the next key.
  if (is_single_key(step.keys) && !step.return_previous) {
    erased_key_count_ += in.source.find_content(step.keys.from) != nullptr ? 1 : 0;
    return true;
  }
  if (!walk_ && limits_.allows_large_deletion && !step.return_previous
      && is_single_deletion(in.transaction))
    return true;
  if (!walk_)
    walk_ = walk_position{view_.first_later_event};
  const auto visit = [&](const key_entry& key, const key_version& content) {
    if (step.return_previous)
      reply_bytes_ += record_bytes(key.first.size(), content.value.size());
    return ++erased_key_count_ <= limits::keys_per_change_max ? walk_action::proceed
                                                              : walk_action::finish;
  };
  if (!walk_keys(in.source, step.keys, false, *walk_, in.budget, visit))
    return false;
  walk_.reset();
  return true;
}

bool txn_executor::check_step(const context& in, const range_query& query) {
  const bool is_charged = limits_.limits_scanned_keys && scans_whole_range(query);
  if (!scan_)
    scan_.emplace(in.source, query, view_,
                  scan_options{limits::txn_reply_bytes_max, false, is_charged, false});
  if (!scan_->run(in.source, query, in.budget))
    return false;
  reply_bytes_ += scan_->reply_bytes();
  const auto measured = scan_->take_result();
  scan_.reset();
  if (!measured) {
    fail(measured.error());
    return true;
  }
  // The range may return what the transaction puts.
  if (in.target != nullptr && !query.count_only && !query.keys_only) {
    constexpr std::size_t steps_per_visited_key = 8;
    std::size_t step_count = 0;
    for_each_selected_step(in.transaction, [&](const txn_step& step) {
      ++step_count;
      if (const auto* put = std::get_if<put_step>(&step);
          put != nullptr && in_range(query.keys, put->key))
        reply_bytes_ += put->key.size() + put->value.size();
    });
    in.budget.spend(step_count / steps_per_visited_key);
  }
  // Older releases measure the remaining steps too, and may report an error of those steps.
  if (reply_bytes_ > limits::txn_reply_bytes_max
      && (limits_.limits_scanned_keys || in.target == nullptr))
    fail(txn_reply_too_large_error());
  else if (is_charged)
    add_scanned_keys(in.source, measured->count);
  return true;
}

bool txn_executor::check_step(const context&, const block_step&) {
  return true;
}

// -- execution ------------------------------------------------------------------------------------

void txn_executor::enter_block(std::size_t block) {
  frames_.push_back({block, results_.blocks.size(), 0});
  results_.blocks.push_back({blocks_[block].conditions_held, {}});
}

bool txn_executor::execute_steps(const context& in) {
  while (!frames_.empty()) {
    const auto depth = frames_.size() - 1;
    const auto frame = frames_[depth];
    const auto& steps = selected_steps(in.transaction, frame.block_index);
    if (frame.next_step_index == steps.size()
        || (frame.next_step_index == 1 && mutated(mutant::txn_partly_done))) {
      frames_.pop_back();
      continue;
    }
    auto& out = results_.blocks[frame.result_index].steps;
    out.reserve(steps.size());
    if (in.budget.is_spent()
        || !std::visit([&](const auto& step) { return this->execute_step(in, step, out); },
                       steps[frame.next_step_index]))
      return false;
    ++frames_[depth].next_step_index;
  }
  phase_ = phase::done;
  return true;
}

bool txn_executor::execute_step(const context&, const block_step& step,
                                std::vector<txn_step_result>& out) {
  out.emplace_back(block_step{static_cast<std::uint32_t>(results_.blocks.size())});
  enter_block(step.block_index);
  return true;
}

bool txn_executor::execute_step(const context& in, const put_step& step,
                                std::vector<txn_step_result>& out) {
  QUORATE_CHECK(in.target != nullptr, "key", step.key);
  put_done done;
  const auto found = in.target->find_live_key(step.key);
  if (step.return_previous && found != in.target->live_keys_.end()) {
    done.previous = record_of(step.key, found->second.current);
    base::charge(in.budget, 0, size_of(*done.previous));
  }
  auto value = step.keep_value ? found->second.current.value : stored_value{step.value};
  if (step.keep_value) // The key's hash covers the value.
    in.budget.spend(0, value.size());
  const auto lease = step.keep_lease ? found->second.current.lease : step.lease;
  in.target->put_key(found == in.target->live_keys_.end() ? std::string{step.key} : std::string{},
                     found, std::move(value), lease);
  out.emplace_back(std::move(done));
  return true;
}

bool txn_executor::execute_step(const context& in, const erase_step& step,
                                std::vector<txn_step_result>& out) {
  QUORATE_CHECK(in.target != nullptr, "from", step.keys.from);
  auto& target = *in.target;
  if (is_single_key(step.keys) && !step.return_previous) {
    const auto found = target.find_live_key(step.keys.from);
    const bool exists = found != target.live_keys_.end();
    if (exists)
      target.delete_key(found);
    out.emplace_back(erase_done{exists ? 1U : 0U, {}});
    return true;
  }
  for (auto [next, end] = find_range(target.live_keys_, target.live_key_index_, step.keys);
       next != end;) {
    if (in.budget.is_spent())
      return false;
    const auto found = next++;
    if (mutated(mutant::range_erasure_leaves_one) && next == end && erasure_.count > 0)
      break;
    if (step.return_previous) {
      erasure_.previous.push_back(record_of(found->first, found->second.current));
      base::charge(in.budget, 0, size_of(erasure_.previous.back()));
    }
    target.delete_key(found);
    in.budget.spend(1);
    ++erasure_.count;
  }
  out.emplace_back(std::exchange(erasure_, {}));
  return true;
}

/// The earlier writes of the transaction can't be undone, so a result that they have enlarged is
/// truncated instead of refused. A range whose records are dropped is still scanned, because its
/// count and `has_more` are part of the session's replicated state.
bool txn_executor::execute_step(const context& in, const range_query& query,
                                std::vector<txn_step_result>& out) {
  const bool keeps_records = result_bytes_ <= built_reply_bytes_max;
  if (!scan_)
    scan_.emplace(in.source, query, in.target != nullptr ? in.source.view() : view_,
                  scan_options{limits::txn_reply_bytes_max, keeps_records, false, true});
  if (!scan_->run(in.source, query, in.budget))
    return false;
  if (keeps_records)
    result_bytes_ += scan_->reply_bytes();
  else if (scan_->reply_bytes() != 0)
    has_dropped_records_ = true;
  auto found = scan_->take_result();
  scan_.reset();
  QUORATE_CHECK(found, "why", to_string(found.error()));
  out.emplace_back(std::move(found).value());
  return true;
}

} // namespace quorate::kv
