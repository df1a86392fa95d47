// A process that holds leases or a lock, for the scripts in this directory:
//
//   lease_holder ADDRESSES leases COUNT SECONDS   holds COUNT leases with one key each
//   lease_holder ADDRESSES lock NAME SECONDS      takes the lock, and writes under it
//
// Prints a line for each event, and performs its next check or write for each line of input.
#include <quorate/quorate.hpp>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <future>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

namespace {

/// Prints with a single write, so that lines of different threads don't interleave.
void print_line(const std::string& line) {
  std::fputs((line + '\n').c_str(), stdout);
  static_cast<void>(std::fflush(stdout));
}

int report_failure(const char* operation, const quorate::error& failure) {
  print_line(std::string{operation} + " failed: " + to_string(failure));
  return 1;
}

bool read_line() {
  std::string line;
  return static_cast<bool>(std::getline(std::cin, line));
}

using seconds = std::chrono::seconds;

/// Grants `count` more leases concurrently, and attaches a key to each.
quorate::result<void> grant_leases_with_keys(quorate::client& client, std::size_t count,
                                             seconds ttl, std::vector<quorate::lease>& leases) {
  std::vector<std::future<quorate::result<quorate::lease>>> granted;
  for (auto i = leases.size(); i < leases.size() + count; ++i)
    granted.push_back(client.async_lease(ttl, [i](const quorate::error& failure) {
      print_line("lost " + std::to_string(i) + ": " + to_string(failure));
    }));
  std::vector<std::future<quorate::result<quorate::put_result>>> put;
  for (auto& each : granted) {
    auto lease = each.get();
    if (!lease)
      return lease.error();
    const auto key = "held/" + std::to_string(leases.size());
    put.push_back(client.async_put(quorate::put_request{key, "here", lease->id()}));
    leases.push_back(std::move(*lease));
  }
  for (auto& each : put)
    if (auto done = each.get(); !done)
      return done.error();
  return {};
}

int hold_leases(quorate::client client, std::size_t count, seconds ttl) {
  constexpr std::size_t batch_size = 100; // Below the client's limit of writes in flight.
  std::vector<quorate::lease> leases;
  while (leases.size() < count)
    if (auto held = grant_leases_with_keys(client, std::min(batch_size, count - leases.size()), ttl,
                                           leases);
        !held)
      return report_failure("lease", held.error());
  print_line("holds " + std::to_string(leases.size()));
  while (read_line()) {
    quorate::range_options options;
    options.count_only = true;
    const auto found = client.range(quorate::prefix("held/"), options);
    if (!found)
      return report_failure("range", found.error());
    const auto alive = std::count_if(leases.begin(), leases.end(), [](const quorate::lease& x) {
      return x.remaining().count() > 0;
    });
    print_line("alive " + std::to_string(alive) + ", keys " + std::to_string(found->count));
  }
  std::_Exit(0); // Exit without revoking the leases.
}

/// Acquires the lock and prints its fencing token. Attempts a guarded write for each line of input.
int hold_lock(quorate::client client, const std::string& name, seconds ttl) {
  quorate::lock_options options;
  options.ttl = ttl;
  options.on_lost = [](const quorate::error& failure) {
    print_line("lost: " + to_string(failure));
  };
  const auto lock = client.lock(name, options);
  if (!lock)
    return report_failure("lock", lock.error());
  const auto token = std::to_string(lock->token().value);
  print_line("holds " + token);
  while (read_line()) {
    const bool held = lock->held();
    quorate::txn write;
    write.when = {lock->still_held()};
    write.then = {quorate::put_request{name + "-written-by", token}};
    const auto done = client.run(write);
    if (!done)
      return report_failure("write", done.error());
    print_line(std::string{done->succeeded ? "written" : "refused"} + (held ? ", holds it" : ""));
  }
  return 0;
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 5)
    return std::cerr << "usage: lease_holder ADDRESSES leases|lock COUNT|NAME SECONDS\n", 2;
  quorate::remote_options options;
  const std::string addresses = argv[1];
  for (std::size_t from = 0; from < addresses.size();) {
    const auto comma = std::min(addresses.find(',', from), addresses.size());
    options.addresses.push_back(addresses.substr(from, comma - from));
    from = comma + 1;
  }
  auto cluster = quorate::remote_cluster::connect(options);
  if (!cluster)
    return report_failure("connect", cluster.error());
  const seconds ttl{std::strtoul(argv[4], nullptr, 10)};
  return argv[2] == std::string{"lock"}
           ? hold_lock(cluster->client(), argv[3], ttl)
           : hold_leases(cluster->client(), std::strtoul(argv[3], nullptr, 10), ttl);
}
