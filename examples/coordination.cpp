// One process of a service. The processes discover each other, and the holder of a lock runs a
// singleton job: coordination ADDRESS NAME
#include <quorate/quorate.hpp>

#include <chrono>
#include <iostream>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;

int failed(const char* step, const quorate::error& error) {
  std::cerr << step << ": " << to_string(error) << '\n';
  return 1;
}

/// Returns false, and writes nothing, if another process has acquired the lock.
bool write_report(quorate::client& store, const quorate::lock& job, const std::string& text) {
  quorate::txn write;
  write.when = {job.still_held()};
  write.then = {quorate::put_request{"report", text}};
  const auto done = store.run(write);
  return done && done->succeeded;
}

} // namespace

int main(int argc, char** argv) {
  if (argc != 3)
    return std::cerr << "usage: coordination ADDRESS NAME\n", 2;
  const std::string name = argv[2];
  quorate::remote_options to;
  to.addresses = {argv[1]};
  to.work_name = name;
  auto cluster = quorate::remote_cluster::connect(to);
  if (!cluster)
    return failed("connect", cluster.error());
  auto store = cluster->client();

  auto here = quorate::presence::announce(store, "10.0.0.1:80");
  if (!here)
    return failed("announce", here.error());

  for (;;) {
    auto job = store.lock("jobs/report");
    if (!job)
      return failed("lock", job.error());
    while (write_report(store, *job, name + " of " + std::to_string(here->others().size() + 1)))
      std::this_thread::sleep_for(1s);
  }
}
