#include "runtime/kv/txn_rules.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::kv {

namespace {

/// Maximum number of steps and comparisons in all blocks of a transaction. An etcd request could
/// hold more, but this limit bounds the work on every replica.
constexpr std::size_t txn_total_steps_max = 8 * limits::txn_steps_max;

/// The keys that a branch may change, including both branches of its nested blocks.
struct write_set {
  std::vector<std::string_view> put_keys; ///< Sorted and unique.
  /// Keys of the puts that keep the old value or lease, and so need the key to exist.
  std::vector<std::string_view> must_exist_keys;
  std::vector<const key_range*> erased_ranges;
};

/// Collects a branch's write set, and detects keys that two steps change.
class duplicate_key_checker {
public:
  void add(const put_step& x) {
    put_keys_.emplace_back(x.key, step_index_);
    if (x.keep_value || x.keep_lease)
      must_exist_keys_.emplace_back(x.key, step_index_);
  }
  void add(const erase_step& x) {
    erased_ranges_.emplace_back(&x.keys, step_index_);
  }
  void add(const write_set& inner) {
    nested_steps_.set(step_index_);
    for (const auto key : inner.put_keys)
      put_keys_.emplace_back(key, step_index_);
    for (const auto key : inner.must_exist_keys)
      must_exist_keys_.emplace_back(key, step_index_);
    for (const auto* keys : inner.erased_ranges)
      erased_ranges_.emplace_back(keys, step_index_);
  }
  void next_step() {
    ++step_index_;
  }

  result<write_set> finish() {
    std::sort(put_keys_.begin(), put_keys_.end());
    write_set out;
    out.put_keys.reserve(put_keys_.size());
    for (const auto& [key, step] : put_keys_) {
      if (!out.put_keys.empty() && out.put_keys.back() == key)
        return duplicate_key_error(key);
      out.put_keys.push_back(key);
    }
    std::sort(must_exist_keys_.begin(), must_exist_keys_.end());
    for (const auto& update : must_exist_keys_)
      out.must_exist_keys.push_back(update.first);
    for (const auto& [keys, step] : erased_ranges_) {
      const auto& conflicting = keys->to.empty() ? must_exist_keys_ : put_keys_;
      auto next = std::lower_bound(conflicting.begin(), conflicting.end(),
                                   std::pair{std::string_view{keys->from}, std::size_t{0}});
      for (; next != conflicting.end() && in_range(*keys, next->first); ++next)
        if (!may_overlap(next->second, step, *keys))
          return duplicate_key_error(next->first);
      out.erased_ranges.push_back(keys);
    }
    return out;
  }

private:
  /// Returns whether a deletion may cover the key of a put. A deletion that runs after the put
  /// can't remove a key that the put needs.
  bool may_overlap(std::size_t put_index, std::size_t erase_index, const key_range& erased) const {
    if (put_index == erase_index)
      return true; // Both are in one nested block, which has been checked.
    return put_index < erase_index
           && (erased.to.empty() || (nested_steps_[put_index] && nested_steps_[erase_index]));
  }

  static error duplicate_key_error(std::string_view key) {
    constexpr std::size_t shown_max = 100;
    return make_error(errc::duplicate_key, "the transaction changes the key "
                                             + std::string{key.substr(0, shown_max)}
                                             + " twice; a key may be changed only once.");
  }

  std::size_t step_index_ = 0;
  std::bitset<limits::txn_steps_max> nested_steps_;                ///< The steps that are blocks.
  std::vector<std::pair<std::string_view, std::size_t>> put_keys_; ///< Key and step index.
  std::vector<std::pair<std::string_view, std::size_t>> must_exist_keys_;
  std::vector<std::pair<const key_range*, std::size_t>> erased_ranges_;
};

result<void> check_range_key_sizes(const key_range& x) {
  const auto longest = std::max(x.from.size(), x.to.size());
  if (longest > limits::key_bytes_max + 1) // A single-key range ends at the key plus a zero byte.
    return make_error(errc::key_too_large,
                      "A range ends at a key of " + std::to_string(longest) + " bytes.");
  return {};
}

result<void> check_step(const put_step& step) {
  if (step.keep_value && !step.value.empty())
    return make_error(errc::invalid_argument,
                      "A put that keeps the value must not contain a value.");
  if (step.keep_lease && step.lease)
    return make_error(errc::invalid_argument, "A put that keeps the lease must not name a lease.");
  auto key = check_key(step.key);
  return key ? check_value(step.value.view()) : key;
}

result<void> check_step(const erase_step& x) {
  return check_range_key_sizes(x.keys);
}

result<void> check_step(const range_query& x) {
  return check_range_key_sizes(x.keys);
}

result<void> check_step(const block_step&) {
  return {};
}

std::size_t largest_op_count(const txn_block& x) {
  return std::max({x.conditions.size(), x.then.size(), x.otherwise.size()});
}

/// Detects the common case, which can't have duplicate keys: one block with at most one step per
/// branch.
bool is_single_step_txn(const txn& transaction) {
  const auto has_one = [](const std::vector<txn_step>& branch) {
    return branch.empty()
           || (branch.size() == 1 && !std::holds_alternative<block_step>(branch.front()));
  };
  return transaction.blocks.size() == 1
         && transaction.blocks.front().conditions.size() <= limits::txn_steps_max
         && has_one(transaction.blocks.front().then)
         && has_one(transaction.blocks.front().otherwise);
}

/// Checks the step limits, and that exactly one step of an earlier block refers to each nested
/// block.
result<void> check_block_structure(const txn& transaction) {
  const auto count = transaction.blocks.size();
  if (count == 0)
    return make_error(errc::invalid_argument, "A transaction needs at least one block.");
  std::vector<bool> named(count, false);
  /// For each block, its step count plus that of its enclosing blocks.
  std::vector<std::size_t> used(count, 0);
  named[0] = true;
  std::size_t steps = 0;
  for (std::size_t i = 0; i < count; ++i) {
    const auto& block = transaction.blocks[i];
    if (!named[i])
      return make_error(errc::invalid_argument, "A block of the transaction is named by no step.");
    steps += block.conditions.size() + block.then.size() + block.otherwise.size();
    used[i] += largest_op_count(block);
    if (used[i] > limits::txn_steps_max || steps > txn_total_steps_max)
      return make_error(errc::invalid_argument, "The transaction has more than "
                                                  + std::to_string(limits::txn_steps_max)
                                                  + " comparisons or steps.");
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* inner = std::get_if<block_step>(&step)) {
          if (inner->block_index <= i || inner->block_index >= count || named[inner->block_index])
            return make_error(
              errc::invalid_argument,
              "A step names a block that doesn't follow its own block, or that another step "
              "names.");
          named[inner->block_index] = true;
          used[inner->block_index] = used[i];
        }
  }
  return {};
}

