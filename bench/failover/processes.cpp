#include "bench/failover/processes.hpp"

#include "bench/cluster_files.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;

constexpr const char* cluster_name = "failover";

template <class T>
T must(result<T> x) {
  if (!x)
    throw std::runtime_error{to_string(x.error())};
  return std::move(x).value();
}

std::string name_of(std::size_t which) {
  return "n" + std::to_string(which + 1);
}

} // namespace

three_processes::three_processes(std::string quorate) : quorate_(std::move(quorate)) {
  write_certificates(directory_.path(), cluster_name, {name_of(0), name_of(1), name_of(2)});
  for (auto& address : addresses_) {
    address = "127.0.0.1:" + std::to_string(find_free_port());
    access_.addresses.push_back(address);
  }
  access_.tls = tls_files_of(directory_.path(), "operator");
  remote_ = std::make_unique<remote_cluster>(must(remote_cluster::connect(access_)));
  for (std::size_t i = 0; i < 3; ++i)
    start(i);
  membership_policy policy;
  policy.stabilization_ms = 500;
  policy.warm_spares = 0;
  for (int i = 0; i < 100; ++i) {
    if (remote_->provision(addresses_[0], policy))
      return;
    std::this_thread::sleep_for(100ms);
  }
  throw std::runtime_error{"the cluster can't be founded"};
}

three_processes::~three_processes() {
  for (std::size_t i = 0; i < 3; ++i)
    if (processes_[i] > 0)
      kill(i);
}

std::string three_processes::file(const std::string& name) const {
  return directory_.path() + '/' + name;
}

void three_processes::start(std::size_t which) {
  const auto name = name_of(which);
  std::string seeds;
  for (const auto& each : addresses_)
    seeds += (seeds.empty() ? "" : ",") + each;
  std::vector<std::string> words{quorate_,         "serve",
                                 "--name",         name,
                                 "--listen",       addresses_[which],
                                 "--seeds",        seeds,
                                 "--data-dir",     file(name),
                                 "--tls-ca",       file("ca.pem"),
                                 "--tls-cert",     file(name + ".pem"),
                                 "--tls-key",      file(name + ".key"),
                                 "--http",         "off",
                                 "--cluster-name", cluster_name};
  std::vector<char*> arguments;
  for (auto& each : words)
    arguments.push_back(each.data());
  arguments.push_back(nullptr);
  const auto log = file(name + ".log");
  processes_[which] = ::fork();
  if (processes_[which] < 0)
    throw std::runtime_error{"no more processes"};
  if (processes_[which] == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const auto to = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
    ::dup2(to, STDERR_FILENO);
    ::execv(arguments.front(), arguments.data());
    ::_exit(127);
  }
}

void three_processes::signal(std::size_t which, int number) {
  ::kill(processes_[which], number);
}

void three_processes::kill(std::size_t which) {
  signal(which, SIGKILL);
  ::waitpid(std::exchange(processes_[which], 0), nullptr, 0);
}

std::size_t three_processes::wait_until_whole() {
  const auto until = std::chrono::steady_clock::now() + 60s;
  while (std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(50ms);
    const auto table = remote_->membership().nodes();
    if (!table || table->joint)
      continue;
    std::vector<node_status> all;
    for (const auto& row : table->rows)
      if (row.role == node_role::voter)
        if (auto status = remote_->status(row.record.address))
          all.push_back(std::move(*status));
    if (all.size() != 3)
      continue;
    const auto leader = std::find_if(all.begin(), all.end(), [](const auto& x) { return x.leads; });
    if (leader == all.end() || std::any_of(all.begin(), all.end(), [&](const auto& x) {
          return x.applied.value + 100 < leader->commit.value;
        }))
      continue;
    return static_cast<std::size_t>(std::find(addresses_.begin(), addresses_.end(), leader->address)
                                    - addresses_.begin());
  }
  throw std::runtime_error{"the cluster doesn't become whole"};
}

} // namespace quorate::bench
