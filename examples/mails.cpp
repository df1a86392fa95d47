// Sends emails from a job queue. This example runs one worker on an in-process cluster.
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

  // The user and the job are stored together, or not at all.
  quorate::txn sign_up;
  sign_up.when = {quorate::is_absent("users/17")};
  sign_up.then = {quorate::put_request{"users/17", "ann"}};
  if (auto added = quorate::enqueue(sign_up, "mails", "welcome/17", "ann@example.org"); !added)
    return failed("enqueue", added.error());
  if (auto stored = store.run(sign_up); !stored)
    return failed("sign up", stored.error());

  quorate::queue mails{store, "mails"};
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
