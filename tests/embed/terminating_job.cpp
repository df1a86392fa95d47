// Under `run_application`, a job's child process dies from SIGTERM. The same signal still shuts the
// service down gracefully, and doesn't interrupt the job.
#include "tests/support/counters.hpp"

#include <poll.h>
#include <quorate/application.hpp>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>

int main(int argc, char** argv) {
  using namespace quorate::service;
  const auto terminate = [](const quorate::job&, const counting::chore&) {
    const int status = std::system("kill -TERM $$");
    if (!WIFSIGNALED(status) || kill(getpid(), SIGTERM) != 0 || poll(nullptr, 0, 300) != 0)
      std::_Exit(EXIT_FAILURE);
  };
  return run_application(argc, argv, {}, [&](application& app) {
    quorate::queue{app.client(), "chores"}.add("chore/1", "{}").value();
    return durable_service{}.work(counting::chores, 1, terminate).serve(app, "off");
  });
}
