#include "tests/sim/clients/scripts.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/procedures/execution_context.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/clients/random_requests.hpp"

#include <algorithm>
#include <map>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace {

struct script {
  std::uint64_t unique_id = 0; ///< Makes the script unique.
  std::vector<kv::comparison> comparisons;
  /// The steps to run. A range step without a limit stands for a `get` of the range's start key.
  std::vector<kv::txn_step> steps;
  std::uint64_t extra_put_count = 0; ///< Number of extra keys to put at the end.
  bool returns_error = false;        ///< Return an error after all steps.
  std::uint64_t duration_us = 0;
};

template <class Inspector>
inspected<Inspector, script> inspect(Inspector& f, script& x) {
  return f.object(x).fields(f.field("number", x.unique_id), f.field("comparisons", x.comparisons),
                            f.field("steps", x.steps), f.field("more_keys", x.extra_put_count),
                            f.field("refuses", x.returns_error),
                            f.field("takes_us", x.duration_us));
}

/// Returns the value's suffix, which is where long values differ.
std::string value_suffix(const shared_bytes& value) {
  constexpr std::size_t shown_max = 16;
  return std::string{value.view().substr(value.size() - std::min(value.size(), shown_max))};
}

template <class Store>
result<std::string> interpret_script(const script& program, Store& on) {
  std::string seen;
  for (const auto& step : program.steps) {
    if (const auto* put = std::get_if<kv::put_step>(&step)) {
      base::hasher sum;
      sum.add(seen);
      on.put(put->key,
             "p" + std::to_string(program.unique_id) + ':' + std::to_string(sum.value() % 1'000),
             put->lease);
    } else if (const auto* erase = std::get_if<kv::erase_step>(&step)) {
      on.erase(erase->keys.from);
    } else if (const auto& read = std::get<kv::range_query>(step); read.limit == 0) {
      seen += value_suffix(on.get(read.keys.from).value_or("-")) + ' ';
    } else {
      for (const auto& [key, value] : on.range(read.keys, read.limit))
        seen += key + '=' + value_suffix(value) + ' ';
    }
  }
  for (const auto& each : program.comparisons)
    seen += on.evaluate_comparison(each) ? '1' : '0';
  for (std::uint64_t i = 0; i < program.extra_put_count; ++i)
    on.put("more" + std::to_string(i), "x", {});
  return program.returns_error ? result<std::string>{make_error(errc::procedure_failed, seen)}
                               : seen;
}

/// A procedure execution context over a copy of the whole model.
class model_procedure_context {
public:
  explicit model_procedure_context(const store_model& on)
    : model_(on),
      records_(on.current_records()) {
    // nop
  }

  std::optional<shared_bytes> get(const std::string& key) const {
    const auto found = records_.find(key);
    return found != records_.end() ? std::optional{found->second.value} : std::nullopt;
  }
  std::vector<std::pair<std::string, shared_bytes>> range(const kv::key_range& keys,
                                                          std::size_t limit) const {
    std::vector<std::pair<std::string, shared_bytes>> out;
    for (const auto& [key, has] : records_)
      if (kv::in_range(keys, key) && out.size() < limit)
        out.emplace_back(key, has.value);
    return out;
  }
  bool evaluate_comparison(const kv::comparison& condition) const {
    return model_.read({{{{condition}, {}, {}}}}, {}).blocks.front().succeeded;
  }
  void put(const std::string& key, const shared_bytes& value, lease_id lease) {
    if (lease && model_.leases().count(lease) == 0 && failure == errc::none)
      failure = errc::lease_unknown;
    records_[key].value = value;
    last_write_by_key[key] = kv::put_step{key, value, lease, false, false, false};
    if (last_write_by_key.size() > limits::txn_steps_max && failure == errc::none)
      failure = errc::too_many_keys;
  }
  void erase(const std::string& key) {
    records_.erase(key);
    last_write_by_key[key] = kv::erase_step{kv::single_key(key), false};
  }

  std::map<std::string, kv::txn_step> last_write_by_key; ///< The last write of each key.
  errc failure = errc::none;

private:
  const store_model& model_;
  store_model::table records_;
};

kv::txn_step random_script_step(base::random& rng, workload& load) {
  const auto kind = rng.below(100);
  if (kind < 10)
    return kv::erase_step{kv::single_key(random_key(rng, load)), false};
  if (kind < 50) {
    kv::put_step put;
    put.key = random_key(rng, load);
    if (!load.leases.empty() && rng.chance(30))
      put.lease = load.leases[rng.below(load.leases.size())];
    return put;
  }
  kv::range_query read;
  read.limit = kind < 85 ? 0 : rng.between(1, 4);
  read.keys = read.limit == 0 ? kv::single_key(random_key(rng, load)) : random_key_range(rng, load);
  return read;
}

} // namespace

std::shared_ptr<const procedures::table> make_script_procedure_table() {
  const auto run = [](procedures::execution_context& in) {
    const auto program = base::decode<script>(in.input()).value();
    return procedures::timed_result{interpret_script(program, in), program.duration_us};
  };
  return std::make_shared<procedures::table>(procedures::table{{"script", run}});
}

kv::procedure_invocation random_script(base::random& rng, workload& load,
                                       const store_model& store) {
  script out;
  out.unique_id = load.next_value++;
  for (auto left = rng.between(1, 4); left > 0; --left)
    out.steps.push_back(random_script_step(rng, load));
  if (rng.chance(25))
    out.comparisons.push_back(random_comparison(rng, load, store));
  // Compare with a slightly future revision, which an uncommitted entry may produce.
  if (rng.chance(15))
    out.comparisons.push_back({kv::single_key(random_key(rng, load)),
                               kv::compare_target::modified,
                               kv::relation::greater,
                               store.current_revision().value + rng.below(4),
                               {}});
  out.extra_put_count = rng.chance(1) ? limits::txn_steps_max + 1 : 0;
  out.returns_error = rng.chance(5);
  // A slow procedure makes the leader defer the following calls.
  out.duration_us = rng.chance(5) ? 5'000 : 1;
  return {"script", base::encode(out)};
}

kv::procedure_reply run_script_on_model(const std::string& input, store_model& on) {
  model_procedure_context context{on};
  const auto output = interpret_script(base::decode<script>(input).value(), context);
  if (context.failure != errc::none)
    return {errc::none, on.current_revision(), {context.failure, {}}};
  if (!output)
    return {errc::none, on.current_revision(), {output.error().code, output.error().message}};
  kv::txn writes{{{}}};
  for (const auto& each : context.last_write_by_key)
    writes.blocks.front().then.push_back(each.second);
  return {errc::none, on.execute(writes).at_revision, {errc::none, *output}};
}

} // namespace quorate::sim
