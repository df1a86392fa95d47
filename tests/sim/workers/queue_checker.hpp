// Checks the store's history of a queue: no job is lost, none is recorded twice or under an old
// claim, a job's writes commit with its result, and no occurrence of a schedule is left out.
//
// A job's result must start with its fencing token. Schedules must catch up on all occurrences.
#pragma once

#include "runtime/queues/keys.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::sim {

class queue_checker {
public:
  /// If a job's result ends with the marker, its handler writes its token to the prefix plus the
  /// job's name.
  static constexpr std::string_view writes_marker = "with writes";
  static constexpr std::string_view writes_prefix = "_quorate/1/job-writes/";

  /// Records the store's next event. `now` is the key's new value, or null if the key was erased.
  void record_event(const std::string& key, revision at, const std::optional<kv::record>& before,
                    const shared_bytes* now);
  /// Returns all violations so far. Call only after all events of the last revision have been
  /// recorded.
  const std::vector<std::string>& violations();
  /// Returns whether the claim has ended with the job's completion or, unless `is_done`, with a
  /// failure. Call only after `violations`.
  bool is_recorded(const std::string& name, revision token, bool is_done) const;

private:
  /// The changes of one revision, by job name.
  struct changed_jobs {
    std::set<std::string> added_jobs;
    std::set<std::string> removed_jobs;
    std::set<std::string> dead_lettered_jobs;
    /// Maps each completed job to the fencing token in its result.
    std::map<std::string, std::string> result_token_by_job;
    std::map<std::string, revision> released_claim_tokens;
    std::set<std::string> retried_jobs;
    /// The tokens of the results that announce writes, and the tokens in the actual writes.
    std::map<std::string, std::string> announced_writes;
    std::map<std::string, std::string> writes;
    /// The jobs that this revision must add, because their schedule's due time advanced.
    std::vector<std::string> expected_scheduled_jobs;
  };

  void expect_occurrence(const std::string& name, const kv::record& schedule);
  void record_result(const std::string& name, std::string_view result);
  void check_current_revision();
  void record_violation(const std::string& name, const std::string& fault);

  revision current_revision_{};
  changed_jobs current_revision_changes_;
  std::map<std::string, revision> all_added_jobs_; ///< With the revision that added each job.
  std::set<std::string> all_completed_jobs_;
  /// For each claim that has ended with an outcome, whether its job is done.
  std::map<std::pair<std::string, revision>, bool> recorded_attempts_;
  std::vector<std::string> violations_;
};

} // namespace quorate::sim
