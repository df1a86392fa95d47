// What watches cost those who write.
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

constexpr std::uint64_t watchers = 100;

void begin(kv::watches& in, std::uint64_t number, const std::string& key, const kv::store& at) {
  kv::watch_begin what;
  what.id = kv::watch_id{number};
  what.keys = kv::single_key(key);
  what.from = revision{at.current().value + 1};
  in.start(kv::watcher_id{number % watchers + 1}, std::move(what), at);
}

/// As `kv_apply_with_history`, with so many watches of other keys.
void kv_apply_watched(benchmark::State& state) {
  busy_store store{true};
  kv::watches all;
  for (std::int64_t i = 1; i <= state.range(0); ++i)
    begin(all, static_cast<std::uint64_t>(i), "other-" + std::to_string(i), store.content());
  all.take_updates();
  for (auto _ : state) {
    benchmark::DoNotOptimize(store.put_and_compact());
    all.scan(store.content());
    store.content().pin_events(all.size() > 0);
  }
  state.SetItemsProcessed(state.iterations());
}

/// A write of a key that so many watch, until all of them have taken it.
void kv_fan_out(benchmark::State& state) {
  kv::store store;
  store.begin_history();
  kv::watches all;
  for (std::int64_t i = 1; i <= state.range(0); ++i)
    begin(all, static_cast<std::uint64_t>(i), "key", store);
  all.take_updates();
  for (auto _ : state) {
    store.apply(kv::put{"key", payload_of(), {}});
    store.execute(kv::housekeeping{store.current(), {}});
    all.scan(store);
    store.pin_events(true);
    for (const auto& each : all.take_updates())
      if (const auto* batch = std::get_if<kv::watch_batch>(&each.update))
        all.acknowledge(each.recipient, batch->id);
  }
  state.SetItemsProcessed(state.iterations() * state.range(0));
}

} // namespace

void add_kv_watches(registry& to) {
  to.add("kv_apply_watched", kv_apply_watched, 1'000, {0, 10'000});
  to.add("kv_fan_out", kv_fan_out, 100, {1, 100, 10'000});
}

} // namespace quorate::micro
