// The part of a process that adds jobs to a queue and does them: `jobs::queue_worker`, joined to
// the process's shards and client as `queue_workers` joins it. Its clock of the day is a little
// wrong.
//
// Thread safety: none.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/jobs/queue_worker.hpp"
#include "tests/sim/job_checks.hpp"
#include "tests/sim/world.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

namespace quorate::sim {

struct job_habits {
  std::size_t at_a_time = 0;      ///< 0: there is no queue.
  std::uint64_t pause_ms_max = 0; ///< Between jobs that a process adds.
  std::uint64_t work_ms_max = 0;
  std::uint64_t long_percent = 0; ///< Jobs that may outlast a lease.
  std::uint64_t fail_percent = 0;
  std::uint64_t unknown_percent = 0; ///< Answers that are lost for good, as with a session.
};

class worker_jobs {
public:
  /// What it needs of its process.
  struct host {
    std::string name;
    std::uint32_t shards = 0;
    /// Does it when the process doesn't stand still, and never if it has died.
    std::function<void(std::function<void()>)> arrive;
    std::function<void(work::request, std::function<void(work::answer)>)> submit;
    client_side::watch_client& watching;
  };

  worker_jobs(world& in, base::random draw, const job_habits& how, job_checks& checks, host of);

  void begin();
  /// It adds nothing more, and ends the schedule.
  void calm_down() noexcept {
    is_calm_ = true;
    how_.long_percent = how_.unknown_percent = 0;
  }

  jobs::queue_worker& queue() noexcept {
    return queue_;
  }
  /// Whether there was anything to do.
  bool work_once(lease_id lease);
  /// False: it is none of its watches.
  bool on_news(kv::watch_id which, client_side::watch_news& what);
  std::uint64_t due_ms() const;

private:
  void add_later();
  void add_job();
  void keep_schedule();
  void put_if_absent(const std::string& key, const std::string& value);
  void work_on(const jobs::queue_worker::started_job& what);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random draw_;
  job_habits how_;
  job_checks& checks_;
  host host_;
  const jobs::queue_keys keys_{queue_name};
  jobs::queue_worker queue_;
  std::uint64_t day_ms_; ///< What its clock of the day said when the world began.
  bool is_calm_ = false;
};

} // namespace quorate::sim
