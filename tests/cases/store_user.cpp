// store_user CA CERTIFICATE KEY ADDRESS...: exercises the store's features until standard input
// closes. Exits with 0 if all guarantees held, or else with 1 and a message. Prints the number of
// writes for each input line.
#include <quorate/quorate.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace quorate;

std::mutex output_mutex;
std::atomic<bool> is_stopping{false};
std::atomic<std::uint64_t> items_written{0};

[[noreturn]] void exit_with_failure(const std::string& message) {
  const std::lock_guard guard{output_mutex};
  std::cerr << "wrong: " << message << std::endl;
  std::_Exit(1);
}

template <class T>
T value_or_exit(result<T> x, const char* operation) {
  if (!x)
    exit_with_failure(std::string{operation} + ": " + to_string(x.error()));
  return std::move(x).value();
}

std::string item_key(std::uint64_t number) {
  auto digits = std::to_string(number);
  return "item/" + std::string(12 - digits.size(), '0') + digits;
}

/// Writes each item together with the item count, in a transaction that checks the previous count.
void write_items(client store) {
  for (std::uint64_t i = 1; !is_stopping; ++i) {
    txn next;
    next.when = {i == 1 ? is_absent("count") : has_value("count", std::to_string(i - 1))};
    next.then = {put_request{item_key(i), std::string(2'000, 'v')},
                 put_request{"count", std::to_string(i)}};
    const auto done = value_or_exit(store.run(next), "a transaction");
    if (!done.succeeded)
      exit_with_failure("transaction " + std::to_string(i)
                        + " finds another count: it ran twice, or never");
    if (i > 500)
      value_or_exit(store.erase(erase_request{only(item_key(i - 500))}), "an erasure");
    items_written = i;
  }
}

/// Checks that a watch delivers every item exactly once.
void watch_items(client store) {
  watch_options options;
  options.erasures = false;
  options.from = revision{1};
  auto items = value_or_exit(store.watch(prefix("item/"), options), "a watch");
  std::uint64_t last = 0;
  while (!is_stopping || last < items_written) {
    const auto update = value_or_exit(items.next(std::chrono::seconds{1}), "the next update");
    if (!update)
      continue;
    for (const auto& event : update->events)
      if (event.now.key != item_key(++last))
        exit_with_failure("the watch tells of " + event.now.key + " where " + item_key(last)
                          + " is due");
  }
}

/// Checks that range reads see transactions atomically, and that past revisions never change.
void read_ranges(client store) {
  while (!is_stopping) {
    const auto current = value_or_exit(store.range(prefix("")), "a range");
    std::uint64_t highest = 0;
    std::uint64_t count = 0;
    for (const auto& x : current.entries)
      if (x.key == "count")
        count = std::stoull(x.value);
      else if (x.key.rfind("item/", 0) == 0)
        highest = std::stoull(x.key.substr(5));
    if (highest != count)
      exit_with_failure("a range has item " + std::to_string(highest) + " and the count "
                        + std::to_string(count));
    range_options then;
    then.at = current.at;
    const auto again = store.range(prefix(""), then);
    if (again ? again->entries.size() != current.entries.size()
              : again.error().code != errc::compacted)
      exit_with_failure("revision " + std::to_string(current.at.value) + " has changed afterwards");
    std::this_thread::sleep_for(std::chrono::milliseconds{20});
  }
}

/// Checks that a `watched_map` keeps updating without errors.
void check_watched_map(client store) {
  auto copy = value_or_exit(watched_map::start(store, only("count")), "a watched map");
  while (!is_stopping) {
    const auto put = value_or_exit(store.put("mark", "x"), "a put");
    if (const auto there = copy.wait_for(put, std::chrono::minutes{1});
        !there && there.error().code != errc::deadline_exceeded)
      exit_with_failure("a watched map: " + to_string(there.error()));
    std::this_thread::sleep_for(std::chrono::milliseconds{50});
  }
}

void compact_periodically(client store) {
  while (!is_stopping) {
    const auto now = value_or_exit(store.status(), "the status");
    if (now.current.value > now.readable.value + 500)
      if (const auto done = store.compact(revision{now.current.value - 100});
          !done && done.error().code != errc::compacted)
        exit_with_failure("a compaction: " + to_string(done.error()));
    std::this_thread::sleep_for(std::chrono::milliseconds{500});
  }
}

} // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> args{argv + 1, argv + argc};
  if (args.size() < 4)
    exit_with_failure("store_user CA CERTIFICATE KEY ADDRESS...");
  remote_options to;
  to.tls = {args[0], args[1], args[2]};
  to.addresses.assign(args.begin() + 3, args.end());
  to.deadline = std::chrono::minutes{1};
  auto cluster = value_or_exit(remote_cluster::connect(to), "the connection");
  std::vector<std::thread> threads;
  for (auto* use : {write_items, watch_items, read_ranges, check_watched_map, compact_periodically})
    threads.emplace_back(use, cluster.client());
  for (std::string line; std::getline(std::cin, line) && line != "end";)
    std::cout << items_written << std::endl;
  is_stopping = true;
  for (auto& each : threads)
    each.join();
  std::cout << "right: " << items_written << " transactions" << std::endl;
}
