// Under `durable_service::run`, a job's child process dies from SIGTERM. The same signal still
// shuts the service down gracefully, and doesn't interrupt the job.
#include "tests/support/counters.hpp"

#include <poll.h>
#include <quorate/application.hpp>
#include <quorate/remote_cluster.hpp>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <thread>

namespace {

/// Adds the job through the port of the service's node, as soon as that node runs.
void add_job() {
  quorate::remote_options options;
  options.addresses = {"127.0.0.1:7411"};
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
    auto cluster = quorate::remote_cluster::connect(options);
    const auto added = cluster ? quorate::queue{cluster->client(), "chores"}.add("chore/1", "{}")
                               : cluster.error();
    if (added)
      return;
    if (std::chrono::steady_clock::now() >= deadline) {
      std::cerr << "The job wasn't added: " << to_string(added.error()) << '\n';
      std::_Exit(EXIT_FAILURE);
    }
  }
}

} // namespace

int main(int argc, char** argv) {
  using namespace quorate::service;
  const auto terminate = [](const quorate::job&, const counting::chore&) {
    const int status = std::system("kill -TERM $$");
    if (!WIFSIGNALED(status) || kill(getpid(), SIGTERM) != 0 || poll(nullptr, 0, 300) != 0)
      std::_Exit(EXIT_FAILURE);
  };
  // A thread would change which threads accept the signal.
  const pid_t producer = fork();
  if (producer < 0)
    return EXIT_FAILURE;
  if (producer == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    add_job();
    std::_Exit(EXIT_SUCCESS);
  }
  return durable_service{}.work(counting::chores, 1, terminate).run(argc, argv);
}
