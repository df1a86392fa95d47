// Tests that handlers and jobs coexist with the service's own handling of signals.
#include "tests/embed/program.hpp"
#include "tests/support/counters.hpp"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <future>
#include <thread>

namespace quorate::embed {

namespace {

char* guarded_page = nullptr;

void repair_fault(int) {
  ::mprotect(guarded_page, 1, PROT_READ);
}

/// Returns the replies to a request with a fault that the service repairs, and to the next request.
std::pair<result<std::uint64_t>, result<std::uint64_t>> request_with_handled_fault() {
  guarded_page = static_cast<char*>(
    ::mmap(nullptr, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  EXPECT(std::signal(SIGSEGV, repair_fault) != SIG_ERR);
  auto n = start_single_node();
  durable_behavior<counting::counter> behavior;
  behavior.on<counting::add>([](auto& self, const auto&) {
    return self->value += 1 + *static_cast<volatile char*>(guarded_page);
  });
  const auto set = unwrap(durable_entities::join(n.client(), "counters", behavior));
  return {set.request("a", counting::add{}), set.request("a", counting::add{})};
}

void a_handled_fault_fails_only_its_request() {
  const auto [first, second] = request_with_handled_fault();
  EXPECT(fails_with(first, errc::handler_failed));
  EXPECT(unwrap(second) == 1);
}

void fatal_signal_handlers_can_be_disabled() {
  disable_fatal_signal_handlers();
  const auto [first, second] = request_with_handled_fault();
  EXPECT(unwrap(first) == 1 && unwrap(second) == 2);
  EXPECT(std::signal(SIGSEGV, SIG_DFL) == repair_fault);
}

void a_job_starts_processes_that_can_be_terminated() {
  auto n = start_single_node();
  queue jobs{n.client(), "jobs"};
  std::promise<int> status;
  const auto workers = unwrap(jobs.work(1, [&](const job&) -> result<std::string> {
    EXPECT(std::raise(SIGPIPE) == 0); // Stays blocked.
    status.set_value(std::system("kill -TERM $$"));
    return std::string{};
  }));
  unwrap(jobs.add("a", ""));
  const int ended = status.get_future().get();
  EXPECT(WIFSIGNALED(ended) && WTERMSIG(ended) == SIGTERM);
}

void a_job_leaves_signals_that_the_service_blocks_later() {
  auto n = start_single_node();
  queue jobs{n.client(), "jobs"};
  std::atomic<bool> is_sent{false};
  const auto workers = unwrap(jobs.work(1, [&](const job&) -> result<std::string> {
    is_sent = ::kill(::getpid(), SIGTERM) == 0;
    return std::string{};
  }));
  sigset_t awaited;
  sigemptyset(&awaited);
  sigaddset(&awaited, SIGTERM);
  EXPECT(pthread_sigmask(SIG_BLOCK, &awaited, nullptr) == 0);
  unwrap(jobs.add("a", ""));
  EXPECT(wait_until([&] { return is_sent.load(); }));
  int received = 0;
  EXPECT(sigwait(&awaited, &received) == 0 && received == SIGTERM);
}

} // namespace

test_registry signal_tests() {
  return {{"a_handled_fault_fails_only_its_request", a_handled_fault_fails_only_its_request},
          {"fatal_signal_handlers_can_be_disabled", fatal_signal_handlers_can_be_disabled},
          {"a_job_starts_processes_that_can_be_terminated",
           a_job_starts_processes_that_can_be_terminated},
          {"a_job_leaves_signals_that_the_service_blocks_later",
           a_job_leaves_signals_that_the_service_blocks_later}};
}

} // namespace quorate::embed