result<void> check_block(const txn_block& x) {
  for (const auto& each : x.conditions)
    if (auto fits = check_range_key_sizes(each.keys); !fits)
      return fits;
  for (const auto* branch : {&x.then, &x.otherwise})
    for (const auto& step : *branch)
      if (auto fits = std::visit([](const auto& one) { return check_step(one); }, step); !fits)
        return fits;
  return {};
}

/// Returns the total size of the transaction's keys and values. The leader separately checks the
/// size of the encoded request.
std::size_t payload_bytes_of(const txn& transaction) {
  const auto of_range = [](const key_range& x) { return x.from.size() + x.to.size(); };
  std::size_t out = 0;
  for (const auto& block : transaction.blocks) {
    for (const auto& condition : block.conditions)
      out += of_range(condition.keys) + condition.value.size();
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch) {
        if (const auto* put = std::get_if<put_step>(&step))
          out += put->key.size() + put->value.size();
        else if (const auto* erase = std::get_if<erase_step>(&step))
          out += of_range(erase->keys);
        else if (const auto* range = std::get_if<range_query>(&step))
          out += of_range(range->keys);
      }
  }
  return out;
}

result<write_set> collect_branch_writes(const std::vector<txn_step>& steps,
                                        const std::vector<write_set>& inner) {
  duplicate_key_checker out;
  for (const auto& step : steps) {
    if (const auto* put = std::get_if<put_step>(&step))
      out.add(*put);
    else if (const auto* erase = std::get_if<erase_step>(&step))
      out.add(*erase);
    else if (const auto* block = std::get_if<block_step>(&step))
      out.add(inner[block->block_index]);
    out.next_step();
  }
  return out.finish();
}

} // namespace

bool has_writes(const txn& transaction) {
  return any_step_matches(transaction, [](const txn_step& x) {
    return std::holds_alternative<put_step>(x) || std::holds_alternative<erase_step>(x);
  });
}

result<void> check_txn(const txn& transaction) {
  if (auto fits = check_request_size(payload_bytes_of(transaction)); !fits)
    return fits;
  if (is_single_step_txn(transaction))
    return check_block(transaction.blocks.front());
  if (auto shape = check_block_structure(transaction); !shape)
    return shape;
  std::vector<write_set> inner(transaction.blocks.size());
  for (auto i = transaction.blocks.size(); i-- > 0;) {
    const auto& block = transaction.blocks[i];
    if (auto fits = check_block(block); !fits)
      return fits;
    auto then = collect_branch_writes(block.then, inner);
    auto otherwise = collect_branch_writes(block.otherwise, inner);
    if (!then || !otherwise)
      return then ? otherwise.error() : then.error();
    if (i == 0)
      break; // The root block's write set isn't needed.
    auto& merged = inner[i];
    std::set_union(then->put_keys.begin(), then->put_keys.end(), otherwise->put_keys.begin(),
                   otherwise->put_keys.end(), std::back_inserter(merged.put_keys));
    std::set_union(then->must_exist_keys.begin(), then->must_exist_keys.end(),
                   otherwise->must_exist_keys.begin(), otherwise->must_exist_keys.end(),
                   std::back_inserter(merged.must_exist_keys));
    merged.erased_ranges = std::move(then->erased_ranges);
    merged.erased_ranges.insert(merged.erased_ranges.end(), otherwise->erased_ranges.begin(),
                                otherwise->erased_ranges.end());
  }
  return {};
}

} // namespace quorate::kv
