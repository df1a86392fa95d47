// Checks a queue while its processes are killed and paused. Inspects every change of its keys, so
// that even temporary violations are found.
#pragma once

#include <quorate/watch.hpp>

#include <map>
#include <set>
#include <string>
#include <vector>

/// Prints `done NAME` for each completed job and `wrong ...` for each violation. A job's result
/// must start with its fencing token.
///
/// Thread safety: not thread-safe.
class queue_witness {
public:
  explicit queue_witness(const std::string& queue);

  /// All keys of the queue.
  quorate::key_range keys() const;
  void on_update(const quorate::watch_update& update);

private:
  /// The changes of one write, by job name.
  struct write_changes {
    std::set<std::string> removed_jobs;
    /// Maps each completed job to the fencing token in its result.
    std::map<std::string, std::string> result_token_by_job;
    std::map<std::string, std::string> released_claim_tokens;
  };

  void record_event(const quorate::key_event& event);
  void check_write();

  const std::string jobs_prefix_;
  const std::string claims_prefix_;
  /// Accumulates the changes of the current write, which may arrive in several updates.
  write_changes current_write_;
  std::set<std::string> all_added_jobs_;
  std::set<std::string> all_completed_jobs_;
  std::vector<std::string> violations_;
};

/// Prints a line with a single write, so that lines from different threads don't interleave.
void print_report_line(const std::string& text);
