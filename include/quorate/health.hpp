// Checks what the members' health doesn't cover: shards, queues, dead letters, zones and
// certificates. `quorate status`, the dashboard and the metrics all show the result of
// `assess_health`.
//
//   quorate::health_facts facts;
//   facts.application = quorate::read_application_facts(client, std::chrono::seconds{5});
//   for (const auto& problem : quorate::assess_health(facts).problems)
//     std::cout << problem.message << '\n';
//
// Thread safety: plain values, and functions without shared state.
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// What `assess_health` looks for.
enum class health_check : std::uint8_t {
  unowned_shards,        ///< Shards that no process owns.
  unserved_jobs,         ///< Ready jobs in a queue that has no worker and isn't paused.
  failed_jobs,           ///< The dead letters of a queue.
  dead_letters,          ///< The dead letters of durable entities.
  critical_zones,        ///< Zones whose failure would lose the quorum.
  expiring_certificates, ///< Certificates that expire within `certificate_warning_s`.
  unreachable_owners,    ///< Hosts that a caller can't connect to, or that have been superseded.
  failing_requests,      ///< Processes whose requests to durable entities keep failing.
  refused_partitions,    ///< Hosts that refuse shards, because the database fails or doesn't match.
  overloaded_entities, ///< Hosts whose requests wait for over half of the time that they may wait.
  hung_handlers,       ///< Hosts with a durable handler that has exceeded the set's `patience`.
  overdue_deliveries,  ///< Hosts with a message or reminder that is a minute overdue.
  crash_loops,         ///< Processes that keep dying while they own shards.
  postponed_jobs,      ///< Jobs that have kept failing, or being postponed, for over a minute.
  paused_by_restore,   ///< Queues and sets of durable entities that wait for `backup::resume`.
  wrong_clocks, ///< Hosts whose wall clock differs from the cluster's time, which they use instead.
};

inline constexpr std::array all_health_checks{
  health_check::unowned_shards,     health_check::unserved_jobs,
  health_check::failed_jobs,        health_check::dead_letters,
  health_check::critical_zones,     health_check::expiring_certificates,
  health_check::unreachable_owners, health_check::failing_requests,
  health_check::refused_partitions, health_check::overloaded_entities,
  health_check::hung_handlers,      health_check::overdue_deliveries,
  health_check::crash_loops,        health_check::postponed_jobs,
  health_check::paused_by_restore,  health_check::wrong_clocks};

/// Returns the name of the enumerator.
QUORATE_EXPORT std::string_view to_string(health_check check) noexcept;

// -- facts ----------------------------------------------------------------------------------------

/// A caller's report that it can't connect to a host.
struct unreachable_host {
  std::string process{};
  std::string reporter{};
  bool is_relayed = false; ///< The reporter's calls go through another host.
};

/// A process whose requests to durable entities keep failing.
struct failing_caller {
  std::string process{};
  std::string error_name{}; ///< The `errc` of its latest failure.
};

/// A host of durable entities that refuses shards, because the set's database fails, or doesn't
/// match the store.
struct refusing_host {
  std::string process{};
  std::uint64_t partition_count = 0;
};

/// A shard set that has a problem.
struct shard_set_facts {
  std::string name{};
  std::uint32_t shard_count = 0;
  std::vector<std::uint32_t> unowned{}; ///< The shards that had no owner in any reading, ascending.
  std::vector<unreachable_host> unreachable_hosts{};
  /// The hosts whose name a newer process is waiting for, usually because they have crashed.
  std::vector<std::string> superseded_hosts{};
  std::vector<failing_caller> failing_callers{};
  std::vector<refusing_host> refusing_hosts{};
  /// The processes that have died three times, without ten quiet minutes in between or since.
  std::vector<std::string> crashing_hosts{};
};

/// A queue that has ready, failed or postponed jobs.
struct queue_facts {
  std::string name{};
  std::uint64_t ready = 0;
  std::uint64_t failed = 0;
  bool paused = false;
  /// True if any reading found a worker, a running job, or no ready job.
  bool is_served = false;
  std::uint64_t postponed = 0; ///< See `health_check::postponed_jobs`.
};

/// A host's example of a problem with its durable entities.
struct troubled_entity {
  health_check check = health_check::overloaded_entities;
  std::string process{};
  std::string key{};
  std::string message{}; ///< The name of the message type; empty if it is unknown.
};

