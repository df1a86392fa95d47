#include "bench/shard_moves/workers.hpp"

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <stdexcept>
#include <utility>

namespace quorate::bench {

using namespace std::chrono_literals;

// -- ownership_tracker ----------------------------------------------------------------------------

shard_callbacks ownership_tracker::callbacks() {
  return {[this](const shard&) {
            const std::lock_guard guard{mutex_};
            last_acquisition_ = clock::now();
            ++owned_shard_count_;
            changed_.notify_all();
          },
          [this](const shard&) {
            const std::lock_guard guard{mutex_};
            last_release_ = clock::now();
            --owned_shard_count_;
            changed_.notify_all();
          }};
}

ownership_tracker::clock::time_point ownership_tracker::wait_until_owns(std::size_t count) {
  std::unique_lock lock{mutex_};
  const bool in_time = changed_.wait_for(lock, 1min, [&] { return owned_shard_count_ == count; });
  return in_time ? last_acquisition_ : clock::time_point{};
}

ownership_tracker::clock::time_point ownership_tracker::last_release_time() const {
  const std::lock_guard guard{mutex_};
  return last_release_;
}

// -- killable_worker ------------------------------------------------------------------------------

namespace {

/// The main function of the child process.
[[noreturn]] void own_shards_until_killed(int orders) {
  std::string text;
  char buffer[4096];
  for (ssize_t got = 0; (got = ::read(orders, buffer, sizeof buffer)) > 0;)
    text.append(buffer, static_cast<std::size_t>(got));
  const auto order = nlohmann::json::parse(text, nullptr, false);
  if (!order.is_object())
    ::_exit(1);
  remote_options to;
  to.addresses = order["addresses"].get<std::vector<std::string>>();
  to.tls = {order["ca"], order["certificate"], order["key"]};
  to.work_lease = std::chrono::milliseconds{order["lease_ms"].get<std::uint64_t>()};
  auto cluster = remote_cluster::connect(to);
  shards_options options;
  options.count = order["count"];
  const auto all = cluster ? shards::join(cluster->client(), order["name"], {}, options)
                           : result<shards>{cluster.error()};
  while (all)
    ::pause();
  ::_exit(1);
}

} // namespace

killable_worker::killable_worker() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0)
    throw std::runtime_error{"no pipe"};
  child_pid_ = ::fork();
  if (child_pid_ < 0)
    throw std::runtime_error{"no process"};
  if (child_pid_ == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::close(ends[1]);
    own_shards_until_killed(ends[0]);
  }
  ::close(ends[0]);
  command_pipe_ = ends[1];
}

killable_worker::~killable_worker() {
  kill();
}

void killable_worker::join(const remote_options& cluster, const std::string& name,
                           std::uint32_t count) {
  const nlohmann::json order{{"addresses", cluster.addresses},
                             {"ca", cluster.tls.ca_file},
                             {"certificate", cluster.tls.certificate_file},
                             {"key", cluster.tls.key_file},
                             {"lease_ms", cluster.work_lease.count()},
                             {"name", name},
                             {"count", count}};
  const auto text = order.dump();
  if (::write(command_pipe_, text.data(), text.size()) != static_cast<ssize_t>(text.size()))
    throw std::runtime_error{"the process that is to be killed has ended"};
  ::close(std::exchange(command_pipe_, -1));
}

void killable_worker::kill() {
  if (command_pipe_ >= 0)
    ::close(std::exchange(command_pipe_, -1));
  if (child_pid_ == 0)
    return;
  ::kill(child_pid_, SIGKILL);
  ::waitpid(std::exchange(child_pid_, 0), nullptr, 0);
}

} // namespace quorate::bench
