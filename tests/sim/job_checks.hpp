// What processes may do with the jobs of the queue that they share: by the log, and by what their
// users are given.
//
// Thread safety: none. Errors: a broken promise is a `violation`.
#pragma once

#include "runtime/jobs/queue_worker.hpp"
#include "tests/jobs/queue_checks.hpp"
#include "tests/sim/coverage.hpp"
#include "tests/sim/ledger.hpp"

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace quorate::sim {

inline constexpr const char* queue_name = "jobs";
inline constexpr const char* schedule_name = "tick";

class job_checks {
public:
  job_checks(const ledger& log, coverage& situations) : log_(log), situations_(situations) {
    // nop
  }

  /// A name that no job has had, and what the job of a name has as its value.
  std::string next_name() {
    return "job" + std::to_string(++names_);
  }
  static std::string value_of(const std::string& name);

  void begins(const std::string& process, const jobs::queue_worker::started_job& what);
  /// All that is committed by now.
  void follow();
  /// Jobs, schedules and claims.
  std::size_t left() const;

private:
  const ledger& log_;
  coverage& situations_;
  jobs::queue_judge judge_{queue_name};
  std::size_t seen_ = 0; ///< Events of the log.
  std::size_t names_ = 0;
  std::map<std::string, std::set<revision>> tokens_; ///< Under which each job has begun.
};

} // namespace quorate::sim
