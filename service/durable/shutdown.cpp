#include "service/durable/shutdown.hpp"

#include "platform/task_pool.hpp"
#include "platform/threads.hpp"

#include <cstdlib>
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace quorate::service {

namespace {

/// Exits the process unless the parts stop in time, or the service is embedded. A thread can't be
/// killed, and the objects that it uses can't be destroyed, so no destructor runs.
void destroy_or_exit(lifecycle& process, std::chrono::milliseconds timeout, service_parts& parts,
                     std::vector<std::future<void>> drains) {
  platform::task_pool watchdog{"q.watchdog"};
  watchdog.run_after(timeout, [&process] {
    constexpr std::chrono::milliseconds log_flush_time{200};
    const bool may_exit = process.settings().owns_process;
    process.services().log().failed(
      "shutdown",
      make_error(errc::deadline_exceeded,
                 std::string{"A handler, callback, hook or operation hasn't returned in time."}
                   + (may_exit ? " The process exits." : "")));
    if (!may_exit)
      return;
    process.services().log().stopped(process.node().stop());
    std::this_thread::sleep_for(log_flush_time);
    std::_Exit(EXIT_FAILURE);
  });
  parts.server.reset();
  drains.clear();
  parts.workers.clear();
  parts.sets.clear();
}

/// Returns when each job has finished, timed out or been cancelled. The futures also wait for the
/// handlers of those jobs.
std::vector<std::future<void>> drain_workers(lifecycle& process, std::chrono::milliseconds patience,
                                             std::deque<queue_workers>& workers) {
  constexpr std::chrono::milliseconds poll_interval{100};
  platform::task_pool reporter{"q.watchdog"};
  reporter.run_after(patience, [&process] {
    process.services().log().failed(
      "shutdown", make_error(errc::deadline_exceeded,
                             "The shutdown waits until the running jobs finish or time out."));
  });
  std::vector<std::future<void>> drains;
  drains.reserve(workers.size());
  for (auto& each : workers)
    drains.push_back(platform::call_on_new_thread("q.drain", [&each] { each.drain(); }));
  for (std::size_t i = 0; i < workers.size(); ++i)
    while (drains[i].wait_for(poll_interval) != std::future_status::ready)
      if (!workers[i].has_wanted_jobs())
        break;
  return drains;
}

} // namespace

void stop_service_parts(lifecycle& process, std::chrono::milliseconds patience,
                        service_parts parts) {
  constexpr std::chrono::seconds close_time{5};
  patience = bounded_timeout(patience);
  if (parts.server != nullptr)
    parts.server->drain();
  auto drains = drain_workers(process, patience, parts.workers);
  for (auto& set : parts.sets)
    set.drain();
  destroy_or_exit(process, close_time + patience, parts, std::move(drains));
}

} // namespace quorate::service
