// Six more user bugs, written without reading the simulator. Don't tune the faults on them.
#include "tests/simulation/user_bugs.hpp"

#include <quorate/quorate.hpp>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <thread>

namespace simulation_test {

namespace {

using namespace quorate;
using namespace std::chrono_literals;
using quorate::testing::simulation;

/// Runs a service on three processes. The load continues after the faults, and during the checks.
class held_out_trial {
public:
  explicit held_out_trial(simulation& world) : world_(world) {
    // nop
  }

  void run(const std::function<void(client, const std::string& name)>& service) {
    for (const auto* name : {"n1", "n2", "n3"})
      world_.start(name, [service](const node_options& options) {
        if (auto started = node::start(options))
          service(started->client(), options.name);
      });
    world_.run_with_faults(60s);
    std::this_thread::sleep_for(30s); // Leases expire, and interrupted work resumes.
    successful_.clear();
    world_.eventually([this] { return successful_.size() == 3; }, "The service doesn't recover.");
  }

  /// Calls `step` about once a second, with a unique id, after five seconds for the first start.
  void repeat(const std::string& name, const std::function<bool(const std::string& id)>& step) {
    for (;; std::this_thread::sleep_for(1ms * (500 + world_.random(1'000))))
      if (world_.elapsed() >= 5s && step(std::to_string(++steps_)))
        successful_.insert(name);
  }

  template <class Request>
  auto retry(Request request) -> decltype(request()) {
    decltype(request()) reply = make_error(errc::unreachable);
    world_.eventually([&] { return (reply = request()).has_value(); }, "A check gets no reply.");
    return reply;
  }

  std::vector<key_value> stored(const std::string& key_prefix) {
    return retry([&] { return world_.client().range(prefix(key_prefix)); })->entries;
  }

private:
  simulation& world_;
  std::set<std::string> successful_;
  int steps_ = 0;
};

/// A process deletes its lock key without checking that the key is still its own.
bool unchecked_unlock(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  bool has_deleted_foreign_lock = false;
  trial.run([&](client store, const std::string& name) {
    trial.repeat(name, [&](const std::string& id) {
      const auto expiry = store.grant(lock_options{}.ttl);
      if (!expiry)
        return false;
      const auto locked = store.run({{is_absent("lock")}, {put_request{"lock", id, expiry->id}}});
      if (!locked || !locked->succeeded)
        return false;
      std::this_thread::sleep_for(200ms); // The critical section.
      txn unlock{{}, {erase_request{only("lock"), true}}};
      if (is_fixed)
        unlock.when = {has_value("lock", id)};
      const auto unlocked = store.run(unlock);
      if (unlocked && unlocked->succeeded)
        for (const auto& deleted : std::get<erase_result>(unlocked->steps.front()).previous)
          has_deleted_foreign_lock |= deleted.value != id;
      return unlocked.has_value();
    });
  });
  return !has_deleted_foreign_lock;
}

/// A process registers itself under a lease, and doesn't register again when that lease is lost.
bool registration_not_restored(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  trial.run([&](client store, const std::string& name) {
    result<lease> alive = make_error(errc::lease_unknown);
    bool is_registered = false;
    trial.repeat(name, [&](const std::string& id) {
      if (!is_registered || (is_fixed && alive->remaining() == 0ms)) {
        alive = store.lease(10s);
        is_registered = alive && store.put(put_request{"service/" + id, name, alive->id()});
      }
      return is_registered;
    });
  });
  std::set<std::string> registered;
  for (const auto& entry : trial.stored("service/"))
    registered.insert(entry.value);
  return registered.size() == 3;
}

/// A cache lists its keys, and then watches from the present instead of from the list's revision.
bool gap_before_watch(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  std::map<std::string, std::set<std::string>> caches; // By process.
  trial.run([&](client store, const std::string& name) {
    const auto listed = store.range(prefix("route/"));
    if (!listed)
      return;
    auto& cache = caches[name] = {};
    for (const auto& entry : listed->entries)
      cache.insert(entry.key);
    auto changes = store.watch(prefix("route/"), {revision{is_fixed ? listed->at.value + 1 : 0}});
    if (!changes)
      return;
    trial.repeat(name, [&](const std::string& id) {
      auto update = changes->next(0ms);
      for (; update && *update; update = changes->next(0ms))
        for (const auto& event : (*update)->events)
          cache.insert(event.now.key);
      if (!update)
        std::exit(1); // The restart lists the keys again.
      return store.put("route/" + id, name).has_value();
    });
  });
  const auto routes = trial.stored("route/");
  std::this_thread::sleep_for(10s);
  return std::all_of(routes.begin(), routes.end(), [&](const key_value& x) {
    return caches["n1"].count(x.key) + caches["n2"].count(x.key) + caches["n3"].count(x.key) == 3;
  });
}

/// An owner fences its writes, but reuses its cache when a shard returns from another owner.
bool cache_outlives_ownership(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  trial.run([&](client store, const std::string& name) {
    std::mutex mutex;
    std::map<std::pair<std::string, std::uint64_t>, int> last_numbers;
    shard_callbacks callbacks;
    callbacks.on_call = [&](incoming_call call) {
      const auto& owned = call.owned_shard();
      const auto series = "invoice/" + std::string{call.key()} + "/";
      std::unique_lock guard{mutex};
      auto& last = last_numbers[{series, is_fixed ? owned.token.value : 0}];
      guard.unlock(); // Calls for one key run one at a time.
      if (last == 0) {
        const auto issued = store.range(prefix(series));
        if (!issued)
          return call.reply(issued.error());
        last = issued->entries.empty() ? 1'000 : std::stoi(issued->entries.back().value);
      }
      const auto number = std::to_string(++last); // A failed write leaves a gap, which is allowed.
      const auto saved = store.run({{owned.still_held}, {put_request{series + number, number}}});
      if (!saved || !saved->succeeded)
        return call.reply(saved ? make_error(errc::precondition_failed) : saved.error());
      call.reply(number);
    };
    if (const auto tenants = shards::join(store, "tenants", callbacks))
      trial.repeat(name, [&](const std::string&) {
        return tenants->call("tenant" + std::to_string(world.random(10)), "").has_value();
      });
  });
  const auto all = trial.stored("invoice/");
  return std::all_of(all.begin(), all.end(), [](const key_value& x) { return x.version == 1; });
}

/// A job handler is fenced and idempotent, but assumes that jobs run in the order of their arrival.
bool jobs_assumed_ordered(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  trial.run([&](client store, const std::string& name) {
    queue updates{store, "updates"};
    const auto workers = updates.work(2, [&](const job& update) -> result<std::string> {
      const auto order = update.name.substr(update.name.find('/') + 1);
      txn apply{{update.still_claimed, is_absent(update.name)},
                {put_request{update.name, order}, put_request{"status/" + order, update.value}}};
      if (is_fixed && update.value == "paid")
        apply.when.push_back(is_absent("shipped/" + order));
      const auto applied = store.run(apply);
      return applied ? result<std::string>{"applied"} : applied.error();
    });
    if (workers)
      trial.repeat(name, [&](const std::string& id) {
        if (!updates.add("paid/" + id, "paid"))
          return false;
        std::this_thread::sleep_for(1s); // The order is packed.
        return updates.add("shipped/" + id, "shipped").has_value();
      });
  });
  const auto shipped = trial.stored("shipped/");
  world.eventually([&] { return trial.stored("shipped/").size() > shipped.size(); }, "No job ran.");
  std::map<std::string, std::string> status;
  for (const auto& entry : trial.stored("status/"))
    status[entry.key] = entry.value;
  return std::all_of(shipped.begin(), shipped.end(),
                     [&](const key_value& x) { return status["status/" + x.value] == "shipped"; });
}

struct booking_state {
  bool is_booked = false;
  QUORATE_SCHEMA("booking", 1, is_booked)
};
struct booking_request {
  using reply = bool; ///< Whether the booking exists.
  bool is_query = false;
  QUORATE_SCHEMA("booking_request", 1, is_query)
};

/// A durable entity's handler sends a confirmation itself, before its transaction is committed.
bool side_effect_in_handler(simulation& world, bool is_fixed) {
  held_out_trial trial{world};
  std::set<std::string> mails; // The mail server, which drops duplicates.
  trial.run([&](const client& store, const std::string& name) {
    durable_behavior<booking_state> behavior;
    behavior.on<booking_request>([&](auto& self, const booking_request& x) {
      if (x.is_query)
        return self->is_booked;
      if (is_fixed)
        self.enqueue("mails", self.key(), "");
      else
        mails.insert(self.key());
      return self->is_booked = true;
    });
    const auto send_mail = [&](const job& mail) { return *mails.insert(mail.name).first; };
    const auto mailers = queue{store, "mails"}.work(2, send_mail);
    const auto bookings = durable_entities::join(store, "seats", behavior);
    if (mailers && bookings)
      trial.repeat(name, [&](const std::string& id) {
        return bookings->request(id, booking_request{}, {id}).has_value();
      });
  });
  const auto confirmed = mails;
  world.eventually([&] { return mails.size() > confirmed.size(); }, "No mails are sent.");
  auto set = trial.retry([&] { return durable_entities::connect(world.client(), "seats"); });
  return std::all_of(confirmed.begin(), confirmed.end(), [&](const std::string& id) {
    return *trial.retry([&] { return set->request(id, booking_request{true}); });
  });
}

} // namespace

std::vector<user_bug> held_out_bugs() {
  return {{"unchecked_unlock", "A process deleted another's lock.", unchecked_unlock},
          {"registration_not_restored", "A process isn't registered.", registration_not_restored},
          {"gap_before_watch", "A cache lacks a route.", gap_before_watch},
          {"cache_outlives_ownership", "An invoice number was reused.", cache_outlives_ownership},
          {"jobs_assumed_ordered", "A shipped order's status was reverted.", jobs_assumed_ordered},
          {"side_effect_in_handler", "A confirmed booking is missing.", side_effect_in_handler}};
}

} // namespace simulation_test
