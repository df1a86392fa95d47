// Benchmarks of the overhead that watches add to writes.
#include "messages/watch.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/watches.hpp"
#include "bench/micro/micro.hpp"
#include "bench/micro/stores.hpp"

#include <cstdint>
#include <string>
#include <variant>

namespace quorate::micro {

namespace {

constexpr std::uint64_t watcher_count = 100;

void start_watch(kv::watches& watches, std::uint64_t number, const std::string& key,
                 const kv::store& store) {
  kv::watch_begin request;
  request.id = kv::watch_id{number};
  request.keys = kv::single_key(key);
  request.start_revision = revision{store.current_revision().value + 1};
  watches.start(kv::watcher_id{number % watcher_count + 1}, std::move(request), store);
}

/// Measures puts while `state.range(0)` watches are open on unrelated keys.
void kv_apply_watched(benchmark::State& state) {
  populated_store store{true};
  kv::watches watches;
  for (std::int64_t i = 1; i <= state.range(0); ++i)
    start_watch(watches, static_cast<std::uint64_t>(i), "other-" + std::to_string(i),
                store.content());
  watches.take_updates();
  for (auto _ : state) {
    benchmark::DoNotOptimize(store.put_and_compact());
    watches.scan(store.content());
    store.content().pin_future_events(watches.size() > 0);
  }
  state.SetItemsProcessed(state.iterations());
}

/// Measures a write to a key with `state.range(0)` watches, including their acknowledgements.
void kv_fan_out(benchmark::State& state) {
  kv::store store;
  store.enable_history();
  kv::watches watches;
  for (std::int64_t i = 1; i <= state.range(0); ++i)
    start_watch(watches, static_cast<std::uint64_t>(i), "key", store);
  watches.take_updates();
  for (auto _ : state) {
    store.apply(kv::put{"key", payload_of(), {}});
    store.execute(kv::housekeeping{store.current_revision(), {}});
    watches.scan(store);
    store.pin_future_events(true);
    for (const auto& each : watches.take_updates())
      if (const auto* batch = std::get_if<kv::watch_batch>(&each.update))
        watches.acknowledge_batch(each.recipient, batch->id);
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}

} // namespace

void add_kv_watch_benchmarks(registry& to) {
  to.add("kv_apply_watched", kv_apply_watched, 1'000, {0, 10'000});
  to.add("kv_fan_out", kv_fan_out, 100, {1, 100, 10'000});
}

} // namespace quorate::micro
