// Tests shutdown: stopping a node, exiting the process, and forking.
#include "tests/embed/program.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <iterator>
#include <optional>
#include <string>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

// The time limit for an operation that should finish immediately. It only guards against a hang.
constexpr auto immediate_reply_timeout = 1min;

void requests_fail_after_stop() {
  auto options = fast_node_options();
  options.deadline = 1h;
  auto n = start_single_node(options);
  auto c = n.client();
  auto m = n.membership();
  unwrap(c.put("a", "b"));
  EXPECT(n.stop());
  EXPECT(measure_duration([&] {
           EXPECT(fails_with(c.get("a"), errc::shutting_down));
           EXPECT(fails_with(c.get("a", read_level::local), errc::shutting_down));
           EXPECT(fails_with(c.put("a", "c"), errc::shutting_down));
           EXPECT(fails_with(m.nodes(), errc::shutting_down));
           EXPECT(fails_with(n.client().get("a"), errc::shutting_down));
           EXPECT(fails_with(n.membership().plan(), errc::shutting_down));
           EXPECT(fails_with(n.status(), errc::shutting_down));
         })
         < immediate_reply_timeout);
}

/// Runs `f` in a forked child. Returns the exit code, or the negated signal number.
template <class F>
int run_in_child(const F& f) {
  const auto child = ::fork();
  EXPECT(child >= 0);
  if (child == 0) {
    ::alarm(60);
    f();
    std::_Exit(0);
  }
  int status = 0;
  EXPECT(::waitpid(child, &status, 0) == child);
  return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

/// Writes at full speed, and calls `exit` while writes are in flight.
void exit_while_writing(const std::string& dir, int run) {
  auto options = fast_node_options("n1", dir);
  options.snapshot_entries = 50;
  options.snapshot_log_ratio = 0;
  auto n = start_single_node(options);
  for (int t = 0; t < 3; ++t)
    std::thread{[c = n.client(), t]() mutable {
      while (c.put("k" + std::to_string(t), std::string(2'000, 'x')))
        continue;
      std::this_thread::sleep_for(1h);
    }}.detach();
  std::this_thread::sleep_for(50ms + std::chrono::milliseconds{run % 50});
  std::exit(3);
}

void exit_code_survives_pending_writes() {
  for (int run = 0; run < 30; ++run) {
    const directory dir;
    const auto exit_code = run_in_child([&] { exit_while_writing(dir.path(), run); });
    if (exit_code != 3)
      std::fprintf(stderr, "run %d ended with %d\n", run, exit_code);
    EXPECT(exit_code == 3);
  }
}

void exit_from_a_callback() {
  EXPECT(run_in_child([] {
           auto n = start_single_node();
           const auto events = n.subscribe([](const membership_event&) { std::exit(4); }, {true});
           std::this_thread::sleep_for(1min);
         })
         == 4);
  EXPECT(run_in_child([] {
           auto n = start_single_node();
           n.client().put("a", "b", any, [](const result<revision>&) { std::exit(5); });
           std::this_thread::sleep_for(1min);
         })
         == 5);
}

/// Writes large values, to make the storage engine flush table files.
void write_large_values(const std::string& dir, int puts) {
  auto options = fast_node_options("n1", dir);
  options.snapshot_entries = 100;
  options.snapshot_log_ratio = 0;
  auto n = start_single_node(options);
  auto c = n.client();
  for (int i = 0; i < puts; ++i)
    unwrap(c.put("k" + std::to_string(i % 50), std::string(50'000, 'x')));
  EXPECT(n.stop());
}

void child_runs_node_after_parent_stopped() {
  const directory dir;
  const auto before = thread_count();
  write_large_values(dir.path() + "/parent", 1);
  EXPECT(wait_until([&] { return thread_count() == before; }));
  EXPECT(run_in_child([&] { write_large_values(dir.path() + "/child", 1'000); }) == 0);
}

int fork_under_load(node& n, const std::function<void()>& child_main) {
  auto c = n.client();
  std::atomic<bool> stop{false};
  std::thread busy{[&] {
    while (!stop)
      unwrap(c.put("a", std::string(2'000, 'x')));
  }};
  int exit_code = 0;
  EXPECT(measure_duration([&] { exit_code = run_in_child(child_main); }) < immediate_reply_timeout);
  stop = true;
  busy.join();
  return exit_code;
}

/// Forked children often call `exit` after a failed `exec`. The node's threads are busy during the
/// fork, so the child may inherit locked mutexes.
void forked_child_can_exit() {
  const directory dir;
  for (const auto& data : {std::string{}, dir.path() + "/data"}) {
    auto options = fast_node_options("n1", data);
    auto n = start_single_node(options);
    static std::optional<watch> static_watch;
    static std::optional<leader_task> static_task;
    static_watch = n.client().watch(prefix(""), {}, on_watch_update{[](const auto&) {}});
    static_task = unwrap(n.run_on_leader({[](fencing_token) {}, [] {}}));
    for (int i = 0; i < 20; ++i) {
      EXPECT(fork_under_load(n, [] { std::exit(127); }) == 127);
      EXPECT(fork_under_load(n, [] { std::_Exit(126); }) == 126);
      EXPECT(fork_under_load(n, [] { ::execl("/bin/sh", "sh", "-c", "exit 5", nullptr); }) == 5);
      EXPECT(fork_under_load(n,
                             [] {
                               // The child's own handlers must still run.
                               std::atexit([] { std::_Exit(4); });
                               std::exit(127);
                             })
             == 4);
    }
    static_task.reset();
    static_watch.reset();
    EXPECT(n.stop());
  }
}

/// Exits while the service's static objects exist and callbacks are running.
void exit_with_static_objects() {
  for (int run = 0; run < 6; ++run) {
    const directory dir;
    const auto end = run_in_child([&] {
      static std::string used(100, 'x');
      static std::optional<watch> static_watch;
      static std::optional<client> static_client;
      static std::optional<node> n;
      static std::atomic<bool> called{false};
      auto options = fast_node_options("n1", run % 2 == 0 ? "" : dir.path());
      n = start_single_node(options);
      static_client = n->client();
      watch_options watch_settings;
      watch_settings.from = revision{1}; // The watch may start after the write.
      static_watch = static_client->watch(prefix(""), watch_settings,
                                          on_watch_update{[](const auto&) {
                                            called = true;
                                            std::this_thread::sleep_for(50ms);
                                            if (used != std::string(100, 'x'))
                                              std::_Exit(1);
                                          }});
      unwrap(static_client->put("a", "b"));
      EXPECT(wait_until([] { return called.load(); }));
      if (run >= 4)
        n.reset();
      std::exit(3);
    });
    EXPECT(end == 3);
  }
}

void exit_is_no_halt() {
  const auto end = run_in_child([] {
    auto options = fast_node_options("n1", "");
    options.on_notice = [](const notice& event) {
      if (event.why.code == errc::node_halted)
        std::_Exit(1);
    };
    const auto n = start_single_node(options);
    std::exit(3);
  });
  EXPECT(end == 3);
}

} // namespace

test_registry shutdown_tests() {
  return {{"requests_fail_after_stop", requests_fail_after_stop},
          {"exit_code_survives_pending_writes", exit_code_survives_pending_writes},
          {"exit_from_a_callback", exit_from_a_callback},
          {"child_runs_node_after_parent_stopped", child_runs_node_after_parent_stopped},
          {"forked_child_can_exit", forked_child_can_exit},
          {"exit_with_static_objects", exit_with_static_objects},
          {"exit_is_no_halt", exit_is_no_halt}};
}

} // namespace quorate::embed
