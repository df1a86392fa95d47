// Runs random handler programs on a `testing::durable_set` and on a cluster, and compares the
// replies, states, stored items, outputs, logs and problems after each step.
#include "tests/simulation/handler_programs.hpp"
#include "tests/simulation/helpers.hpp"

#include <quorate/testing/durable_set.hpp>

#include <future>
#include <map>
#include <set>

namespace handler_programs {
namespace {

using namespace simulation_test;

/// Makes an entity of `peers` ask an entity of `subjects`.
struct relay {
  std::string key{};
  int routine = 0;
  QUORATE_SCHEMA("relay", 1, key, routine)
};

struct relay_wait {
  std::string key{};
  await_change awaited{};
  QUORATE_SCHEMA("relay_wait", 1, key, awaited)
};

/// Returns the outcome of a peer or a worker. A test can't pass an exception to `reply`.
result<echo> outside_outcome(const routine& asked) {
  return routine{{}, std::min(asked.end, ending::error)}.finish();
}

/// Returns sorted lines, because ids and the order of the entities aren't specified.
std::string describe_items(const std::vector<durable_item>& items, durable_item_kind kind) {
  std::multimap<std::string, std::string> lines;
  for (const auto& item : items) {
    const auto slot = item.time_ms == 0
                        ? 0
                        : slot_at(std::chrono::system_clock::time_point{1ms * item.time_ms});
    const auto line = without_ids(item.key + ' ' + item.type + ' ' + item.reminder + ' ' + item.note
                                  + " slot " + std::to_string(slot) + " attempts "
                                  + std::to_string(item.attempts) + ' ' + item.cause + ' '
                                  + item.table + item.row_key + item.json + '\n');
    lines.emplace(kind == durable_item_kind::message ? item.key : line, line);
  }
  std::string out;
  for (const auto& [order, line] : lines)
    out += line;
  return out;
}

/// Three hosts of a program, with peers and workers that reply when `answer` lets them.
class hosted_program {
public:
  hosted_program(simulation& world, const program& code)
    : code_(code),
      gates_(code.routines.size()) {
    for (const auto& name : three_names)
      world.start(name, [this, &world](const node_options& options) {
        with_client(world, options, false, [&](const client& store) { host(world, store); });
      });
    sleep_for(5s);
  }

  void answer(int routine) {
    if (received.count(routine) != 0 && answered_.insert(routine).second)
      gates_.at(routine).set_value();
  }

  std::set<int> received;                     ///< The routines that peers and workers have got.
  std::map<std::string, std::string> relayed; ///< The outcome for each peer and waiter.
  std::multiset<std::string> problems;
  std::multiset<std::string> log;

private:
  result<echo> wait_for_answer(const invoke& asked) {
    EXPECT_TRUE(received.insert(asked.routine).second);
    gates_.at(asked.routine).get_future().wait();
    return outside_outcome(code_.routines.at(asked.routine));
  }

  void host(simulation& world, const client& store) {
    auto options = code_.options;
    options.on_problem = [this](const std::string&, const error& reason) {
      problems.insert(without_ids(to_string(reason)));
    };
    options.on_committed_call = [this](const committed_call& x) {
      log.insert(x.log.begin(), x.log.end());
    };
    const auto subject_host = durable_entities::join(store, subjects, code_.behavior(), options)
                                .value();
    const auto record_outcome = [this](entity& self, const result<echo>& x) {
      relayed[self.key()] = describe(x);
    };
    durable_behavior<journal> peer;
    peer.on<invoke>([this](entity&, const invoke& x) { return wait_for_answer(x); })
      .on<touch>([](entity&, const touch&) {})
      .on<relay>([](entity& self, const relay& x) { self.ask(subjects[x.key], invoke{x.routine}); })
      .on<relay_wait>(
        [](entity& self, const relay_wait& x) { self.ask(subjects[x.key], x.awaited); })
      .on_reply<invoke>(record_outcome)
      .on_reply<await_change>(record_outcome);
    options.on_problem = [](const std::string&, const error&) {};
    options.attempts_max = 1;
    options.shards.count = 1;
    options.shards.patience = 1h;
    const auto peer_host = durable_entities::join(store, peers, peer, options).value();
    const auto work = [this](const job&, const invoke& x) { return wait_for_answer(x); };
    const auto workers = chores.work(store, 200, work, {1}).value();
    world.wait_for_stop();
  }

  const program& code_;
  std::vector<std::promise<void>> gates_;
  std::set<int> answered_;
};

class comparison_run {
public:
  explicit comparison_run(simulation& world)
    : world_(world),
      code_(generate([&](int bound) { return static_cast<int>(world.random(bound)); })),
      cluster_(world, code_),
      subjects_(durable_entities::connect(world.client(), "subjects").value()),
      peers_(durable_entities::connect(world.client(), "peers").value()),
      model_(subjects, code_.behavior(), code_.options) {
    // nop
  }

