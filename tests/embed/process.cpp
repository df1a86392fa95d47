// Tests that the service keeps control of its signals, working directory and resource limits.
#include "tests/embed/program.hpp"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

/// Checks that the service receives SIGTERM through `sigwait`, even though it blocks the signal
/// only after all library threads have started.
void service_receives_signals() {
  const directory dir;
  auto options = fast_node_options("n1", dir.path() + "/data");
  auto n = start_single_node(options);
  const auto events = n.subscribe([](const membership_event&) {}, {true});
  auto task = unwrap(n.run_on_leader({[](fencing_token) {}, [] {}}));
  auto outside = unwrap(remote_cluster::connect([&] {
    remote_options to;
    to.addresses = {n.address()};
    return to;
  }()));
  unwrap(outside.client().put("a", "b"));
  EXPECT(wait_until([&] { return task.token().has_value(); }));

  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  EXPECT(pthread_sigmask(SIG_BLOCK, &ends, nullptr) == 0);
  for (int i = 0; i < 20; ++i) {
    EXPECT(::kill(::getpid(), SIGTERM) == 0);
    int got = 0;
    EXPECT(sigwait(&ends, &got) == 0 && got == SIGTERM);
  }
  task.stop();
  EXPECT(n.stop());
}

void change_working_directory() {
  const directory dir;
  std::filesystem::create_directories(dir.path() + "/elsewhere");
  std::filesystem::current_path(dir.path());
  auto options = fast_node_options("n1", "data");
  options.snapshot_entries = 100;
  options.snapshot_log_ratio = 0;
  auto n = start_single_node(options);
  std::filesystem::current_path(dir.path() + "/elsewhere");
  auto c = n.client();
  for (int i = 0; i < 500; ++i)
    unwrap(c.put("k" + std::to_string(i), "v"));
  EXPECT(unwrap(n.status()).halted.code == errc::none);
  EXPECT(unwrap(n.status()).snapshot);
  EXPECT(n.stop());
  std::filesystem::current_path("/");
  EXPECT(std::filesystem::is_empty(dir.path() + "/elsewhere"));
}

/// Runs `f` with a limit that allows only `more` additional open files.
template <class F>
void with_file_limit(rlim_t more, const F& f) {
  rlimit before{};
  EXPECT(::getrlimit(RLIMIT_NOFILE, &before) == 0);
  const auto next = ::dup(0);
  ::close(next);
  rlimit few = before;
  few.rlim_cur = static_cast<rlim_t>(next) + more;
  EXPECT(::setrlimit(RLIMIT_NOFILE, &few) == 0);
  f();
  EXPECT(::setrlimit(RLIMIT_NOFILE, &before) == 0);
}

void report_descriptor_exhaustion() {
  const directory dir;
  for (const rlim_t more : {0, 1, 2, 5, 10})
    with_file_limit(more, [&] {
      EXPECT(!node::start(fast_node_options()));
      EXPECT(!local_cluster::start());
      remote_options to;
      to.addresses = {"127.0.0.1:1"};
      EXPECT(fails_with(remote_cluster::connect(to), errc::overloaded));
    });
  auto n = start_single_node();
  EXPECT(n.stop());
}

/// Makes thread creation fail by limiting the address space, which also works for root.
void report_thread_exhaustion() {
  rlimit before{};
  EXPECT(::getrlimit(RLIMIT_AS, &before) == 0);
  rlimit few = before;
  few.rlim_cur = rlim_t{2} << 30;
  EXPECT(::setrlimit(RLIMIT_AS, &few) == 0);
  auto options = fast_node_options();
  options.worker_threads = 1'000;
  EXPECT(fails_with(node::start(options), errc::overloaded));
  EXPECT(::setrlimit(RLIMIT_AS, &before) == 0);
  auto n = start_single_node();
  EXPECT(n.stop());
}

} // namespace

test_registry process_environment_tests() {
  return {{"service_receives_signals", service_receives_signals},
          {"change_working_directory", change_working_directory},
          {"report_descriptor_exhaustion", report_descriptor_exhaustion},
          {"report_thread_exhaustion", report_thread_exhaustion}};
}

} // namespace quorate::embed
