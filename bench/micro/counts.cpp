// Prints what 1,000 operations cost in log entries, key writes, log bytes, reads and allocations,
// as members of a JSON object for scripts/bench-regress. An entity engine or a job dispatcher runs
// on one store in virtual time, so the counts are the same in each run.
#include "runtime/base/text/hex.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/validation.hpp"
#include "runtime/kv/watches.hpp"
#include "runtime/queues/dispatcher.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <new>

namespace quorate::micro {

namespace {

constexpr std::uint64_t batch_size = 50;
constexpr std::uint64_t batch_count = 20;
constexpr std::uint64_t wall_ms = 1'700'000'000'000;

std::uint64_t allocation_count = 0;

/// A store whose changes are encoded and decoded as in the log.
struct counting_store {
  counting_store() {
    content.enable_history();
  }

  kv::command append(const shared_bytes& entry) {
    ++entries;
    log_bytes += entry.size();
    return kv::read_command(entry).value();
  }
  kv::change_result write(kv::change change) {
    auto entry = append(
      kv::make_change_request({kv::session_id{1}, 1, 1, std::move(change)}).command);
    return content.execute(std::move(std::get<kv::session_change>(entry.content).content));
  }
  kv::store_reply read(const kv::store_request& request) {
    quorum_reads += kv::consistency_of(request) == kv::consistency::linearizable ? 1 : 0;
    if (const auto* range = std::get_if<kv::range_request>(&request))
      return kv::range_reply{content.range(range->query).value(), content.current_revision()};
    const auto& transaction = std::get<kv::txn_read_request>(request).transaction;
    return kv::txn_read_reply{content.execute_read_only_txn(transaction).value(),
                              content.current_revision()};
  }
  std::map<std::string, std::uint64_t> counts() const {
    return {{"allocations", allocation_count},
            {"entries", entries},
            {"key_writes", content.put_count() + content.deletion_count()},
            {"log_bytes", log_bytes},
            {"quorum_reads", quorum_reads}};
  }

  kv::store content;
  std::uint64_t entries = 0;
  std::uint64_t log_bytes = 0;
  std::uint64_t quorum_reads = 0;
};

/// Each handler call except `read` changes a state of 200 bytes, and `send` also sends a message.
/// With `idle`, each operation after the first batch is a second without requests.
class entity_load {
public:
  entity_load(const char* message, bool has_keys) : message_(message), has_keys_(has_keys) {
    engine_.set_time({steady_ms_, wall_ms});
    for (std::uint32_t shard = 0; shard < durable::engine_options{}.shard_count; ++shard) {
      const auto claim = txns::put(sharding::shard_keys{"set"}.ownership_key(shard), "owner");
      engine_.acquire(shard, store.write(txns::single_block_txn({{}, {claim}, {}})).at_revision);
    }
  }

