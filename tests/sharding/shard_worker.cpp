// A process that joins a shard set, for the test scripts in this directory.
//
// Prints a line, with the time in milliseconds, when a shard starts or stops, and when the store
// refuses a fenced write:
//
//   1766394000123 begins 7 4711
#include "tests/sharding/call_load.hpp"
#include "tests/support/cluster_process.hpp"

#include <quorate/quorate.hpp>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>

namespace {

namespace po = boost::program_options;
using namespace std::chrono_literals;
using cluster_process::report_failure;

/// Prints with a single write, so that lines of different threads don't interleave.
void print_event(const std::string& event, const quorate::shard& shard) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto line = std::to_string(
                      std::chrono::duration_cast<std::chrono::milliseconds>(now).count())
                    + ' ' + event + ' ' + std::to_string(shard.number) + ' '
                    + std::to_string(shard.token.value) + '\n';
  std::fputs(line.c_str(), stdout);
  static_cast<void>(std::fflush(stdout));
}

/// The shards that this process owns, according to its callbacks.
class owned_shard_tracker {
public:
  void add(const quorate::shard& x) {
    print_event("begins", x);
    const std::lock_guard guard{mutex_};
    shards_[x.number] = x;
  }
  void remove(const quorate::shard& x) {
    print_event("ends", x);
    const std::lock_guard guard{mutex_};
    shards_.erase(x.number);
  }
  std::map<std::uint32_t, quorate::shard> snapshot() const {
    const std::lock_guard guard{mutex_};
    return shards_;
  }

private:
  mutable std::mutex mutex_;
  std::map<std::uint32_t, quorate::shard> shards_;
};

/// Keeps writing for the shards that the process owned a moment ago, as a slow service would. Any
/// long pause therefore causes a write with a stale fencing token.
void write_with_delayed_tokens(quorate::client store, const owned_shard_tracker& owned,
                               const std::atomic<bool>& stop_signal) {
  for (auto former = owned.snapshot(); !stop_signal;) {
    const auto late = std::exchange(former, owned.snapshot());
    std::this_thread::sleep_for(50ms);
    for (const auto& [number, shard] : late) {
      const auto key = "work/" + std::to_string(number);
      const auto done = store.run(
        {{shard.still_held}, {quorate::put_request{key, std::to_string(shard.token.value)}}, {}});
      if (done && !done->succeeded)
        print_event("refused", shard);
    }
  }
}

/// Makes one call, and prints the result.
int call_once(const quorate::shards& all, const std::string& key) {
  const auto answer = all.call(key, key + " asks 1", 1h);
  if (!answer)
    return report_failure(answer.error());
  std::cout << *answer << '\n';
  return 0;
}

/// Joins the shard set, and runs until SIGTERM.
int run_worker(const quorate::client& store, const std::string& name,
               const po::variables_map& line) {
  owned_shard_tracker owned;
  quorate::shards_options options;
  options.count = line["shards"].as<std::uint32_t>();
  options.weight = line["weight"].as<std::uint32_t>();
  options.patience = std::chrono::milliseconds{line["patience-ms"].as<std::uint32_t>()};
  const bool dies = line.count("dies") > 0;
  const bool hangs = line.count("hangs") > 0;
  std::mutex dying; // Shards start concurrently, but a crashing process must print only one line.
  const auto begin = [&](const quorate::shard& x) {
    const auto alone = dies ? std::unique_lock{dying} : std::unique_lock<std::mutex>{};
    owned.add(x);
    if (dies)
      std::_Exit(1);
    if (hangs)
      std::this_thread::sleep_for(1h);
  };
  quorate::shard_callbacks callbacks{
    begin, [&owned](const quorate::shard& x) { owned.remove(x); }, {}};
  call_load calls{name + '.' + std::to_string(::getpid())};
  const bool has_calls = line.count("calls") > 0;
  if (has_calls && line.count("cluster") == 0)
    callbacks.on_call = [&calls](quorate::incoming_call x) { calls.handle_call(std::move(x)); };
  auto set = quorate::shards::join(store, "jobs", callbacks, options);
  if (!set)
    return report_failure(set.error());
  if (line.count("ask") > 0)
    return call_once(*set, line["ask"].as<std::string>());
  if (has_calls)
    calls.start(*set, line.count("chains") > 0);
  std::atomic<bool> has_to_end{false};
  std::thread writes{[&] { write_with_delayed_tokens(store, owned, has_to_end); }};
  cluster_process::wait_for_sigterm();
  has_to_end = true;
  writes.join();
  calls.stop();
  set->drain();
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  po::options_description known;
  auto add = known.add_options();
  add("shards", po::value<std::uint32_t>()->default_value(12), "how many all processes share");
  add("patience-ms", po::value<std::uint32_t>()->default_value(30'000), "for callbacks");
  add("weight", po::value<std::uint32_t>()->default_value(1), "of this one's part");
  add("calls", "make calls to the holders of shards; with a node, handle such calls");
  add("chains", "with --calls: also make slow and nested calls");
  add("ask", po::value<std::string>(), "only make one call, for this key");
  add("dies", "as soon as a shard begins");
  add("hangs", "as soon as a shard begins");
  return cluster_process::run(argc, argv, known, run_worker);
}
