// The code samples of docs/client.md. Exits with 0 if all samples behave as documented.
#include <quorate/quorate.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <iostream>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <variant>

namespace {

using namespace std::chrono_literals;
using quorate::errc;

/// Atomically adds to a number in the store.
quorate::result<quorate::revision> add(quorate::client& store, const std::string& key, int amount) {
  for (;;) {
    const auto now = store.get(key);
    if (!now)
      return now.error();
    const int sum = *now ? std::stoi((*now)->value) + amount : amount;
    const auto as_read = *now ? quorate::matches((*now)->revision) : quorate::absent;
    auto put = store.put(key, std::to_string(sum), as_read);
    if (put || put.error().code != errc::precondition_failed)
      return put;
  }
}

/// Claims the key for a leader, which fences off the writes of earlier leaders. The value is the
/// fencing token, followed by the leader's data.
quorate::result<quorate::revision> claim(quorate::client& store, const std::string& key,
                                         quorate::fencing_token token) {
  for (;;) {
    const auto now = store.get(key);
    if (!now)
      return now.error();
    if (*now && std::stoull((*now)->value) > token.value)
      return quorate::make_error(errc::not_leader, "A later leader has taken over.");
    const auto payload = *now ? (*now)->value.substr((*now)->value.find(' ')) : " ";
    const auto as_read = *now ? quorate::matches((*now)->revision) : quorate::absent;
    auto put = store.put(key, std::to_string(token.value) + payload, as_read);
    if (put || put.error().code != errc::precondition_failed)
      return put;
  }
}

int failed(const char* step, const quorate::error& error) {
  std::cerr << step << ": " << to_string(error) << '\n';
  return 1;
}

int read_and_write(quorate::client& client) {
  auto put = client.put("greeting", "hello");
  if (!put)
    return failed("put", put.error());
  auto got = client.get("greeting");
  if (!got)
    return failed("get", got.error());
  if (*got)
    std::cout << (*got)->value << ", written at revision " << (*got)->revision.value << '\n';
  auto erased = client.erase("greeting", quorate::matches(*put));
  if (!erased)
    return failed("erase", erased.error());

  if (auto late = client.put("greeting", "bye", quorate::matches(*put)); !late)
    std::cout << to_string(late.error()) << '\n'; // precondition_failed
  for (int i = 0; i < 3; ++i)
    if (auto added = add(client, "count", 5); !added)
      return failed("add", added.error());
  got = client.get("count");
  return got && *got && (*got)->value == "15" ? 0 : 1;
}

int many_keys(quorate::client& client) {
  for (const auto* key : {"job/5", "job/6"})
    if (auto put = client.put(key, "n2"); !put)
      return failed("put", put.error());
  auto jobs = client.range(quorate::prefix("job/"));
  if (!jobs)
    return failed("range", jobs.error());
  for (const auto& job : jobs->entries)
    std::cout << job.key << " has " << job.value << " since " << job.modified.value << '\n';

  auto erased = client.erase(quorate::erase_request{quorate::only("job/5")});
  if (!erased)
    return failed("erase", erased.error());
  quorate::range_options then;
  then.at = jobs->at;
  auto as_it_was = client.range(quorate::prefix("job/"), then);
  return as_it_was && as_it_was->entries.size() == 2 ? 0 : 1;
}

int all_or_nothing(quorate::client& client) {
  quorate::txn claim;
  claim.when = {quorate::is_absent("job/7")};
  claim.then = {quorate::put_request{"job/7", "n1"}, quorate::put_request{"busy/n1", "7"}};
  claim.otherwise = {quorate::range_request{quorate::only("job/7"), {}}};
  auto claimed = client.run(claim);
  if (!claimed)
    return failed("run", claimed.error());
  auto again = client.run(claim);
  if (!again || again->succeeded)
    return 1;
  const auto& there = std::get<quorate::range_result>(again->steps[0]);
  std::cout << there.entries[0].value << " has it\n";
  return claimed->succeeded && there.entries[0].modified == claimed->at ? 0 : 1;
}

int hear_of_changes(quorate::client& client) {
  auto jobs = client.watch(quorate::prefix("job/"));
  if (!jobs)
    return failed("watch", jobs.error());
  if (auto put = client.put("job/8", "n3"); !put)
    return failed("put", put.error());
  auto update = jobs->next();
  if (!update)
    return failed("next", update.error());
  for (const auto& event : update->events)
    std::cout << event.now.key << (event.erased ? " is gone" : " has " + event.now.value) << '\n';

  auto flags = quorate::watched_map::start(client, quorate::prefix("flag/"));
  if (!flags)
    return failed("watched_map", flags.error());
  auto put = client.put("flag/dark", "on");
  if (!put)
    return failed("put", put.error());
  if (auto shown = flags->wait_for(*put, 5s); !shown)
    return failed("wait_for", shown.error());
  const auto dark = flags->get("flag/dark");
  if (auto current = flags->is_current(); !current)
    std::cerr << "flags may be old: " << to_string(current.error()) << '\n';
  return dark && dark->value == "on" && update->events.size() == 1 ? 0 : 1;
}

int without_waiting(quorate::client& client) {
  std::future<quorate::result<quorate::revision>> first = client.async_put("a", "1");
  std::promise<bool> done;
  client.put("b", "2", quorate::any, [&](const quorate::result<quorate::revision>& put) {
    done.set_value(static_cast<bool>(put)); // On quorate's thread: must not block.
  });
  return first.get() && done.get_future().get() ? 0 : 1;
}

/// Counts changes of routes until it is stopped.
class routes {
public:
  explicit routes(quorate::client store) {
    watch_ = store.watch(quorate::prefix("route/"), {},
                         [this](const quorate::result<quorate::watch_update>& update) {
                           const std::lock_guard guard{mutex_};
                           changes_ += update ? update->events.size() : 0;
                         });
  }

