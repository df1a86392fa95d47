// What one seed is like. Each draws which faults there are at all and how strong, because a run
// with everything on hides what a run with one fault on would show (Groce et al., "Swarm testing",
// ISSTA 2012).
#pragma once

#include "quorate/membership.hpp"
#include "runtime/driver/options.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/cluster/network.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/fault.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace quorate::sim {

struct swarm {
  std::size_t nodes = 3;      ///< Started in the beginning.
  std::size_t late_nodes = 0; ///< Started later.
  bool some_register_parked = false;
  bool upgrades = false;        ///< All run an older build, and are upgraded one after the other;
  std::size_t moves = SIZE_MAX; ///< this one to another address.
  driver::options options;
  membership_policy policy;
  world_conditions world;
  network_conditions net;
  fault_plan faults;
  std::size_t clients = 4;
  micros client_pause = ms(100);    ///< Between two operations, on average.
  micros client_patience = ms(800); ///< Until it asks somebody else.
  std::size_t keys = 5;
  std::size_t users = 0;         ///< Of the production client; one in four seeds has them.
  std::size_t store_clients = 0; ///< Of ranges and transactions; one in three seeds has them,
  std::size_t holders = 0;       ///< of leases,
  std::size_t watchers = 0;      ///< and of what happens to keys;
  std::size_t watch_users = 0;   ///< likewise, by the production client;
  std::size_t stream_users = 0;  ///< and by a stream of etcd's protocol;
  std::size_t auth_users = 0;
  std::size_t limit_clients = 0;
  bool bulk_keys = false; ///< Store clients write enough keys to exceed budgets and limits.
  /// Some nodes are workers, or say that they are in memory; their disks survive all the same.
  bool mixed_kinds = false;
  std::size_t zones = 0;     ///< The number of zones that nodes are drawn from; 0: they have none.
  bool large_values = false; ///< some of which have 400 KiB.
  std::size_t workers = 0;   ///< Processes that share shards; one in twelve seeds has them.
  bool is_durable_workload = false; ///< The workers have durable entities with all their faults.
  bool is_sql_workload = false;     ///< Those entities are in SQL.
  bool is_calls_workload = false;   ///< The workers make many nested calls.
  bool has_shard_calls = true;      ///< The workers call each other.
  bool procedures = false;          ///< Users call them in one of eight seeds;
  std::size_t lacks_procedures = SIZE_MAX; ///< this node has none.
  std::size_t hasty_callers = 0;
  std::size_t operators = 1;
  micros operator_pause = seconds(1);
  micros duration = seconds(10);      ///< With faults.
  bool ends_with_the_workers = false; ///< The checks of the idle cluster are left out.
  bool ends_with_copies = false;      ///< Of a disk, which have to be noticed.
  bool ends_with_a_hung_disk = false; ///< Of the leader, whom others have to follow.
};

/// The seeds from here on run the durable workload. A seed's number therefore identifies its run
/// completely, in a replay and in known_seeds.txt.
inline constexpr std::uint64_t first_durable_seed = 1'000'000'000'000'000'000;

constexpr bool is_durable_seed(std::uint64_t seed) noexcept {
  return seed >= first_durable_seed;
}

constexpr std::uint64_t to_durable_seed(std::uint64_t seed) noexcept {
  return is_durable_seed(seed) ? seed : first_durable_seed + seed;
}

/// The seeds from here on run the durable workload with a set in SQL.
inline constexpr std::uint64_t first_sql_seed = 2 * first_durable_seed;

constexpr std::uint64_t to_sql_seed(std::uint64_t seed) noexcept {
  return first_sql_seed + seed % first_durable_seed;
}

/// Within each workload, the seeds below this one have no paged disks. They include the seeds of
/// known_seeds.txt, and model custom storage engines and nodes without a data directory.
inline constexpr std::uint64_t first_paged_seed = 1'000'000;

/// The seeds from here to `first_durable_seed` run the calls workload.
inline constexpr std::uint64_t first_calls_seed = first_durable_seed / 2;

constexpr bool is_calls_seed(std::uint64_t seed) noexcept {
  return seed >= first_calls_seed && !is_durable_seed(seed);
}

constexpr std::uint64_t to_calls_seed(std::uint64_t seed) noexcept {
  return first_calls_seed + seed % first_calls_seed;
}

swarm draw_swarm(std::uint64_t seed);

/// What the network does all the time, as far as a seed has it.
enum class network_feature : std::uint8_t { drops, duplicates, replays, tails, down_signs, count };

std::string_view to_string(network_feature x) noexcept;
bool has(const swarm& x, network_feature what) noexcept;
void turn_off(swarm& x, network_feature what) noexcept;

/// The policy of tests: everything happens within seconds.
membership_policy quick_policy(std::uint32_t target);

/// The options of tests, without a name.
driver::options quick_options();

} // namespace quorate::sim
