#include "tests/sim/clients/scripts.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/procedures/turn.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/clients/store_draws.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace {

struct script {
  std::uint64_t number = 0; ///< Tells it from all others.
  std::vector<kv::comparison> comparisons;
  std::vector<kv::txn_step> steps; ///< A range without a limit is a `get` of its first key.
  std::uint64_t more_keys = 0;     ///< It puts so many at its end,
  bool refuses = false;            ///< and returns an error after all.
  std::uint64_t takes_us = 0;
};

template <class Inspector>
inspected<Inspector, script> inspect(Inspector& f, script& x) {
  return f.object(x).fields(f.field("number", x.number), f.field("comparisons", x.comparisons),
                            f.field("steps", x.steps), f.field("more_keys", x.more_keys),
                            f.field("refuses", x.refuses), f.field("takes_us", x.takes_us));
}

/// Long values differ at their ends.
std::string end_of(const shared_bytes& value) {
  constexpr std::size_t shown_max = 16;
  return std::string{value.view().substr(value.size() - std::min(value.size(), shown_max))};
}

template <class Store>
result<std::string> play_script(const script& what, Store& on) {
  std::string seen;
  for (const auto& step : what.steps) {
    if (const auto* put = std::get_if<kv::put_step>(&step)) {
      base::hasher sum;
      sum.add(seen);
      on.put(put->key,
             "p" + std::to_string(what.number) + ':' + std::to_string(sum.value() % 1'000),
             put->lease);
    } else if (const auto* erase = std::get_if<kv::erase_step>(&step)) {
      on.erase(erase->keys.from);
    } else if (const auto& read = std::get<kv::range_query>(step); read.limit == 0) {
      seen += end_of(on.get(read.keys.from).value_or("-")) + ' ';
    } else {
      for (const auto& [key, value] : on.range(read.keys, read.limit))
        seen += key + '=' + end_of(value) + ' ';
    }
  }
  for (const auto& each : what.comparisons)
    seen += on.holds(each) ? '1' : '0';
  for (std::uint64_t i = 0; i < what.more_keys; ++i)
    on.put("more" + std::to_string(i), "x", {});
  return what.refuses ? result<std::string>{make_error(errc::procedure_failed, seen)} : seen;
}

/// A run on a copy of all there is.
class plain_turn {
public:
  explicit plain_turn(const store_model& on) : on_(on), now_(on.now()) {
    // nop
  }

  std::optional<shared_bytes> get(const std::string& key) const {
    const auto found = now_.find(key);
    return found != now_.end() ? std::optional{found->second.value} : std::nullopt;
  }
  std::vector<std::pair<std::string, shared_bytes>> range(const kv::key_range& keys,
                                                          std::size_t limit) const {
    std::vector<std::pair<std::string, shared_bytes>> out;
    for (const auto& [key, has] : now_)
      if (kv::in_range(keys, key) && out.size() < limit)
        out.emplace_back(key, has.value);
    return out;
  }
  bool holds(const kv::comparison& what) const {
    return on_.read({{{{what}, {}, {}}}}, {}).blocks.front().succeeded;
  }
  void put(const std::string& key, const shared_bytes& value, lease_id lease) {
    if (lease && on_.leases().count(lease) == 0 && failure == errc::none)
      failure = errc::lease_unknown;
    now_[key].value = value;
    steps[key] = kv::put_step{key, value, lease, false, false, false};
    if (steps.size() > limits::txn_steps_max && failure == errc::none)
      failure = errc::too_many_keys;
  }
  void erase(const std::string& key) {
    now_.erase(key);
    steps[key] = kv::erase_step{kv::single_key(key), false};
  }

  std::map<std::string, kv::txn_step> steps; ///< The last one of each key.
  errc failure = errc::none;

private:
  const store_model& on_;
  store_model::table now_;
};

kv::txn_step draw_script_step(base::random& from, workload& in) {
  const auto kind = from.below(100);
  if (kind < 10)
    return kv::erase_step{kv::single_key(draw_key(from, in)), false};
  if (kind < 50) {
    kv::put_step put;
    put.key = draw_key(from, in);
    if (!in.leases.empty() && from.chance(30))
      put.lease = in.leases[from.below(in.leases.size())];
    return put;
  }
  kv::range_query read;
  read.limit = kind < 85 ? 0 : from.between(1, 4);
  read.keys = read.limit == 0 ? kv::single_key(draw_key(from, in)) : draw_keys(from, in);
  return read;
}

} // namespace

std::shared_ptr<const procedures::table> script_procedures() {
  const auto run = [](procedures::execution_context& in) {
    const auto what = base::decode<script>(in.input()).value();
    return procedures::timed_result{play_script(what, in), what.takes_us};
  };
  return std::make_shared<procedures::table>(procedures::table{{"script", run}});
}

kv::invocation draw_script(base::random& from, workload& in, const store_model& store) {
  script out;
  out.number = in.next_value++;
  for (auto left = from.between(1, 4); left > 0; --left)
    out.steps.push_back(draw_script_step(from, in));
  if (from.chance(25))
    out.comparisons.push_back(draw_comparison(from, in, store));
  if (from.chance(15)) // Whether that was written after some of the entries that are under way.
    out.comparisons.push_back({kv::single_key(draw_key(from, in)),
                               kv::compare_target::modified,
                               kv::relation::greater,
                               store.current().value + from.below(4),
                               {}});
  out.more_keys = from.chance(1) ? limits::txn_steps_max + 1 : 0;
  out.refuses = from.chance(5);
  out.takes_us = from.chance(5) ? 5'000 : 1; // Then the next ones wait for another turn.
  return {"script", base::encode(out)};
}

kv::procedure_reply run_script(const std::string& input, store_model& on) {
  plain_turn turn{on};
  const auto said = play_script(base::decode<script>(input).value(), turn);
  if (turn.failure != errc::none)
    return {errc::none, on.current(), {turn.failure, {}}};
  if (!said)
    return {errc::none, on.current(), {said.error().code, said.error().message}};
  kv::txn writes{{{}}};
  for (const auto& each : turn.steps)
    writes.blocks.front().then.push_back(each.second);
  return {errc::none, on.execute(writes).at_revision, {errc::none, *said}};
}

} // namespace quorate::sim
