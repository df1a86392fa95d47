// Benchmarks of the store with history: puts, transactions, ranges, compaction and snapshots.
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "bench/micro/micro.hpp"
#include "bench/micro/stores.hpp"

#include <string>
#include <utility>

namespace quorate::micro {

namespace {

/// Measures puts on a store that retains the default amount of history.
void kv_apply_with_history(benchmark::State& state) {
  populated_store store{true};
  store.fill_history();
  for (auto _ : state)
    benchmark::DoNotOptimize(store.put_and_compact());
  state.SetItemsProcessed(state.iterations());
}

// -- transactions ---------------------------------------------------------------------------------

kv::txn make_txn_with_puts(std::uint64_t first, std::int64_t count) {
  kv::txn out;
  auto& block = out.blocks.emplace_back();
  for (std::int64_t i = 0; i < count; ++i)
    block.then.emplace_back(
      kv::put_step{key_of(scattered_key_number(++first)), payload_of(), {}, false, false, false});
  return out;
}

/// Measures a transaction with one existence check and `state.range(0)` puts.
void kv_txn(benchmark::State& state) {
  populated_store store{true};
  std::uint64_t iteration = 0;
  for (auto _ : state) {
    iteration += 100;
    auto request = make_txn_with_puts(iteration, state.range(0));
    request.blocks[0].conditions.push_back({kv::single_key(key_of(iteration)),
                                            kv::compare_target::version,
                                            kv::relation::greater,
                                            0,
                                            {}});
    benchmark::DoNotOptimize(store.execute_txn(std::move(request)));
  }
  state.SetItemsProcessed(state.iterations());
}

// -- ranges ---------------------------------------------------------------------------------------

/// The baseline for range reads: visits every key and value.
void kv_walk(benchmark::State& state) {
  const populated_store store{true};
  for (auto _ : state) {
    std::uint64_t sum = 0;
    store.content().for_each([&sum](const std::string& key, std::string_view value, revision) {
      sum += static_cast<unsigned char>(key.front());
      sum += static_cast<unsigned char>(value.front());
    });
    benchmark::DoNotOptimize(sum);
  }
  state.SetItemsProcessed(state.iterations() * static_cast<std::int64_t>(store_key_count));
}

/// Reads all keys page by page.
void kv_range_all(benchmark::State& state) {
  const populated_store store{true};
  for (auto _ : state) {
    kv::range_query request;
    bool more = true;
    while (more) {
      const auto page = store.content().range(request);
      QUORATE_CHECK(page && !page->records.empty());
      request.keys.from = kv::single_key(page->records.back().key).to;
      more = page->has_more;
    }
  }
  state.SetItemsProcessed(state.iterations() * static_cast<std::int64_t>(store_key_count));
}

kv::range_query make_100_key_query(std::uint64_t iteration) {
  kv::range_query out;
  out.keys.from = key_of(scattered_key_number(iteration));
  out.limit = 100;
  return out;
}

void kv_range_100(benchmark::State& state) {
  const populated_store store{true};
  std::uint64_t iteration = 0;
  for (auto _ : state)
    benchmark::DoNotOptimize(store.content().range(make_100_key_query(++iteration)));
  state.SetItemsProcessed(state.iterations() * 100);
}

/// Reads 100 keys at a past revision, after all keys have been overwritten.
void kv_range_100_before(benchmark::State& state) {
  populated_store store{true};
  const auto past = store.content().current_revision();
  for (std::uint64_t i = 0; i < store_key_count; ++i)
    store.put_next_key();
  std::uint64_t iteration = 0;
  for (auto _ : state) {
    auto request = make_100_key_query(++iteration);
    request.at_revision = past;
    benchmark::DoNotOptimize(store.content().range(request));
  }
  state.SetItemsProcessed(state.iterations() * 100);
}

// -- compaction -----------------------------------------------------------------------------------

/// Measures compacting and freeing 1,000 events.
void kv_compact_1000(benchmark::State& state) {
  constexpr std::uint64_t events = 1'000;
  constexpr std::uint64_t batches = 100; // Events are generated in bulk, because that is slow.
  populated_store store{true};
  auto& content = store.content();
  revision compact_to;
  const auto make_events = [&] {
    compact_to = content.current_revision();
    content.execute(kv::housekeeping{compact_to, {}});
    while (content.free_compacted_events(events)) {
      // Free the older events.
    }
    for (std::uint64_t i = 0; i < batches * events; ++i)
      store.put_next_key();
  };
  // Runs before the timed loop, because `PauseTiming` does not pause instruction counting.
  make_events();
  for (auto _ : state) {
    if (compact_to == content.current_revision()) {
      state.PauseTiming();
      make_events();
      state.ResumeTiming();
    }
    compact_to.value += events;
    content.execute(kv::housekeeping{compact_to, {}});
    benchmark::DoNotOptimize(content.free_compacted_events(events));
  }
  state.SetItemsProcessed(state.iterations() * static_cast<std::int64_t>(events));
}

// -- snapshots ------------------------------------------------------------------------------------

/// Returns a store in which each key has been written several times.
kv::store make_store_with_history(std::int64_t events) {
  kv::store out;
  out.enable_history();
  for (std::int64_t i = 0; i < events; ++i)
    out.apply(kv::put{key_of(static_cast<std::uint64_t>(i % (events / 4))), payload_of(), {}});
  return out;
}

void kv_save_history(benchmark::State& state) {
  const auto store = make_store_with_history(state.range(0));
  std::size_t bytes = 0;
  for (auto _ : state)
    bytes = base::encode(store).size();
  state.SetBytesProcessed(state.iterations() * static_cast<std::int64_t>(bytes));
}

void kv_load_history(benchmark::State& state) {
  const auto image = base::encode(make_store_with_history(state.range(0)));
  for (auto _ : state) {
    auto loaded = kv::store::load(image);
    QUORATE_CHECK(loaded, "bytes", image.size());
    benchmark::DoNotOptimize(loaded);
  }
  state.SetBytesProcessed(state.iterations() * static_cast<std::int64_t>(image.size()));
}

} // namespace

void add_kv_history_benchmarks(registry& benchmarks) {
  benchmarks.add("kv_apply_with_history", kv_apply_with_history, 1'000);
  benchmarks.add("kv_txn", kv_txn, 1'000, {2, 10});
  benchmarks.add("kv_walk", kv_walk, 1);
  benchmarks.add("kv_range_all", kv_range_all, 1);
  benchmarks.add("kv_range_100", kv_range_100, 100);
  benchmarks.add("kv_range_100_before", kv_range_100_before, 100);
  benchmarks.add("kv_compact_1000", kv_compact_1000, 50);
  benchmarks.add("kv_save_history", kv_save_history, 5, {10'000});
  benchmarks.add("kv_load_history", kv_load_history, 5, {10'000});
}

} // namespace quorate::micro
