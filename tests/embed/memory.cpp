// Tests that short-lived objects leak no memory in a long-running node.
#include "tests/embed/program.hpp"

#include <malloc.h>

#include <cstdint>
#include <iterator>
#include <vector>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

std::size_t bytes_in_use() {
  return ::mallinfo2().uordblks;
}

/// The tolerated heap growth per created object. A leaked actor or mailbox takes about 1,000 bytes.
/// Caches, threads and the log grow by less, and mostly during warm-up.
constexpr std::size_t heap_growth_per_object_max = 700;
/// The tolerated heap growth per object that writes to the store, such as a lease or lock. It is
/// higher because the Raft log retains those writes.
constexpr std::size_t heap_growth_per_writer_max = 1'500;

/// Calls `use` in rounds of `count`, and fails if the heap keeps growing. Waits for memory that is
/// freed asynchronously.
template <class Use>
void expect_no_leak(const char* label, std::size_t count, const Use& use,
                    std::size_t bytes_max = heap_growth_per_object_max) {
  const auto use_all = [&] {
    for (std::size_t i = 0; i < count; ++i)
      use();
  };
  use_all();
  // Let the warm-up's memory be freed. That lowers the baseline, which only makes the test
  // stricter.
  std::this_thread::sleep_for(500ms);
  // Allow a second round, because on a busy machine threads and caches may grow once more after the
  // warm-up. A real leak grows in every round.
  std::size_t before = 0;
  for (int round = 0; round < 2; ++round) {
    before = bytes_in_use();
    use_all();
    const auto most = before + count * bytes_max;
    if (wait_until([&] { return bytes_in_use() <= most; }, 30s))
      return;
  }
  std::fprintf(stderr, "%s: each leaves %zu bytes\n", label, (bytes_in_use() - before) / count);
  std::_Exit(1);
}

void connections_do_not_leak() {
  auto n = start_single_node();
  unwrap(n.client().put("a", "b"));
  remote_options to;
  to.addresses = {n.address()};
  to.worker_threads = 1;
  expect_no_leak("a connection", 300, [&] {
    auto cluster = unwrap(remote_cluster::connect(to));
    unwrap(cluster.client().get("a"));
  });
}

void client_objects_do_not_leak() {
  auto n = start_single_node();
  auto c = n.client();
  unwrap(c.put("a", "b"));
  expect_no_leak("a subscription", 2'000,
                 [&] { auto dropped = n.subscribe([](const membership_event&) {}); });
  expect_no_leak("a task of the leader", 1'000, [&] {
    auto dropped = unwrap(n.run_on_leader({[](fencing_token) {}, [] {}}));
  });
  expect_no_leak("a client", 2'000, [&] { unwrap(n.client().get("a")); });
  expect_no_leak("a watch", 2'000, [&] { auto dropped = unwrap(c.watch(only("a"))); });
  expect_no_leak("a callback of a watch", 2'000, [&] {
    auto dropped = c.watch(only("a"), {}, [](const result<watch_update>&) {});
  });
  expect_no_leak("a look at the node", 2'000, [&] {
    unwrap(n.status());
    unwrap(n.diagnostics());
    EXPECT(n.wait_until_joined(1h));
  });
}

void leases_do_not_leak() {
  auto n = start_single_node();
  auto c = n.client();
  expect_no_leak(
    "a lease", 1'000, [&] { auto dropped = unwrap(c.lease(10s)); }, heap_growth_per_writer_max);
  expect_no_leak(
    "a lock", 1'000, [&] { auto dropped = unwrap(c.lock("l")); }, heap_growth_per_writer_max);
}

} // namespace

test_registry memory_leak_tests() {
  return {
    {"connections_do_not_leak", connections_do_not_leak},
    {"client_objects_do_not_leak", client_objects_do_not_leak},
    {"leases_do_not_leak", leases_do_not_leak},
  };
}

} // namespace quorate::embed