  void run_batch() {
    if (message_.view() == "idle" && last_number_ != 0)
      return stay_idle(batch_size * 1'000);
    for (std::uint64_t entity = 0; entity < batch_size; ++entity) {
      const durable::call_id call{++last_number_};
      engine_.request(call, std::to_string(entity),
                      {has_keys_ ? base::fixed_hex(call.value, 36) : "", message_}, durable::never);
    }
    settle();
  }

  counting_store store;

private:
  void stay_idle(std::uint64_t duration_ms) {
    const auto end_ms = steady_ms_ + duration_ms;
    while (engine_.due_ms() <= end_ms) {
      steady_ms_ = std::max(steady_ms_ + 1, engine_.due_ms());
      engine_.set_time({steady_ms_, wall_ms + steady_ms_ - 1});
      settle();
    }
    steady_ms_ = std::max(steady_ms_, end_ms);
  }

  void settle() {
    do
      run_handlers();
    while (perform_effects());
  }

  void run_handlers() {
    while (const auto next = engine_.next_invocation()) {
      durable::handler_result outcome;
      if (next->message.view() != "read")
        outcome.state = base::fixed_hex(++last_number_, 200);
      if (next->message.view() == "send")
        outcome.messages.push_back({"set", "receiver" + next->key, "add"});
      engine_.finished(next->activation, std::move(outcome));
    }
  }

  bool perform_effects() {
    auto effects = engine_.take_effects();
    QUORATE_CHECK(effects.problems.empty());
    for (auto& watch : effects.opened_watches)
      watches_.start(kv::watcher_id{1}, std::move(watch), store.content);
    for (auto& [id, request] : effects.requests)
      if (auto* change = std::get_if<kv::change>(&request.content))
        engine_.on_reply(id, kv::store_reply{store.write(std::move(*change))});
      else
        engine_.on_reply(id, store.read(std::get<kv::store_request>(request.content)));
    watches_.scan(store.content);
    for (const auto& each : watches_.take_updates())
      if (const auto* batch = std::get_if<kv::watch_batch>(&each.update)) {
        engine_.on_watch(batch->id, *batch);
        watches_.acknowledge_batch(each.recipient, batch->id);
      }
    return !effects.requests.empty() || engine_.has_runnable();
  }

  const shared_bytes message_;
  const bool has_keys_;
  durable::engine engine_{{"set"}, base::random{1}};
  kv::watches watches_;
  std::uint64_t last_number_ = 0;
  std::uint64_t steady_ms_ = 1;
};

/// One worker claims each batch of jobs, and completes the batch with its next poll.
class job_load {
public:
  job_load() {
    poll_.queue = poll_.worker = "jobs";
    poll_.lease = store.write(kv::lease_grant{lease_id{1}, 10'000}).lease;
    poll_.free_slots = batch_size;
  }

  void run_batch() {
    const queues::queue_keys keys{poll_.queue};
    const std::string value(100, 'x');
    txns::txn_builder added;
    for (std::uint64_t index = 0; index < batch_size; ++index)
      added.add(queues::add_job(keys, base::fixed_hex(++last_job_, 12), {0, 0, 0, value}, 0));
    store.write(std::move(added).build());
    const auto reply = poll();
    QUORATE_CHECK(reply.jobs.size() == batch_size);
    poll_.last_received_token = reply.last_received_token;
    poll_.results.clear();
    for (const auto& job : reply.jobs)
      poll_.results.push_back({job.claim, kv::attempt_outcome::done, "done"});
  }

  counting_store store;

private:
  queues::leader_state leader() const {
    return {store.content, log_index{store.entries}, 1, wall_ms};
  }

  kv::poll_reply poll() {
    ++poll_.sequence;
    dispatcher_.handle_poll({}, poll_, leader());
    for (;;) {
      std::vector<kv::command> proposed;
      dispatcher_.update_index(leader());
      dispatcher_.step(leader(), [&](kv::dispatch changes) {
        proposed.push_back(store.append(kv::make_job_dispatch_entry(std::move(changes))));
        return log_index{store.entries};
      });
      for (auto& entry : proposed)
        store.content.execute(std::move(std::get<kv::dispatch>(entry.content)));
      if (auto replies = dispatcher_.take_replies(); !replies.empty())
        return std::move(replies.front().reply).value();
    }
  }

  queues::dispatcher dispatcher_{{}, base::random{1}, leader()};
  kv::poll_request poll_;
  std::uint64_t last_job_ = 0;
};

/// The first batch activates the entities or indexes the queue, and isn't counted.
template <class Load>
void print_counts(const char* name, Load load) {
  load.run_batch();
  const auto before = load.store.counts();
  for (std::uint64_t batch = 0; batch < batch_count; ++batch)
    load.run_batch();
  for (const auto& [what, count] : load.store.counts())
    std::cout << "    \"" << name << '/' << what << "\": " << count - before.at(what) << ",\n";
}

} // namespace

} // namespace quorate::micro

// Not inlined, because GCC would warn that `free` gets a pointer from `new`.
[[gnu::noinline]] void* operator new(std::size_t bytes) {
  ++quorate::micro::allocation_count;
  if (void* block = std::malloc(bytes))
    return block;
  throw std::bad_alloc{};
}

[[gnu::noinline]] void operator delete(void* block) noexcept {
  std::free(block);
}

[[gnu::noinline]] void operator delete(void* block, std::size_t) noexcept {
  std::free(block);
}

int main() {
  using namespace quorate::micro;
  print_counts("request", entity_load{"add", false});
  print_counts("request_with_key", entity_load{"add", true});
  print_counts("request_and_message", entity_load{"send", false});
  print_counts("read", entity_load{"read", false});
  print_counts("idle_second", entity_load{"idle", false});
  print_counts("job", job_load{});
}
