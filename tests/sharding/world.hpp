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
struct user_habits {
  std::uint64_t call_ms_max = 5;
  std::uint64_t hang_percent = 0; ///< They return after `patience_ms` only.
  std::uint64_t fail_percent = 0;
};

struct world_options {
  std::uint32_t shards = 16;
  std::uint64_t ttl_ms = 3'000;
  std::uint64_t lost_percent = 0; ///< Answers that never come.
  user_habits users;
};

class world;

/// What a user was told of a shard.
struct begun_shard {
  revision token{};
  lease_id lease{}; ///< On which it hangs.
};

/// A process from its start to its end.
class process {
public:
  process(world& in, std::string name, std::uint32_t weight);

  /// Returns when everything that it had is given back, or the time is over.
  void drain();
  /// It does nothing for so long; what arrives waits.
  void freeze(std::uint64_t for_ms);
  /// Nothing leaves and nothing arrives for so long.
  void cut_off(std::uint64_t for_ms);
  /// Whether all of its callbacks throw.
  void set_broken(bool is_broken) noexcept {
    is_broken_ = is_broken;
  }
  /// Passes an event to the participant, and performs the effects.
  void tell(const std::function<void(participant&)>& event) {
    event(work_);
    act();
  }
  /// Fails all of its watches, as a restore does.
  void lose_history();

  const std::string& name() const noexcept {
    return name_;
  }
  const participant& work() const noexcept {
    return work_;
  }
  /// The shards that its user works on.
  const std::map<std::uint32_t, begun_shard>& begun() const noexcept {
    return begun_;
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
  void act();
  using taker = std::function<void(process&, store_response)>;
  void send(const request& what, const taker& then);
  void call_user(const participant::user_callback& x);
  void return_from(const participant::user_callback& x, bool failed);

  world& world_;
  std::string name_;
  participant work_;
  set_id set_;
  kv::watcher_id watcher_;
  bool exists_ = true;
  bool drains_ = false;
  bool is_broken_ = false;
  std::set<kv::watch_id> watches_;
  std::uint64_t frozen_until_ms_ = 0;
  std::uint64_t cut_until_ms_ = 0;
  std::uint64_t wakes_ms_ = never;
  std::map<std::uint32_t, begun_shard> begun_;
  std::size_t requests_ = 0;
};

class world {
public:
  world(std::uint64_t seed, world_options how);

  process& start(const std::string& name, std::uint32_t weight = 1);
  /// At once, without a word to anybody.
  void kill(const std::string& name);
  bool has(const std::string& name) const {
    return processes_.count(name) != 0;
  }
  process& at(const std::string& name) {
    return *processes_.at(name);
  }
  std::vector<std::string> names() const;

  /// From now on no answer is lost, and no callback hangs or fails.
  void calm_down() noexcept {
    how_.lost_percent = how_.users.hang_percent = how_.users.fail_percent = 0;
  }
  /// All keys with their values, for whoever reads about a failure.
  std::string keys() const;

  /// Changes the store as an operator does.
  void write(kv::txn_step step);

  void run_for(std::uint64_t ms);
  /// Returns how long it took; nothing if it didn't come true in time.
  std::optional<std::uint64_t> run_until(const std::function<bool()>& is_so,
                                         std::uint64_t at_most_ms);
  /// Whether each shard is worked on by one process, and all have their part.
  bool is_settled() const;

  std::uint64_t now_ms() const noexcept {
    return now_us_ / 1'000;
  }
  base::random& draw() noexcept {
    return draw_;
  }
  kv::store& store() noexcept {
    return store_;
  }
  /// How often users were told that a shard begins.
  std::size_t begins() const noexcept {
    return begins_;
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

  void later(std::uint64_t about_us, std::function<void()> what);
  void later(const process& of, std::uint64_t about_us, std::function<void(process&)> what);
  store_response execute(const request& what);
  store_response execute_now(const request& what);
  void send_news();
  void end_leases();
  void check_begin(const process& by, std::uint32_t number, revision token);

  world_options how_;
  base::random draw_;
  kv::store store_;
  kv::watches watches_;
  std::map<lease_id, std::uint64_t> leases_; ///< Until when, as the leader counts.
  std::map<std::string, std::unique_ptr<process>> processes_;
  std::vector<std::unique_ptr<process>> former_;
  std::multimap<std::uint64_t, std::function<void()>> events_;
  std::map<kv::watcher_id, process*> watchers_;
  std::map<kv::watcher_id, std::uint64_t> news_until_us_; ///< Events arrive in order.
  std::map<std::uint32_t, revision> newest_tokens_;
  std::uint64_t now_us_ = 1'000'000;
  std::uint64_t last_watcher_ = 0;
  std::size_t begins_ = 0;
  std::size_t bytes_ = 0;
  std::size_t requests_ = 0;
};

} // namespace quorate::sharding
