// Runs the typed jobs of a `testing::durable_testbed` on the test's thread, and writes the retries,
// dead letters and replies that the leader would write. An attempt takes no time.
//
// Thread safety: not thread-safe. A worker's handler may cause a nested `step`.
#pragma once

#include "actors/durable/job_text.hpp"
#include "actors/durable/test_set.hpp"
#include "runtime/queues/transitions.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::api {

class test_workers {
public:
  /// The references must outlive this object. `sets` are those whose entities may ask.
  test_workers(test_context& context, const std::set<std::string>& sets)
    : context_(context),
      sets_(sets) {
    // nop
  }

  void add(const std::string& queue, job_function run, const work_options& options);
  bool serves(const std::string& queue) const {
    return queues_.contains(queue);
  }

  /// Runs one due job. Returns false if there is none.
  bool step();
  /// Returns the wall time of the next job that isn't due yet.
  std::uint64_t due_ms() const;

private:
  struct worker {
    job_function run;
    kv::retry_policy policy;
  };
  struct waiting_job {
    std::string queue;
    std::string name;
    kv::record stored;
    queues::job_record record; ///< Refers to `stored`.
  };

  std::vector<waiting_job> waiting_jobs() const;
  void run_attempt(const waiting_job& next);
  std::string asked_key_of(const waiting_job& asked) const;

  test_context& context_;
  const std::set<std::string>& sets_;
  base::random rng_{1};
  std::map<std::string, worker> queues_;
};

} // namespace quorate::api
