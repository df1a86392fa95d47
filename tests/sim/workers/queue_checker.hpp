// Checks the store's history of a queue: no job is lost, none is recorded twice or under an old
// claim, and no occurrence of a schedule is left out.
//
// A job's result must start with its fencing token. Schedules must catch up on all occurrences.
#pragma once

#include "runtime/queues/keys.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

class queue_checker {
public:
  /// Records the store's next event. `now` is the key's new value, or null if the key was erased.
  void record_event(const std::string& key, revision at, const std::optional<kv::record>& before,
                    const shared_bytes* now);
  /// Returns all violations so far. Call only after all events of the last revision have been
  /// recorded.
  const std::vector<std::string>& violations();

private:
  /// The changes of one revision, by job name.
  struct changed_jobs {
    std::set<std::string> added_jobs;
    std::set<std::string> removed_jobs;
    std::set<std::string> dead_lettered_jobs;
    /// Maps each completed job to the fencing token in its result.
    std::map<std::string, std::string> result_token_by_job;
    std::map<std::string, revision> released_claim_tokens;
    /// The jobs that this revision must add, because their schedule's due time advanced.
    std::vector<std::string> expected_scheduled_jobs;
  };

  void check_current_revision();
  void record_violation(const std::string& name, const std::string& fault);

  revision current_revision_{};
  changed_jobs current_revision_changes_;
  std::set<std::string> all_added_jobs_;
  std::set<std::string> all_completed_jobs_;
  std::vector<std::string> violations_;
};

} // namespace quorate::sim
