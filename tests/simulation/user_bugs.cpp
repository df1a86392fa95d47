#include "tests/simulation/user_bugs.hpp"

#include <quorate/quorate.hpp>

#include <algorithm>
#include <string>
#include <thread>
#include <utility>

namespace simulation_test {

namespace {

using namespace quorate;
using namespace std::chrono_literals;
using quorate::testing::simulation;

/// Runs a service on three processes, under faults and then without load.
class bug_trial {
public:
  explicit bug_trial(simulation& world) : world_(world) {
    // nop
  }

  void run(const std::function<void(client)>& service) {
    for (const auto* name : {"n1", "n2", "n3"})
      world_.start(name, [service](node_options options) {
        options.work_lease = options.deadline = 2s;
        auto started = node::start(options).value();
        service(started.client());
      });
    quorate::testing::fault_options faults;
    faults.interval = 1s;
    faults.duration_max = 7s;
    world_.run_with_faults(30s, faults);
    world_.eventually([this, before = steps_done_] { return steps_done_ > before + 3; },
                      "The service doesn't recover.");
    has_load_ = false;
    std::this_thread::sleep_for(1s);
  }

  /// Calls `step` about once a second, with a unique id.
  void repeat(const std::function<void(const std::string& id)>& step) {
    for (; has_load_; ++steps_done_) {
      step(std::to_string(++steps_started_));
      std::this_thread::sleep_for(1ms * (500 + world_.random(1'000)));
    }
    world_.wait_for_stop();
  }

  std::vector<key_value> stored(const std::string& key_prefix) {
    return world_.client().range(prefix(key_prefix)).value().entries;
  }

  bool was_each_written_once(const std::string& key_prefix) {
    const auto entries = stored(key_prefix);
    return std::all_of(entries.begin(), entries.end(),
                       [](const key_value& x) { return x.version == 1; });
  }

private:
  simulation& world_;
  bool has_load_ = true;
  int steps_started_ = 0;
  int steps_done_ = 0;
};

/// A shard's owner increments a counter without `still_held`.
bool unfenced_write(simulation& world, bool is_fixed) {
  bug_trial trial{world};
  trial.run([&](client store) {
    const auto counters = shards::join(store, "counters", {}, {3});
    if (!counters)
      return;
    trial.repeat([&](const std::string&) {
      for (const auto& owned : counters->owned()) {
        const auto key = "count/" + std::to_string(owned.number);
        const auto before = store.get(key);
        if (!before)
          continue;
        txn write;
        if (is_fixed)
          write.when = {owned.still_held};
        write.then = {
          put_request{key, std::to_string(*before ? std::stoi((*before)->value) + 1 : 1)}};
        static_cast<void>(store.run(write));
      }
    });
  });
  const auto counts = trial.stored("count/");
  return std::all_of(counts.begin(), counts.end(),
                     [](const key_value& x) { return std::stoull(x.value) == x.version; });
}

/// A job handler is fenced, but repeats its effect when the job runs again.
bool handler_not_idempotent(simulation& world, bool is_fixed) {
  bug_trial trial{world};
  trial.run([&](client store) {
    queue invoices{store, "invoices"};
    const auto workers = invoices.work(2, [&](const job& invoice) -> result<std::string> {
      txn charge{{invoice.still_claimed}, {put_request{"charge/" + invoice.name, "10"}}};
      if (is_fixed)
        charge.when.push_back(is_absent("charge/" + invoice.name));
      if (const auto charged = store.run(charge); !charged)
        return charged.error();
      return "charged";
    });
    if (workers)
      trial.repeat([&](const std::string& id) { static_cast<void>(invoices.add(id, "")); });
  });
  queue invoices{world.client(), "invoices"};
  world.eventually([&] { return invoices.list(job_state::waiting).value().jobs.empty(); },
                   "Jobs stay in the queue.");
  return trial.was_each_written_once("charge/");
}

/// A client takes `outcome_unknown` for a failure, and repeats the write.
bool blind_retry(simulation& world, bool is_fixed) {
  bug_trial trial{world};
  trial.run([&](client store) {
    trial.repeat([&](const std::string& id) {
      for (;; std::this_thread::sleep_for(100ms)) {
        const auto paid = store.put("payment/" + id, "10", is_fixed ? absent : any);
        if (paid || paid.error().code == errc::precondition_failed)
          return;
      }
    });
  });
  return trial.was_each_written_once("payment/");
}

/// A call handler replies before its write is committed.
bool early_acknowledgement(simulation& world, bool is_fixed) {
  bug_trial trial{world};
  std::vector<std::string> acknowledged;
  trial.run([&](client store) {
    shard_callbacks callbacks;
    callbacks.on_call = [&](incoming_call call) {
      auto saved = store.async_put(std::string{call.key()}, "text");
      if (is_fixed && !saved.get())
        return call.reply(make_error(errc::outcome_unknown));
      call.reply("saved");
    };
    const auto notes = shards::join(store, "notes", callbacks, {3});
    if (notes)
      trial.repeat([&](const std::string& id) {
        if (notes->call("note/" + id, ""))
          acknowledged.push_back("note/" + id);
      });
  });
  const auto expected = acknowledged;
  const auto notes = trial.stored("note/");
  return std::all_of(expected.begin(), expected.end(), [&](const std::string& key) {
    return std::any_of(notes.begin(), notes.end(),
                       [&](const key_value& x) { return x.key == key; });
  });
}

/// An order and its job are two writes instead of one transaction.
bool dual_write(simulation& world, bool is_fixed) {
  bug_trial trial{world};
  trial.run([&](client store) {
    queue shipments{store, "shipments"};
    trial.repeat([&](const std::string& id) {
      txn order{{}, {put_request{"order/" + id, "book"}}};
      if (is_fixed)
        world.require(static_cast<bool>(enqueue(order, "shipments", id, "")), "enqueue failed.");
      while (!store.run(order) || (!is_fixed && !shipments.add(id, "")))
        std::this_thread::sleep_for(100ms);
    });
  });
  const auto orders = trial.stored("order/").size();
  return queue{world.client(), "shipments"}.list(job_state::waiting).value().jobs.size() >= orders;
}

/// An elected process writes to another database, which doesn't check the fencing token. All
/// options have their defaults.
bool unfenced_external_write(simulation& world, bool is_fixed) {
  std::uint64_t row_token = 0;
  bool is_ordered = true;
  int writes = 0;
  const auto write_row = [&](std::uint64_t token) {
    std::this_thread::sleep_for(2ms);
    if (is_fixed && token < row_token)
      return;
    is_ordered &= token >= std::exchange(row_token, token);
    ++writes;
  };
  for (const auto* name : {"n1", "n2", "n3"})
    world.start(name, [&](const node_options& options) {
      auto started = node::start(options).value();
      election writer{started.client(), "writer"};
      for (;; std::this_thread::sleep_for(500ms))
        if (const auto elected = writer.campaign(options.name))
          for (; elected->held(); std::this_thread::sleep_for(500ms))
            write_row(elected->token().value);
    });
  world.run_with_faults(60s);
  world.eventually([&, before = writes] { return writes > before + 3; },
                   "The service doesn't recover.");
  return is_ordered;
}

} // namespace

std::vector<user_bug> user_bugs() {
  return {
    {"unfenced_write", "An increment was lost.", unfenced_write},
    {"handler_not_idempotent", "An invoice was charged twice.", handler_not_idempotent},
    {"blind_retry", "A payment was made twice.", blind_retry},
    {"early_acknowledgement", "An acknowledged note is missing.", early_acknowledgement},
    {"dual_write", "An order has no shipment.", dual_write},
    {"unfenced_external_write", "A deposed leader overwrote a row.", unfenced_external_write}};
}

} // namespace simulation_test
