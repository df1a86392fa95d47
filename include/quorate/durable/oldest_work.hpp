// Finds the work that has waited longest: open questions, running jobs, and overdue deliveries
// (docs/durable-operations.md).
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// An open question, a running job, or an overdue message or reminder.
struct unfinished_work {
  std::string name{};    ///< The set, or the job's queue.
  std::string key{};     ///< The entity's key, or the job's name.
  std::string message{}; ///< The name of the message; empty for a job.
  /// Unset if an earlier release has stored no time. A job's age restarts with a new leader.
  std::optional<std::uint64_t> age_ms{};
  /// A question's receiver, a job's asker, or a message's sender. Empty if there is none.
  std::string peer_name{};
  std::string peer_key{};
  bool is_peer_job = false;
  std::string note{}; ///< A question's or reminder's name, a job's worker, or the last error.
  std::string trace_id{};
};

/// The work of one kind.
struct work_list {
  std::vector<unfinished_work> oldest{}; ///< The oldest first.
  std::uint64_t count = 0;               ///< Includes the work that isn't listed.
};

/// The result of `find_oldest_work`.
struct oldest_work {
  work_list questions{};
  work_list running_jobs{};
  /// The first message and the first reminder of each entity, if they are over a second late.
  work_list deliveries{};
  std::vector<std::string> paused_sets{};
  std::vector<std::string> omissions{};     ///< A sentence for each part that wasn't checked.
  std::vector<std::string> paused_queues{}; ///< The paused queues that have ready jobs.
};

/// Options of `find_oldest_work`.
struct oldest_work_options {
  std::size_t limit = 10; ///< The length of each list; at most 1,000.
  bool includes_jobs = true;
  /// The time for each of the three scans: of questions, inboxes and reminders. Zero: unlimited.
  std::chrono::milliseconds scan_time{};
};

/// Scans the sets, in O(questions + messages + entities with reminders), and asks the leader for
/// the running jobs of all queues that the client may read. Blocks, and needs no host.
QUORATE_EXPORT result<oldest_work> find_oldest_work(const client& store,
                                                    const std::vector<std::string>& sets,
                                                    const oldest_work_options& options = {});

} // namespace quorate
