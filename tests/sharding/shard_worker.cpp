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
void say(const std::string& event, const quorate::shard& of) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  const auto line = std::to_string(
                      std::chrono::duration_cast<std::chrono::milliseconds>(now).count())
                    + ' ' + event + ' ' + std::to_string(of.number) + ' '
                    + std::to_string(of.token.value) + '\n';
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
  void begin(const quorate::shard& x) {
    say("begins", x);
    const std::lock_guard guard{mutex_};
    all_[x.number] = x;
  }
  void end(const quorate::shard& x) {
    say("ends", x);
    const std::lock_guard guard{mutex_};
    all_.erase(x.number);
  }
  std::map<std::uint32_t, quorate::shard> all() const {
    const std::lock_guard guard{mutex_};
    return all_;
  }

private:
  mutable std::mutex mutex_;
  std::map<std::uint32_t, quorate::shard> all_;
};

/// Writes for what the process had a moment ago, as slow services do. So there is always a write to
/// come that a pause makes too late.
void write_late(quorate::client store, const known_shards& has, const std::atomic<bool>& ends) {
  for (auto former = has.all(); !ends;) {
    const auto late = std::exchange(former, has.all());
    std::this_thread::sleep_for(50ms);
    for (const auto& [number, x] : late) {
      const auto key = "work/" + std::to_string(number);
      const auto done = store.run(
        {{x.still_held}, {quorate::put_request{key, std::to_string(x.token.value)}}, {}});
      if (done && !done->succeeded)
        say("refused", x);
    }
  }
}

/// Makes one call, and says what comes of it.
int ask(const quorate::shards& all, const std::string& key) {
  const auto answer = all.call(key, key + " asks 1", 20s);
  if (!answer)
    return fail(answer.error());
  std::cout << *answer << '\n';
  return 0;
}

/// Until it is told to end.
int work(const quorate::client& store, const std::string& name, const po::variables_map& line,
         const sigset_t& ends) {
  known_shards has;
  quorate::shards_options how;
  how.count = line["shards"].as<std::uint32_t>();
  how.weight = line["weight"].as<std::uint32_t>();
  how.patience = std::chrono::milliseconds{line["patience-ms"].as<std::uint32_t>()};
  const bool dies = line.count("dies") > 0;
  const bool hangs = line.count("hangs") > 0;
  std::mutex dying; // Shards begin on several threads, and each life is to leave one line.
  const auto begin = [&](const quorate::shard& x) {
    const auto alone = dies ? std::unique_lock{dying} : std::unique_lock<std::mutex>{};
    has.begin(x);
    if (dies)
      std::_Exit(1);
    if (hangs)
      std::this_thread::sleep_for(1h);
  };
  quorate::shard_callbacks callbacks{begin, [&has](const quorate::shard& x) { has.end(x); }, {}};
  call_load calls{name + '.' + std::to_string(::getpid())};
  const bool has_calls = line.count("calls") > 0;
  if (has_calls && line.count("cluster") == 0)
    callbacks.on_call = [&calls](quorate::incoming_call x) { calls.handle(std::move(x)); };
  auto all = quorate::shards::join(store, "jobs", callbacks, how);
  if (!all)
    return fail(all.error());
  if (line.count("ask") > 0)
    return ask(*all, line["ask"].as<std::string>());
  if (has_calls)
    calls.start(*all);
  std::atomic<bool> has_to_end{false};
  std::thread writes{[&] { write_late(store, has, has_to_end); }};
  int signal = 0;
  sigwait(&ends, &signal);
  has_to_end = true;
  writes.join();
  calls.stop();
  all->drain();
  return 0;
}

int work_beside(const std::string& addresses, const quorate::node_options& like,
                const po::variables_map& line, const sigset_t& ends) {
  quorate::remote_options to;
  for (std::size_t from = 0; from < addresses.size();) {
    const auto comma = std::min(addresses.find(',', from), addresses.size());
    to.addresses.push_back(addresses.substr(from, comma - from));
    from = comma + 1;
  }
  to.work_name = like.name;
  to.work_lease = like.work_lease;
  to.tls = like.tls;
  to.deadline = 30s;
  auto cluster = quorate::remote_cluster::connect(to);
  return cluster ? work(cluster->client(), like.name, line, ends) : fail(cluster.error());
}

int work_within(const quorate::node_options& options, const po::variables_map& line,
                const sigset_t& ends) {
  auto node = quorate::node::start(options);
  if (!node)
    return fail(node.error());
  if (const auto joined = node->wait_until_joined(1min); !joined)
    return fail(joined.error());
  const auto result = work(node->client(), options.name, line, ends);
  const auto stopped = node->stop();
  return stopped ? result : fail(stopped.error());
}

} // namespace

int main(int argc, char** argv) {
  // Before there are threads, which inherit it.
  sigset_t ends;
  sigemptyset(&ends);
  sigaddset(&ends, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &ends, nullptr);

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
           ? work_beside((*line)["cluster"].as<std::string>(), *options, *line, ends)
           : work_within(*options, *line, ends);
}