  std::size_t stop() {
    std::optional<quorate::watch> last;
    {
      const std::lock_guard guard{mutex_};
      last.swap(watch_);
    }
    last.reset(); // Waits for the callback, which may lock `mutex_`, so it isn't held here.
    return changes_;
  }

private:
  std::mutex mutex_;
  std::size_t changes_ = 0;
  std::optional<quorate::watch> watch_;
};

int count_routes(quorate::client& client) {
  routes all{client};
  const auto put = client.put("route/a", "10.0.0.1");
  std::cout << all.stop() << " changes of routes so far\n";
  return put ? 0 : 1;
}

/// The leader's task. Returns false if another leader has taken over, or the task needs a retry.
bool plan(quorate::client& store, quorate::fencing_token token) {
  const auto mine = claim(store, "plan", token);
  if (!mine)
    return false;
  const auto text = std::to_string(token.value) + " n1 does everything";
  return static_cast<bool>(store.put("plan", text, quorate::matches(*mine)));
}

int work_as_leader(quorate::node& node) {
  auto store = node.client();
  auto task = node.run_on_leader({[](quorate::fencing_token) {}, [] {}});
  if (!task)
    return failed("run_on_leader", task.error());
  for (bool planned = false; !planned; std::this_thread::sleep_for(10ms))
    if (const auto token = task->token())
      planned = plan(store, *token);
  return plan(store, quorate::fencing_token{0}) ? 1 : 0; // A stale token is rejected.
}

int follow(quorate::node& node) {
  std::atomic<std::uint64_t> seen{0};
  quorate::subscription_options options;
  options.begin_with_snapshot = true;
  auto following = node.subscribe(
    [&](const quorate::membership_event& event) {
      if (const auto* table = std::get_if<quorate::nodes_view>(&event))
        std::cout << "the table has " << table->rows.size() << " nodes\n";
      if (const auto* change = std::get_if<quorate::transition>(&event))
        std::cout << to_string(change->event) << " by " << to_string(change->by) << '\n';
      seen = version_of(event).value;
    },
    options);
  const auto paused = node.membership().pause(1min, "the example");
  if (!paused)
    return failed("pause", paused.error());
  while (seen < paused->version.value)
    std::this_thread::sleep_for(1ms);
  return 0;
}

} // namespace

int main() {
  quorate::node_options options;
  options.name = "n1";
  options.in_memory = true;
  options.listen = "127.0.0.1:0";
  options.tick = 10ms;
  auto node = quorate::node::start(options);
  if (!node)
    return failed("start", node.error());
  if (auto founded = node->provision(); !founded)
    return failed("provision", founded.error());

  quorate::remote_options to;
  to.addresses = {node->address()};
  auto cluster = quorate::remote_cluster::connect(to);
  if (!cluster)
    return failed("connect", cluster.error());
  auto client = cluster->client();
  return read_and_write(client) + many_keys(client) + all_or_nothing(client)
         + hear_of_changes(client) + without_waiting(client) + count_routes(client)
         + work_as_leader(*node) + follow(*node);
}
