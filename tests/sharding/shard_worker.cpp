// A process that shares work, for the scripts beside this file:
//
//   shard_worker --cluster ADDRESSES --name NAME    as a client of nodes elsewhere
//   shard_worker --name NAME --initial-nodes ...    with a node of its own
//
// It says a line for each shard that begins and ends, with the time in milliseconds, and one for
// each write that the store refuses:
//
//   1766394000123 begins 7 4711
#include "tests/sharding/call_load.hpp"

#include <quorate/node_options_description.hpp>
#include <quorate/quorate.hpp>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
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

/// By one write, so that lines of several threads don't mix.
void print_event(const std::string& event, const quorate::shard& shard) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto line = std::to_string(
                      std::chrono::duration_cast<std::chrono::milliseconds>(now).count())
                    + ' ' + event + ' ' + std::to_string(shard.number) + ' '
                    + std::to_string(shard.token.value) + '\n';
  std::fputs(line.c_str(), stdout);
  std::fflush(stdout);
}

int fail(const quorate::error& why) {
  std::cerr << "shard_worker: " << to_string(why) << '\n';
  return 1;
}

/// What this process has, by what callbacks say.
class known_shards {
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

/// Writes for what the process had a moment ago, as slow services do. So there is always a write to
/// come that a pause makes too late.
void write_late(quorate::client store, const known_shards& owned,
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

/// Makes one call, and says what comes of it.
int call_once(const quorate::shards& all, const std::string& key) {
  const auto answer = all.call(key, key + " asks 1", 20s);
  if (!answer)
    return fail(answer.error());
  std::cout << *answer << '\n';
  return 0;
}

/// Until it is told to end.
int run_worker(const quorate::client& store, const std::string& name, const po::variables_map& line,
               const sigset_t& stop_signal) {
  known_shards owned;
  quorate::shards_options options;
  options.count = line["shards"].as<std::uint32_t>();
  options.weight = line["weight"].as<std::uint32_t>();
  options.patience = std::chrono::milliseconds{line["patience-ms"].as<std::uint32_t>()};
  const bool dies = line.count("dies") > 0;
  const bool hangs = line.count("hangs") > 0;
  std::mutex dying; // Shards begin on several threads, and each life is to leave one line.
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
    callbacks.on_call = [&calls](quorate::incoming_call x) { calls.handle(std::move(x)); };
  auto set = quorate::shards::join(store, "jobs", callbacks, options);
  if (!set)
    return fail(set.error());
  if (line.count("ask") > 0)
    return call_once(*set, line["ask"].as<std::string>());
  if (has_calls)
    calls.start(*set);
  std::atomic<bool> has_to_end{false};
  std::thread writes{[&] { write_late(store, owned, has_to_end); }};
  int signal = 0;
  sigwait(&stop_signal, &signal);
  has_to_end = true;
  writes.join();
  calls.stop();
  set->drain();
  return 0;
}

int run_as_client(const std::string& addresses, const quorate::node_options& like,
                  const po::variables_map& line, const sigset_t& stop_signal) {
  quorate::remote_options options;
  for (std::size_t from = 0; from < addresses.size();) {
    const auto comma = std::min(addresses.find(',', from), addresses.size());
    options.addresses.push_back(addresses.substr(from, comma - from));
    from = comma + 1;
  }
  options.work_name = like.name;
  options.work_lease = like.work_lease;
  options.tls = like.tls;
  options.deadline = 30s;
  auto cluster = quorate::remote_cluster::connect(options);
  return cluster ? run_worker(cluster->client(), like.name, line, stop_signal)
                 : fail(cluster.error());
}

int run_with_node(const quorate::node_options& options, const po::variables_map& line,
                  const sigset_t& stop_signal) {
  auto node = quorate::node::start(options);
  if (!node)
    return fail(node.error());
  if (const auto joined = node->wait_until_joined(1min); !joined)
    return fail(joined.error());
  const auto result = run_worker(node->client(), options.name, line, stop_signal);
  const auto stopped = node->stop();
  return stopped ? result : fail(stopped.error());
}

} // namespace

int main(int argc, char** argv) {
  // Before there are threads, which inherit it.
  sigset_t stop_signal;
  sigemptyset(&stop_signal);
  sigaddset(&stop_signal, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &stop_signal, nullptr);

  auto known = quorate::node_options_description();
  auto add = known.add_options();
  add("cluster", po::value<std::string>(), "addresses of a cluster elsewhere");
  add("shards", po::value<std::uint32_t>()->default_value(12), "how many all processes share");
  add("patience-ms", po::value<std::uint32_t>()->default_value(30'000), "for callbacks");
  add("weight", po::value<std::uint32_t>()->default_value(1), "of this one's part");
  add("calls", "make calls to the holders of shards; with a node, handle such calls");
  add("ask", po::value<std::string>(), "only make one call, for this key");
  add("dies", "as soon as a shard begins");
  add("hangs", "as soon as a shard begins");
  const auto line = quorate::parse_command_line({argv + 1, argv + argc}, known);
  if (!line)
    return fail(line.error());
  const auto options = quorate::read_options<quorate::node_options>(*line);
  if (!options)
    return fail(options.error());
  return line->count("cluster") > 0
           ? run_as_client((*line)["cluster"].as<std::string>(), *options, *line, stop_signal)
           : run_with_node(*options, *line, stop_signal);
}
