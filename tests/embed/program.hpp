// Support for test programs that use only the public headers, each in a separate process.
#pragma once

#include "tests/support/temporary_directory.hpp"
#include "tests/support/wait_until.hpp"

#include <quorate/quorate.hpp>

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <map>
#include <string>

namespace quorate::embed {

/// Maps names to test programs. A program returns normally on success; on failure it prints the
/// failed check and exits with code 1.
using test_registry = std::map<std::string, std::function<void()>>;

test_registry callback_tests();
test_registry shutdown_tests();
test_registry memory_leak_tests();
test_registry object_lifetime_tests();
test_registry process_environment_tests();
test_registry callback_contract_tests();
test_registry signal_tests();
test_registry startup_tests();

#define EXPECT(...)                                                                                \
  ((__VA_ARGS__) ? void() : ::quorate::embed::fail_check(__FILE__, __LINE__, #__VA_ARGS__))

[[noreturn]] inline void fail_check(const char* file, int line, const char* expression) {
  std::fprintf(stderr, "%s:%d: check failed: %s\n", file, line, expression);
  std::_Exit(1);
}

/// Returns the value, or exits the process on an error.
template <class T>
T unwrap(result<T> x) {
  if (!x)
    fail_check("", 0, to_string(x.error()).c_str());
  return std::move(x).value();
}

template <class T>
bool fails_with(const result<T>& x, errc code) {
  if (x || x.error().code != code)
    std::fprintf(stderr, "instead: %s\n", x ? "success" : to_string(x.error()).c_str());
  return !x && x.error().code == code;
}

inline std::size_t thread_count() {
  using std::filesystem::directory_iterator;
  return static_cast<std::size_t>(
    std::distance(directory_iterator{"/proc/self/task"}, directory_iterator{}));
}

/// Returns how long `f` takes.
template <class F>
std::chrono::milliseconds measure_duration(const F& f) {
  const auto began = std::chrono::steady_clock::now();
  f();
  return std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now()
                                                               - began);
}

/// Returns node options with a short tick, and a request deadline that is long enough never to
/// expire in these tests. Without `data_dir`, the data is in memory.
inline node_options fast_node_options(const std::string& name = "n1",
                                      const std::string& data_dir = {}) {
  node_options options;
  options.name = name;
  options.data_dir = data_dir;
  options.in_memory = data_dir.empty();
  options.cluster_name = "embedded";
  options.listen = "127.0.0.1:0";
  options.tick = std::chrono::milliseconds{10};
  options.deadline = std::chrono::seconds{30};
  options.worker_threads = 1;
  options.disk_reserve_bytes = 0;
  return options;
}

/// Starts and bootstraps a single-node cluster.
inline node start_single_node(const node_options& options = fast_node_options()) {
  auto out = unwrap(node::start(options));
  unwrap(out.provision());
  return out;
}

using directory = temporary_directory;

} // namespace quorate::embed
