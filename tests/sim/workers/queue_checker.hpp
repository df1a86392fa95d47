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
  /// Takes the store's next event. `now` is null for an erased key.
  void record_event(const std::string& key, revision at, const std::optional<kv::record>& before,
                    const shared_bytes* now);
  /// All violations so far. All events of the last revision must have been noted.
  const std::vector<std::string>& violations();

private:
  /// The changes of one revision, by job name.
  struct changed_jobs {
    std::set<std::string> added_jobs;
    std::set<std::string> removed_jobs;
    std::set<std::string> dead_lettered_jobs;
    std::map<std::string, std::string> result_token_by_job; ///< Maps to the token in the job's
                                                            ///< result.
    std::map<std::string, revision> released_claim_tokens;
    std::vector<std::string> expected_scheduled_jobs; ///< Occurrences that a schedule advanced
                                                      ///< past.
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
