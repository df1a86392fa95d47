#include "tests/sim/models/txn_model.hpp"

#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>

namespace quorate::sim {

namespace {

template <class T>
bool satisfies_relation(kv::relation op, const T& a, const T& b) {
  return op == kv::relation::equal     ? a == b
         : op == kv::relation::unequal ? a != b
         : op == kv::relation::less    ? a < b
                                       : a > b;
}

/// For a missing key, all numbers are zero and every value comparison fails.
bool comparison_holds_for_record(const kv::comparison& test, const kv::record* has) {
  if (test.target == kv::compare_target::value)
    return has != nullptr && satisfies_relation(test.op, has->value.view(), test.value.view());
  const auto none = kv::record{};
  const auto& is = has != nullptr ? *has : none;
  const auto number = test.target == kv::compare_target::version    ? is.version
                      : test.target == kv::compare_target::created  ? is.create_revision.value
                      : test.target == kv::compare_target::modified ? is.mod_revision.value
                                                                    : is.lease.value;
  return satisfies_relation(test.op, number, test.numeric_operand);
}

} // namespace

kv::range_result evaluate_range_query(const store_model::table& records,
                                      const kv::range_query& query) {
  kv::range_result out;
  for (const auto& [key, x] : records)
    out.count += kv::in_range(query.keys, key) ? 1 : 0;
  if (query.count_only)
    return out;
  auto all = query;
  all.limit = 0;
  out.records = kv::expected_records(records, query);
  out.has_more = out.records.size() < kv::expected_records(records, all).size();
  if (out.has_more && !query.with_count && query.sort_by == kv::sort_target::key)
    out.count = 0;
  return out;
}

std::optional<kv::record> apply_put(store_model::table& records, const kv::put_step& put,
                                    revision next, bool tracks_versions) {
  std::optional<kv::record> before;
  if (const auto found = records.find(put.key); found != records.end())
    before = found->second;
  auto& stored = records[put.key];
  stored.key = put.key;
  stored.value = put.keep_value && before ? before->value : put.value;
  stored.lease = put.keep_lease && before ? before->lease : put.lease;
  stored.create_revision = before && tracks_versions ? before->create_revision : next;
  stored.version = before && tracks_versions ? before->version + 1 : 1;
  stored.mod_revision = next;
  return before;
}

txn_model::txn_model(const store_model& on, const kv::txn& transaction, revision then)
  : model_(on),
    txn_(transaction),
    records_before_(on.contents_at(then)),
    records_after_(records_before_),
    branches_(transaction.blocks.size()) {
  choose_branch(0);
  for (const auto& each : branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (const auto* inner = std::get_if<kv::block_step>(&step))
          choose_branch(inner->block_index);
}

void txn_model::choose_branch(std::size_t block) {
  const auto& x = txn_.blocks[block];
  const bool succeeded = std::all_of(
    x.conditions.begin(), x.conditions.end(),
    [this](const kv::comparison& each) { return comparison_holds(each); });
  branches_[block] = {succeeded ? &x.then : &x.otherwise, succeeded};
}

bool txn_model::comparison_holds(const kv::comparison& test) const {
  bool any = false;
  bool all_hold = true;
  for (const auto& [key, has] : records_before_)
    if (kv::in_range(test.keys, key)) {
      any = true;
      all_hold = all_hold && comparison_holds_for_record(test, &has);
    }
  return any ? all_hold : comparison_holds_for_record(test, nullptr);
}

// -- validation -----------------------------------------------------------------------------------

errc txn_model::check_step(const kv::txn_step& step) const {
  if (const auto* query = std::get_if<kv::range_query>(&step);
      query != nullptr && query->at_revision)
    return query->at_revision < model_.oldest_readable_revision() ? errc::compacted
           : query->at_revision > model_.current_revision()       ? errc::future_revision
                                                                  : errc::none;
  const auto* put = std::get_if<kv::put_step>(&step);
  if (put == nullptr)
    return errc::none;
  if ((put->keep_value || put->keep_lease) && records_before_.count(put->key) == 0)
    return errc::key_absent;
  const bool attaches = put->lease && !put->keep_lease;
  return attaches && model_.leases().count(put->lease) == 0 ? errc::lease_unknown : errc::none;
}

std::pair<errc, revision> txn_model::find_error() const {
  for (const auto& each : branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (const auto why = check_step(step); why != errc::none)
          return {why,
                  why != errc::compacted ? model_.current_revision()
                  : std::get<kv::range_query>(step).at_revision < model_.oldest_retained_revision()
                    ? model_.oldest_retained_revision()
                    : model_.oldest_readable_revision()};
  return {errc::none, {}};
}

// -- execution ------------------------------------------------------------------------------------

kv::txn_result txn_model::run() {
  kv::txn_result out;
  struct frame {
    std::size_t block;
    std::size_t result_index;
    std::size_t next_step;
  };
  std::vector<frame> open{{0, 0, 0}};
  out.blocks.push_back({branches_[0].succeeded, {}});
  while (!open.empty()) {
    auto& [block, result_index, next_step] = open.back();
    const auto& steps = *branches_[block].steps;
    if (next_step == steps.size()) {
      open.pop_back();
      continue;
    }
    const auto& step = steps[next_step++];
    if (const auto* inner = std::get_if<kv::block_step>(&step)) {
      const auto nested_result_index = out.blocks.size();
      out.blocks[result_index].steps.emplace_back(
        kv::block_step{static_cast<std::uint32_t>(nested_result_index)});
      out.blocks.push_back({branches_[inner->block_index].succeeded, {}});
      open.push_back({inner->block_index, nested_result_index, 0});
    } else {
      out.blocks[result_index].steps.push_back(execute_step(step));
    }
  }
  return out;
}

kv::txn_step_result txn_model::execute_step(const kv::txn_step& step) {
  if (const auto* query = std::get_if<kv::range_query>(&step))
    return evaluate_range_query(
      query->at_revision ? model_.contents_at(query->at_revision) : records_after_, *query);
  if (const auto* erased = std::get_if<kv::erase_step>(&step))
    return erase(*erased);
  const auto& put = std::get<kv::put_step>(step);
  auto before = apply_put(records_after_, put, revision{model_.current_revision().value + 1}, true);
  events_.push_back({put.key, {}, false, records_after_.at(put.key)});
  kv::put_done out;
  if (put.return_previous)
    out.previous = std::move(before);
  return out;
}

kv::txn_step_result txn_model::erase(const kv::erase_step& step) {
  kv::erase_done out;
  for (auto it = records_after_.begin(); it != records_after_.end();) {
    if (!kv::in_range(step.keys, it->first)) {
      ++it;
      continue;
    }
    ++out.count;
    if (step.return_previous)
      out.previous.push_back(it->second);
    events_.push_back({it->first, {}, true});
    it = records_after_.erase(it);
  }
  return out;
}

} // namespace quorate::sim
