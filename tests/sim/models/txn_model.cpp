#include "tests/sim/models/txn_model.hpp"

#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <string_view>

namespace quorate::sim {

namespace {

template <class T>
bool compares(kv::relation how, const T& a, const T& b) {
  return how == kv::relation::equal     ? a == b
         : how == kv::relation::unequal ? a != b
         : how == kv::relation::less    ? a < b
                                        : a > b;
}

/// Without a record, numbers are zero and no value is anything.
bool is_true_of(const kv::comparison& x, const kv::record* has) {
  if (x.target == kv::compare_target::value)
    return has != nullptr && compares(x.op, has->value.view(), x.value.view());
  const auto none = kv::record{};
  const auto& is = has != nullptr ? *has : none;
  const auto number = x.target == kv::compare_target::version    ? is.version
                      : x.target == kv::compare_target::created  ? is.created.value
                      : x.target == kv::compare_target::modified ? is.modified.value
                                                                 : is.lease.value;
  return compares(x.op, number, x.number);
}

} // namespace

kv::range_result range_of(const store_model::table& in, const kv::range_query& what) {
  kv::range_result out;
  for (const auto& [key, x] : in)
    out.count += kv::in_range(what.keys, key) ? 1 : 0;
  if (what.count_only)
    return out;
  auto all = what;
  all.limit = 0;
  out.records = kv::expected_records(in, what);
  out.more = out.records.size() < kv::expected_records(in, all).size();
  if (out.more && !what.with_count && what.sort_by == kv::ordering::key)
    out.count = 0;
  return out;
}

std::optional<kv::record> put_into(store_model::table& in, const kv::put_step& what, revision next,
                                   bool counts) {
  std::optional<kv::record> before;
  if (const auto found = in.find(what.key); found != in.end())
    before = found->second;
  auto& x = in[what.key];
  x.key = what.key;
  x.value = what.keep_value && before ? before->value : what.value;
  x.lease = what.keep_lease && before ? before->lease : what.lease;
  x.created = before && counts ? before->created : next;
  x.version = before && counts ? before->version + 1 : 1;
  x.modified = next;
  return before;
}

txn_model::txn_model(const store_model& on, const kv::txn& what, revision then)
  : on_(on),
    what_(what),
    before_(on.at(then)),
    now_(before_),
    branches_(what.blocks.size()) {
  enter(0);
  for (const auto& each : branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (const auto* inner = std::get_if<kv::block_step>(&step))
          enter(inner->block);
}

void txn_model::enter(std::size_t block) {
  const auto& x = what_.blocks[block];
  const bool succeeded = std::all_of(x.conditions.begin(), x.conditions.end(),
                                     [this](const kv::comparison& each) { return holds(each); });
  branches_[block] = {succeeded ? &x.then : &x.otherwise, succeeded};
}

bool txn_model::holds(const kv::comparison& x) const {
  bool any = false;
  bool all = true;
  for (const auto& [key, has] : before_)
    if (kv::in_range(x.keys, key)) {
      any = true;
      all = all && is_true_of(x, &has);
    }
  return any ? all : is_true_of(x, nullptr);
}

// -- whether it can be done ---------------------------------------------------------------------------------------

errc txn_model::refusal_of(const kv::txn_step& x) const {
  if (const auto* asked = std::get_if<kv::range_query>(&x); asked != nullptr && asked->at_revision)
    return asked->at_revision < on_.readable_from() ? errc::compacted
           : asked->at_revision > on_.current()     ? errc::future_revision
                                                    : errc::none;
  const auto* put = std::get_if<kv::put_step>(&x);
  if (put == nullptr)
    return errc::none;
  if ((put->keep_value || put->keep_lease) && before_.count(put->key) == 0)
    return errc::key_absent;
  const bool hangs = put->lease && !put->keep_lease;
  return hangs && on_.leases().count(put->lease) == 0 ? errc::lease_unknown : errc::none;
}

std::pair<errc, revision> txn_model::refusal() const {
  for (const auto& each : branches_)
    if (each.steps != nullptr)
      for (const auto& step : *each.steps)
        if (const auto why = refusal_of(step); why != errc::none)
          return {why, why != errc::compacted ? on_.current()
                       : std::get<kv::range_query>(step).at_revision < on_.kept_from()
                         ? on_.kept_from()
                         : on_.readable_from()};
  return {errc::none, {}};
}

// -- doing it -----------------------------------------------------------------------------------------------------

kv::txn_result txn_model::run() {
  kv::txn_result out;
  struct place {
    std::size_t block;
    std::size_t answer;
    std::size_t next;
  };
  std::vector<place> open{{0, 0, 0}};
  out.blocks.push_back({branches_[0].succeeded, {}});
  while (!open.empty()) {
    auto& [block, answer, next] = open.back();
    const auto& steps = *branches_[block].steps;
    if (next == steps.size()) {
      open.pop_back();
      continue;
    }
    const auto& step = steps[next++];
    if (const auto* inner = std::get_if<kv::block_step>(&step)) {
      const auto place_of_answer = out.blocks.size();
      out.blocks[answer].steps.emplace_back(
        kv::block_step{static_cast<std::uint32_t>(place_of_answer)});
      out.blocks.push_back({branches_[inner->block].succeeded, {}});
      open.push_back({inner->block, place_of_answer, 0});
    } else {
      out.blocks[answer].steps.push_back(take(step));
    }
  }
  return out;
}

kv::txn_step_result txn_model::take(const kv::txn_step& x) {
  if (const auto* asked = std::get_if<kv::range_query>(&x))
    return range_of(asked->at_revision ? on_.at(asked->at_revision) : now_, *asked);
  if (const auto* erased = std::get_if<kv::erase_step>(&x))
    return erase(*erased);
  const auto& put = std::get<kv::put_step>(x);
  auto before = put_into(now_, put, revision{on_.current().value + 1}, true);
  events_.push_back({put.key, {}, false, now_.at(put.key)});
  kv::put_done out;
  if (put.previous)
    out.previous = std::move(before);
  return out;
}

kv::txn_step_result txn_model::erase(const kv::erase_step& x) {
  kv::erase_done out;
  for (auto it = now_.begin(); it != now_.end();) {
    if (!kv::in_range(x.keys, it->first)) {
      ++it;
      continue;
    }
    ++out.count;
    if (x.previous)
      out.previous.push_back(it->second);
    events_.push_back({it->first, {}, true});
    it = now_.erase(it);
  }
  return out;
}

} // namespace quorate::sim
