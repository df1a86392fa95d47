#include "service/durable/shutdown.hpp"

#include "platform/signal_blocker.hpp"
#include "platform/task_thread.hpp"

#include <cstdlib>
#include <future>
#include <string>
#include <thread>
#include <vector>

namespace quorate::service {

namespace {

/// With `may_exit`, exits the process unless `step` returns in time. A thread can't be killed, and
/// the objects that it uses can't be destroyed, so no destructor runs. `awaited` is the subject of
/// the message.
template <class Step>
void run_or_exit(application& app, std::chrono::milliseconds timeout, bool may_exit,
                 const char* awaited, const Step& step) {
  platform::task_thread watchdog;
  watchdog.run_after(timeout, [&app, may_exit, awaited] {
    constexpr std::chrono::milliseconds log_flush_time{200};
    app.log().failed("shutdown", make_error(errc::deadline_exceeded,
                                            std::string{awaited} + " hasn't returned in time."
                                              + (may_exit ? " The process exits." : "")));
    if (!may_exit)
      return;
    app.log().stopped(app.node().stop());
    std::this_thread::sleep_for(log_flush_time);
    std::_Exit(EXIT_FAILURE);
  });
  step();
}

/// Returns when each job has finished, timed out or been cancelled. The futures also wait for the
/// handlers of those jobs.
std::vector<std::future<void>> drain_workers(application& app, std::chrono::milliseconds patience,
                                             std::deque<queue_workers>& workers) {
  constexpr std::chrono::milliseconds poll_interval{100};
  platform::task_thread reporter;
  reporter.run_after(patience, [&app] {
    app.log().failed("shutdown",
                     make_error(errc::deadline_exceeded,
                                "The shutdown waits until the running jobs finish or time out."));
  });
  std::vector<std::future<void>> drains;
  drains.reserve(workers.size());
  for (auto& each : workers) {
    const platform::signal_blocker held;
    drains.push_back(std::async(std::launch::async, [&each] { each.drain(); }));
  }
  for (std::size_t i = 0; i < workers.size(); ++i)
    while (drains[i].wait_for(poll_interval) != std::future_status::ready)
      if (!workers[i].has_wanted_jobs())
        break;
  return drains;
}

} // namespace

void stop_service_parts(application& app, std::chrono::milliseconds patience, bool may_exit,
                        service_parts parts) {
  constexpr std::chrono::seconds close_time{5};
  patience = bounded_timeout(patience);
  if (parts.server != nullptr)
    run_or_exit(app, parts.server->drain_timeout() + patience, may_exit, "The authorizer",
                [&] { parts.server.reset(); });
  auto drains = drain_workers(app, patience, parts.workers);
  for (auto& set : parts.sets)
    set.drain();
  run_or_exit(app, close_time + patience, may_exit, "A handler or callback", [&] {
    drains.clear();
    parts.workers.clear();
    parts.sets.clear();
  });
}

} // namespace quorate::service
