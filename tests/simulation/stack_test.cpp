// The guarantees of the public API under random faults, through the code of actors/. Each
// test has three members, a spare node and a remote client.
#include "tests/simulation/stack_run.hpp"

#include <map>
#include <set>

namespace simulation_test {
namespace {

TEST(stack, writes_take_effect_as_their_results_say) {
  expect_pass([](simulation& world) {
    std::map<std::string, errc> outcomes;
    revision acknowledged{};
    const auto put = [](procedure_call& call) -> result<std::string> {
      call.put(call.input(), "");
      return "";
    };
    stack_run stack{world};
    const auto service = [&](client store, const std::string& name) {
      stack.repeat(name, [&](int number) {
        const auto key = "key/" + std::to_string(number);
        const auto code = [](const auto& x) { return x ? errc::none : x.error().code; };
        outcomes[key] = errc::outcome_unknown;
        outcomes[key] = number % 2 == 0 ? code(store.put(key, "")) : code(store.call("put", key));
        const auto before = acknowledged;
        if (const auto status = store.status()) {
          EXPECT_GE(status->current.value, before.value) << "A read is stale.";
          acknowledged = std::max(acknowledged, status->current);
        }
        return outcomes[key] == errc::none;
      });
    };
    stack.run(service, {{"put", put}});
    std::map<std::string, std::uint64_t> writes;
    const auto stored = world.client().range(prefix("key/")).value();
    for (const auto& entry : stored.entries)
      writes[entry.key] = entry.version;
    for (const auto& [key, code] : outcomes) {
      EXPECT_GE(writes[key], code == errc::none ? 1U : 0U) << key;
      EXPECT_LE(writes[key], code == errc::none || code == errc::outcome_unknown ? 1U : 0U)
        << key << ' ' << to_string(code);
    }
    stack.stop_all();
  });
}

TEST(stack, watches_miss_no_event_and_caches_converge) {
  expect_pass([](simulation& world) {
    std::map<std::string, std::function<bool(std::uint64_t)>> is_current;
    stack_run stack{world};
    stack.run([&](client store, const std::string& name) {
      std::uint64_t seen = 0;
      const auto cache = watched_map::start(store, prefix("watched"));
      const auto peers = presence::announce(store, name);
      auto changes = store.watch(prefix("watched"));
      if (!cache || !peers || !changes)
        return;
      const background_load reader{
        0ms, [&] {
          const auto update = changes->next(1s);
          ASSERT_TRUE(update) << to_string(update.error());
          for (const auto& event : update->value_or(watch_update{}).events) {
            EXPECT_TRUE(seen == 0 || event.now.version == seen + 1) << name << " after " << seen;
            seen = event.now.version;
          }
        }};
      is_current[name] = [&](std::uint64_t version) {
        return seen == version && cache->get("watched").value_or(key_value{}).version == version
               && peers->others().size() == stack_names.size() - 1;
      };
      stack.repeat(name, [&](int) { return static_cast<bool>(store.put("watched", name)); });
    });
    const auto version = world.client().range(prefix("watched")).value().entries.at(0).version;
    for (const auto& name : stack_names)
      world.eventually([&] { return is_current[name](version); }, name + " stays outdated.");
    stack.stop_all();
  });
}

TEST(stack, a_lock_has_one_holder_at_a_time) {
  expect_pass([](simulation& world) {
    std::uint64_t highest_token = 0;
    stack_run stack{world};
    stack.run([&](client store, const std::string& name) {
      stack.repeat(name, [&](int) {
        const auto acquired = store.lock("lock", {4s, 8s});
        if (!acquired)
          return false;
        const auto token = acquired->token().value;
        highest_token = std::max(highest_token, token);
        sleep_for(200ms);
        const bool is_superseded = highest_token > token;
        EXPECT_FALSE(is_superseded && acquired->held()) << name;
        const auto written = store.run({{acquired->still_held()}, {put_request{"holder", name}}});
        EXPECT_FALSE(is_superseded && written && written->succeeded) << name;
        return written && written->succeeded;
      });
    });
    EXPECT_TRUE(world.client().lock("lock", {4s, 20s}));
    stack.stop_all();
  });
}

TEST(stack, shard_calls_run_at_most_once_at_the_owner) {
  expect_pass([](simulation& world) {
    std::set<std::string> handled;
    std::set<std::string> refused;
    stack_run stack{world};
    stack.run([&](client store, const std::string& name) {
      std::set<std::uint32_t> owned;
      shard_callbacks callbacks;
      callbacks.on_begin = [&](const shard& x) { EXPECT_TRUE(owned.insert(x.number).second); };
      callbacks.on_end = [&](const shard& x) { EXPECT_EQ(owned.erase(x.number), 1U); };
      callbacks.on_call = [&](incoming_call call) {
        const std::string id{call.input()};
        EXPECT_EQ(owned.count(call.owned_shard().number), 1U) << name << " handles call " << id;
        EXPECT_TRUE(handled.insert(id).second && refused.count(id) == 0) << id;
        static_cast<void>(store.run({{call.owned_shard().still_held}, {put_request{"call", id}}}));
        call.reply(id);
      };
      const auto set = name == "remote" ? shards::join(store, "set", {}, {8, 0})
                                        : shards::join(store, "set", callbacks, {8});
      if (!set)
        return;
      stack.repeat(name, [&](int number) {
        const auto id = std::to_string(number);
        const auto reply = set->call(std::to_string(world.random(12)), id, 3s);
        EXPECT_EQ(reply.value_or(id), id);
        if (!reply && reply.error().code != errc::outcome_unknown) {
          refused.insert(id);
          EXPECT_EQ(handled.count(id), 0U) << to_string(reply.error());
        }
        return static_cast<bool>(reply);
      });
    });
    const auto is_settled = [&] {
      const auto places = list_shards(world.client(), "set").value().at(0).shards;
      return std::none_of(places.begin(), places.end(),
                          [](const auto& x) { return x.waits() || x.moves(); });
    };
    world.eventually(is_settled, "A shard stays without its assigned owner.");
    stack.stop_all();
  });
}

TEST(stack, every_added_job_completes_with_the_result_of_its_last_attempt) {
  expect_pass([](simulation& world) {
    std::set<std::string> added;
    std::map<std::string, std::set<std::uint64_t>> tokens;
    stack_run stack{world};
    stack.run([&](client store, const std::string& name) {
      queue jobs{std::move(store), "jobs"};
      const auto workers = jobs.work(2, [&](const job& claimed) -> result<std::string> {
        EXPECT_TRUE(tokens[claimed.name].insert(claimed.token.value).second) << claimed.name;
        sleep_for(1ms * world.random(300));
        if (claimed.attempt == 1 && world.random(5) == 0)
          return make_error(errc::overloaded);
        return std::to_string(claimed.token.value);
      });
      if (!workers)
        return;
      stack.repeat(name, [&](int number) {
        const auto id = std::to_string(number);
        return jobs.add(id, "", {0, 1s * (number % 3)}) && added.insert(id).second;
      });
    });
    queue jobs{world.client(), "jobs"};
    world.eventually([&] { return jobs.list(job_state::waiting).value().jobs.empty(); },
                     "Jobs stay in the queue.");
    job_page page;
    do {
      page = jobs.list(job_state::done, page.next).value();
      for (const auto& done : page.jobs) {
        added.erase(done.name);
        EXPECT_EQ(done.value, std::to_string(*tokens.at(done.name).rbegin())) << done.name;
      }
    } while (!page.next.empty());
    EXPECT_EQ(added, std::set<std::string>{});
    stack.stop_all();
  });
}

} // namespace
} // namespace simulation_test
