#include "tests/history/replay/store_model.hpp"

#include <algorithm>
#include <utility>

namespace quorate::history {

namespace {

template <class T>
bool satisfies_relation(relation how, const T& a, const T& b) {
  switch (how) {
  case relation::equal:
    return a == b;
  case relation::unequal:
    return a != b;
  case relation::less:
    return a < b;
  default:
    return a > b;
  }
}

/// For a missing key, all numbers are zero and every value comparison fails.
bool comparison_holds_for_entry(const comparison& test, const entry& has) {
  switch (test.field) {
  case compare_target::value:
    return has.version != 0 && satisfies_relation(test.op, has.value, test.value);
  case compare_target::version:
    return satisfies_relation(test.op, has.version, test.number);
  case compare_target::created:
    return satisfies_relation(test.op, has.create_revision, test.number);
  case compare_target::modified:
    return satisfies_relation(test.op, has.mod_revision, test.number);
  default:
    return satisfies_relation(test.op, std::uint64_t{0}, test.number);
  }
}

} // namespace

store_model::map::const_iterator store_model::range_end(const key_interval& keys) const {
  return keys.to ? entries_.lower_bound(*keys.to) : entries_.end();
}

bool store_model::comparison_holds(const comparison& test) const {
  const auto first = entries_.lower_bound(test.keys.from);
  const auto end = range_end(test.keys);
  if (first == end)
    return comparison_holds_for_entry(test, {});
  return std::all_of(
    first, end, [&](const auto& each) { return comparison_holds_for_entry(test, each.second); });
}

step_result store_model::put(const step& op, std::uint64_t rev) {
  step_result out;
  auto& stored = entries_[op.keys.from];
  if (op.returns_previous && stored.version != 0)
    out.entries.push_back(stored);
  stored.key = op.keys.from;
  stored.value = op.value;
  stored.create_revision = stored.version == 0 ? rev : stored.create_revision;
  stored.mod_revision = rev;
  ++stored.version;
  return out;
}

step_result store_model::erase(const step& op, std::vector<observed_event>& changes) {
  step_result out;
  const auto end = range_end(op.keys);
  for (auto next = entries_.lower_bound(op.keys.from); next != end; next = entries_.erase(next)) {
    changes.push_back({true, {next->first, {}, 0, 0, 0}});
    if (op.returns_previous)
      out.entries.push_back(next->second);
    ++out.count;
  }
  return out;
}

step_result store_model::range(const step& op) const {
  step_result out;
  for (auto next = entries_.lower_bound(op.keys.from); next != range_end(op.keys); ++next) {
    out.entries.push_back(next->second);
    if (op.keys_only)
      out.entries.back().value.clear();
  }
  if (op.descending)
    std::reverse(out.entries.begin(), out.entries.end());
  out.count = out.entries.size();
  out.has_more = op.limit != 0 && op.limit < out.count;
  if (out.has_more)
    out.entries.resize(op.limit);
  return out;
}

store_model::execution_result store_model::run(const request& req, std::uint64_t rev) {
  execution_result out;
  out.succeeded = std::all_of(req.conditions.begin(), req.conditions.end(),
                              [this](const comparison& x) { return comparison_holds(x); });
  for (const auto& op : out.succeeded ? req.then : req.otherwise) {
    if (op.kind == step_kind::put) {
      out.step_results.push_back(put(op, rev));
      out.changes.push_back({false, entries_[op.keys.from]});
    } else if (op.kind == step_kind::erase) {
      out.step_results.push_back(erase(op, out.changes));
    } else {
      out.step_results.push_back(range(op));
    }
  }
  std::sort(out.changes.begin(), out.changes.end(),
            [](const observed_event& a, const observed_event& b) {
              return a.new_entry.key < b.new_entry.key;
            });
  return out;
}

} // namespace quorate::history