  void run() {
    int slot = 0;
    for (const auto& next : code_.steps) {
      model_.advance((next.slot - slot) * slot_length);
      slot = next.slot;
      std::this_thread::sleep_until(start_of(slot));
      if (!model_.items(durable_item_kind::message).empty())
        update_senders(slot);
      perform(next);
      std::this_thread::sleep_until(start_of(slot) + settling_time);
      compare();
      if (!model_.items(durable_item_kind::message).empty())
        update_senders(-slot);
    }
  }

private:
  /// Covers a step's chain of commits with three slow syncs, which take up to 50 ms each.
  static constexpr auto settling_time = slot_length * 2 / 3;

  /// Messages of different senders have no specified order: a blocked inbox sorts them by the last
  /// revision that each sender's host has seen. A write on each host makes that the order of time.
  void update_senders(int unique_number) {
    const auto id = std::to_string(unique_number);
    peers_.request("any", touch{}, {id}).value();
    model_.request("any", touch{}, id).value();
    for (const std::string key : {"a", "b"}) {
      auto neighbor = key + '+';
      while (subjects_.sharding().shard_of(neighbor) != subjects_.sharding().shard_of(key))
        neighbor += '+';
      subjects_.request(neighbor, touch{}, {id}).value();
    }
  }

  void perform(const step& next) {
    const invoke message{next.routine};
    const auto number = std::to_string(next.routine);
    world_.note("slot " + std::to_string(next.slot) + ": routine " + number + " of " + next.key);
    if (next.action == step::kind::request) {
      EXPECT_EQ(describe(model_.request(subjects[next.key], message, next.idempotency_key)),
                describe(subjects_.request(subjects[next.key], message, {next.idempotency_key})));
    } else if (next.action == step::kind::deliver) {
      peers_.request(number, relay{next.key, next.routine}).value();
      std::this_thread::sleep_until(start_of(next.slot) + settling_time);
      const auto outcome = model_.deliver(next.key, message, number, "peers");
      const bool waits = !outcome && outcome.error().code == errc::deadline_exceeded;
      EXPECT_EQ(waits ? "" : describe(outcome), cluster_.relayed[number]);
    } else if (next.action != step::kind::answer) {
      start_waiting(next);
    } else {
      cluster_.answer(next.routine);
      for (const auto& sent : model_.sent<invoke>())
        if (sent.message.routine == next.routine)
          model_.reply<invoke>(next.key, outside_outcome(code_.routines.at(next.routine)),
                               sent.key);
    }
  }

  void start_waiting(const step& next) {
    const auto name = "waiter " + std::to_string(next.slot);
    if (next.action == step::kind::waiting_question) {
      peers_.request(name, relay_wait{next.key, next.awaited}).value();
      waiters_.emplace(name, model_.start_question(next.key, next.awaited, name, "peers"));
      return;
    }
    subjects_.request(
      subjects[next.key], next.awaited, {{}, 1h},
      [this, name](const result<echo>& x) { cluster_.relayed[name] = describe(x); });
    waiters_.emplace(name, model_.start_request(next.key, next.awaited, {{}, 1h}));
  }

  void compare() {
    using kind = durable_item_kind;
    for (const auto& [name, outcome] : waiters_)
      EXPECT_EQ(outcome.is_waiting() ? "" : describe(outcome.get()), cluster_.relayed[name])
        << name;
    EXPECT_THAT(std::multiset(model_.log().begin(), model_.log().end()),
                ::testing::ContainerEq(cluster_.log));
    for (const auto listed :
         {kind::state, kind::reminder, kind::message, kind::dead_letter, kind::question, kind::row})
      EXPECT_EQ(describe_items(model_.items(listed), listed),
                describe_items(
                  list_durable_items(world_.client(), "subjects", listed).value().items, listed));
    std::set<int> sent;
    for (const auto& each : model_.sent<invoke>())
      if (each.set != subjects.name)
        sent.insert(each.message.routine);
    EXPECT_EQ(sent, cluster_.received);
    std::multiset<std::string> problems;
    for (const auto& each : model_.problems())
      if (each.message.find("The test's reply") == std::string::npos)
        problems.insert(without_ids(to_string(each)));
    EXPECT_THAT(problems, ::testing::ContainerEq(cluster_.problems));
  }

  simulation& world_;
  const program code_;
  hosted_program cluster_;
  const durable_entities subjects_;
  const durable_entities peers_;
  durable_set<journal> model_;
  std::map<std::string, pending_reply<echo>> waiters_;
};

TEST(durable_differential, a_durable_set_behaves_like_a_cluster) {
  std::optional<comparison_run> current; // Outlives the seed, whose handlers still wait at its end.
  expect_pass([&](simulation& world) { current.emplace(world).run(); }, 5);
}

} // namespace
} // namespace handler_programs
