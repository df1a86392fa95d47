// What comes and goes leaves nothing in a node that stays.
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

/// Each of them leaves an actor, a mailbox or a thousand bytes if it leaves anything. What caches,
/// threads and the log take is less, and most of it is there after the first ones.
constexpr std::size_t bytes_each_max = 700;
/// The log keeps what was written for a while, and there are a few entries for each.
constexpr std::size_t bytes_written_max = 1'500;

/// Makes and drops `count` of them repeatedly. What is let go a little later has its time, on a
/// busy machine too; what stays, stays.
template <class Use>
void expect_to_leave_nothing(const char* what, std::size_t count, const Use& use,
                             std::size_t bytes_max = bytes_each_max) {
  const auto use_all = [&] {
    for (std::size_t i = 0; i < count; ++i)
      use();
  };
  use_all();
  std::this_thread::sleep_for(500ms); // Less in use at the beginning makes the test stricter only.
  // A busy machine can raise the high-water mark of threads and caches once more. A leak grows in
  // every round.
  std::size_t before = 0;
  for (int round = 0; round < 2; ++round) {
    before = bytes_in_use();
    use_all();
    const auto most = before + count * bytes_max;
    if (soon([&] { return bytes_in_use() <= most; }))
      return;
  }
  std::fprintf(stderr, "%s: each leaves %zu bytes\n", what, (bytes_in_use() - before) / count);
  std::_Exit(1);
}

void leave_nothing_of_connections() {
  auto n = founded();
  take(n.client().put("a", "b"));
  remote_options to;
  to.addresses = {n.address()};
  to.worker_threads = 1;
  expect_to_leave_nothing("a connection", 300, [&] {
    auto cluster = take(remote_cluster::connect(to));
    take(cluster.client().get("a"));
  });
}

void leave_nothing_of_users() {
  auto n = founded();
  auto c = n.client();
  take(c.put("a", "b"));
  expect_to_leave_nothing("a subscription", 2'000,
                          [&] { auto dropped = n.subscribe([](const membership_event&) {}); });
  expect_to_leave_nothing("a task of the leader", 1'000, [&] {
    auto dropped = take(n.run_on_leader({[](fencing_token) {}, [] {}}));
  });
  expect_to_leave_nothing("a client", 2'000, [&] { take(n.client().get("a")); });
  expect_to_leave_nothing("a watch", 2'000, [&] { auto dropped = take(c.watch(only("a"))); });
  expect_to_leave_nothing("a callback of a watch", 2'000, [&] {
    auto dropped = c.watch(only("a"), {}, [](const result<watch_update>&) {});
  });
  expect_to_leave_nothing("a look at the node", 2'000, [&] {
    take(n.status());
    take(n.troubles());
    EXPECT(n.wait_until_joined(1h));
  });
}

void leave_nothing_of_leases() {
  auto n = founded();
  auto c = n.client();
  expect_to_leave_nothing(
    "a lease", 1'000, [&] { auto dropped = take(c.lease(10s)); }, bytes_written_max);
  expect_to_leave_nothing(
    "a lock", 1'000, [&] { auto dropped = take(c.lock("l")); }, bytes_written_max);
}

} // namespace

programs memory_programs() {
  return {
    {"nodes_keep_nothing_of_connections", leave_nothing_of_connections},
    {"nodes_keep_nothing_of_users", leave_nothing_of_users},
    {"nodes_keep_nothing_of_leases", leave_nothing_of_leases},
  };
}

} // namespace quorate::embed