/// A set of durable entities that has a problem, or is paused.
struct durable_set_facts {
  std::string name{};
  std::uint64_t dead_letters = 0;
  std::vector<troubled_entity> troubled_entities{};
  bool paused = false;
};

/// A listing that may have been cut short.
template <class Item>
struct partial_list {
  std::vector<Item> items{};
  error failure{}; ///< Why there may be further items; `errc::none` if the list is complete.
};

/// What the store knows about the application.
struct application_facts {
  partial_list<shard_set_facts> shard_sets{};
  partial_list<queue_facts> queues{};
  partial_list<durable_set_facts> durable_sets{};
  std::uint64_t paused_by_restore = 0; ///< See `health_check::paused_by_restore`.
};

/// How long a shard must lack an owner, or a queue a worker, before it counts. A hand-off, or a
/// worker's pause between two jobs, is shorter.
inline constexpr std::chrono::milliseconds health_confirmation_time{2'000};

/// Reads the facts from the leader. Blocks for at most `timeout`, and stops each of the three lists
/// after about 1,000 requests or 4 MiB. The user needs read access to all shard sets, queues and
/// durable entities. Errors are returned in the lists.
///
/// If a shard has no owner or a queue no worker, the function reads again during
/// `health_confirmation_time`, unless `previous`, an earlier result, has confirmed that already.
QUORATE_EXPORT application_facts read_application_facts(const client& store,
                                                        std::chrono::milliseconds timeout,
                                                        const application_facts& previous = {});

/// Returns the certificates that a node uses on all its ports.
QUORATE_EXPORT std::vector<certificate_in_use> certificates_of(const node_status& status);

/// The certificates of one node.
struct node_certificates {
  std::string node{}; ///< The node's name.
  partial_list<certificate_in_use> certificates{};
};

/// Converts a node's reply to a status request. The list is incomplete if the request failed, if
/// another node replied, or if the node's release doesn't report certificates.
QUORATE_EXPORT node_certificates certificates_of(const node_record& node,
                                                 const result<node_status>& reply);

/// The input of `assess_health`.
struct health_facts {
  application_facts application{};
  result<nodes_view> nodes{nodes_view{}}; ///< Needs only the voters' rows and labels.
  std::vector<node_id> voters_down{};
  std::vector<node_certificates> certificates{};
  std::int64_t now_s = 0; ///< Unix time.
};

// -- findings -------------------------------------------------------------------------------------

inline constexpr std::int64_t certificate_warning_s = std::int64_t{14} * 86'400;
inline constexpr std::size_t problems_per_check_max = 100;

/// One finding of a check. `name` and `message` contain users' names, which may be any bytes.
struct health_problem {
  health_check check = health_check::unowned_shards;
  std::string name{}; ///< The name of the shard set, queue, zone or node.
  /// The number of shards, jobs, dead letters or processes; 1 for a zone or a certificate.
  std::uint64_t count = 0;
  bool is_outage = false; ///< True if work has stopped; false if it is at risk, or needs attention.
  std::string message{};
  /// An affected entity, or empty. `message` omits the key, which only readers of the set may see.
  std::string key{};
};

/// Checks that couldn't be completed for one cause.
struct health_gap {
  std::vector<health_check> checks{};
  std::string message{};
};

/// The output of `assess_health`.
struct health_findings {
  /// Outages first. Of each check, the `problems_per_check_max` most serious.
  std::vector<health_problem> problems{};
  /// The number of problems of each check, including those that aren't listed.
  std::array<std::uint64_t, all_health_checks.size()> problem_counts{};
  std::uint64_t unlisted_problems = 0;
  std::vector<health_gap> unknown{};
  /// The sets of durable entities whose deliveries are paused. A pause is no problem.
  std::vector<std::string> paused_sets{};
  std::vector<std::string> paused_queues{}; ///< The paused queues that have ready jobs.

  /// Returns whether all checks were completed, and found nothing.
  bool is_healthy() const noexcept {
    return problems.empty() && unknown.empty();
  }
};

/// Decides what the problems are. Pure.
QUORATE_EXPORT health_findings assess_health(const health_facts& facts);

} // namespace quorate
