// Processes that share shards, on one real store: a seed draws delays, lost answers and faults, and
// every call of a user is checked. The cluster itself doesn't fail here; the simulator plays that.
//
// Thread safety: none.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/sharding/participant.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/watches.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

/// How callbacks behave.
struct callback_faults {
  std::uint64_t call_ms_max = 5;
  std::uint64_t hang_percent = 0; ///< They return after `patience_ms` only.
  std::uint64_t fail_percent = 0;
};

struct world_options {
  std::uint32_t shards = 16;
  std::uint64_t ttl_ms = 3'000;
  std::uint64_t lost_percent = 0; ///< Answers that never come.
  callback_faults users;
};

class world;

/// What a user was told of a shard.
struct running_shard {
  revision token{};
  lease_id lease{}; ///< On which it hangs.
};

/// A process from its start to its end.
class process {
public:
  process(world& sim, std::string name, std::uint32_t weight);

  /// Returns when everything that it had is given back, or the time is over.
  void drain();
  /// It does nothing for so long; what arrives waits.
  void freeze(std::uint64_t for_ms);
  /// Nothing leaves and nothing arrives for so long.
  void partition(std::uint64_t for_ms);
  /// Whether all of its callbacks throw.
  void set_broken(bool is_broken) noexcept {
    is_broken_ = is_broken;
  }
  /// Passes an event to the participant, and performs the effects.
  void apply(const std::function<void(participant&)>& event) {
    event(participant_);
    run_effects();
  }
  /// Fails all of its watches, as a restore does.
  void lose_history();

  const std::string& name() const noexcept {
    return name_;
  }
  const participant& state() const noexcept {
    return participant_;
  }
  /// The shards that its user works on.
  const std::map<std::uint32_t, running_shard>& running_shards() const noexcept {
    return running_;
  }
  bool is_drained() const;
  std::size_t requests() const noexcept {
    return requests_;
  }
  set_id set() const noexcept {
    return set_;
  }

private:
  friend class world;

  void wake();
  void run_effects();
  using reply_handler = std::function<void(process&, store_response)>;
  void send(const request& sent, const reply_handler& then);
  void call_user(const participant::user_callback& callback);
  void finish_callback(const participant::user_callback& x, bool failed);

  world& world_;
  std::string name_;
  participant participant_;
  set_id set_;
  kv::watcher_id watcher_;
  bool is_alive_ = true;
  bool is_draining_ = false;
  bool is_broken_ = false;
  std::set<kv::watch_id> watches_;
  std::uint64_t frozen_until_ms_ = 0;
  std::uint64_t partitioned_until_ms_ = 0;
  std::uint64_t wakeup_ms_ = never;
  std::map<std::uint32_t, running_shard> running_;
  std::size_t requests_ = 0;
};

class world {
public:
  world(std::uint64_t seed, world_options options);

  process& start(const std::string& name, std::uint32_t weight = 1);
  /// At once, without a word to anybody.
  void kill(const std::string& name);
  bool has(const std::string& name) const {
    return processes_.count(name) != 0;
  }
  process& process_named(const std::string& name) {
    return *processes_.at(name);
  }
  std::vector<std::string> names() const;

  /// From now on no answer is lost, and no callback hangs or fails.
  void stop_faults() noexcept {
    options_.lost_percent = options_.users.hang_percent = options_.users.fail_percent = 0;
  }
  /// All keys with their values, for whoever reads about a failure.
  std::string keys() const;

  /// Changes the store as an operator does.
  void write(kv::txn_step step);

  void run_for(std::uint64_t ms);
  /// Returns how long it took; nothing if it didn't come true in time.
  std::optional<std::uint64_t> run_until(const std::function<bool()>& condition,
                                         std::uint64_t timeout_ms);
  /// Whether each shard is worked on by one process, and all have their part.
  bool is_settled() const;

  std::uint64_t now_ms() const noexcept {
    return now_us_ / 1'000;
  }
  base::random& rng() noexcept {
    return rng_;
  }
  kv::store& store() noexcept {
    return store_;
  }
  /// How often users were told that a shard begins.
  std::size_t shard_starts() const noexcept {
    return shard_starts_;
  }
  /// Of all processes that have ever been: requests, answers and events, as they are encoded.
  std::size_t bytes() const noexcept {
    return bytes_;
  }
  std::size_t requests() const noexcept {
    return requests_;
  }

private:
  friend class process;

  void schedule(std::uint64_t delay_us, std::function<void()> action);
  void schedule(const process& target, std::uint64_t delay_us,
                std::function<void(process&)> action);
  store_response execute(const request& sent);
  store_response execute_now(const request& sent);
  void deliver_watch_events();
  void expire_leases();
  void check_begin(const process& owner, std::uint32_t number, revision token);

  world_options options_;
  base::random rng_;
  kv::store store_;
  kv::watches watches_;
  std::map<lease_id, std::uint64_t> leases_; ///< Until when, as the leader counts.
  std::map<std::string, std::unique_ptr<process>> processes_;
  std::vector<std::unique_ptr<process>> dead_processes_;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::map<kv::watcher_id, process*> watchers_;
  std::map<kv::watcher_id, std::uint64_t> last_delivery_us_; ///< Events arrive in order.
  std::map<std::uint32_t, revision> newest_tokens_;
  std::uint64_t now_us_ = 1'000'000;
  std::uint64_t last_watcher_ = 0;
  std::size_t shard_starts_ = 0;
  std::size_t bytes_ = 0;
  std::size_t requests_ = 0;
};

} // namespace quorate::sharding
