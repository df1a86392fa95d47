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

/// The write commits together with the job's completion, so it applies exactly once.
quorate::result<quorate::job_completion> welcome(const quorate::job& job) {
  quorate::job_completion done{"attempt " + std::to_string(job.attempt)};
  done.writes.then = {quorate::put_request{"welcomed/" + job.value, "yes"}};
  return done;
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
  auto workers = mails.work_with_writes(4, welcome);
  if (!workers)
    return failed("work", workers.error());

  for (;;) {
    const auto job = mails.find("welcome/17");
    if (!job)
      return failed("find", job.error());
    if (*job && (*job)->state == quorate::job_state::done)
      return std::cout << (*job)->name << ": " << (*job)->value << '\n', 0;
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
}
