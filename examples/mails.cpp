// Mails that are sent by whichever process has time: here, by one on a cluster of its own.
#include <quorate/quorate.hpp>

#include <chrono>
#include <iostream>
#include <string>
#include <thread>

namespace {

int failed(const char* step, const quorate::error& reason) {
  std::cerr << step << ": " << to_string(reason) << '\n';
  return 1;
}

/// The write is fenced: it has no effect if another worker has claimed the job meanwhile.
quorate::result<std::string> welcome(quorate::client& store, const quorate::job& job) {
  quorate::txn write;
  write.when = {job.still_claimed};
  write.then = {quorate::put_request{"welcomed/" + job.value, "yes"}};
  const auto done = store.run(write);
  if (!done)
    return done.error();
  return "attempt " + std::to_string(job.attempt);
}

} // namespace

int main() {
  auto cluster = quorate::local_cluster::start();
  if (!cluster)
    return failed("start", cluster.error());
  auto store = cluster->client();

  quorate::queue mails{store, "mails"};
  const auto added = mails.add("welcome/17", "ann@example.org");
  if (!added)
    return failed("add", added.error());
  auto workers = mails.work(4, [&store](const quorate::job& job) { return welcome(store, job); });
  if (!workers)
    return failed("work", workers.error());

  for (;;) {
    const auto done = mails.list(quorate::job_state::done);
    if (!done)
      return failed("list", done.error());
    for (const auto& each : done->jobs)
      return std::cout << each.name << ": " << each.value << '\n', 0;
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
}
