// The calls of a process that shares shards: `calls::shard_calls` joined as the API joins it, users
// who ask for a few keys again and again, and handlers that take their time.
//
// Thread safety: none.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/client/sharding/calls/shard_calls.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/call_checks.hpp"
#include "tests/sim/workers/call_lines.hpp"
#include "tests/sim/workers/worker_entities.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sim {

struct calling_habits {
  std::uint64_t pause_ms_max = 100; ///< Between two calls of a user.
  std::uint64_t deadline_ms_max = 2'000;
  std::uint64_t handler_ms_max = 20;
  std::uint64_t long_percent = 0; ///< Handlers that take up to `long_ms_max`.
  std::uint64_t long_ms_max = 0;
  std::uint64_t asks_percent = 0; ///< Handlers that ask for another key.
  std::uint64_t lets_next_percent = 0;
  /// A shard that moves waits longer for its handlers than these wait for their own calls.
  bool outwaits_inner_calls = false;
  std::uint64_t silent_percent = 0; ///< Handlers that return without a reply.
  std::uint64_t burst_max = 1;      ///< Calls that a user makes for one key at a time.
  std::size_t mailbox_max = limits::calls_in_flight_max;
  std::optional<entity_habits> entities; ///< None: plain handlers take the calls.
};

class worker_calls final : public call_party {
public:
  struct owner {
    std::string process;
    worker_number number = 0;
    std::string shards; ///< The name of the set.
    sharding::shard_layout layout;
    std::uint64_t patience_ms = 0;
    std::uint64_t lease_ms = 0;
    std::function<void(const calls::reachability&)> report;
    std::function<void(std::function<void()>)> arrive;
    std::function<micros()> still_until; ///< When the process went on last.
  };

  worker_calls(world& in, base::random draw, const calling_habits& how, call_checks& checks,
               call_lines& lines, owner by);

  /// Its users begin to call.
  void begin();
  void calm_down();
  /// Runs `fault` once, after the next call has arrived and before the process handles the call.
  void before_next_request(std::function<void()> fault) {
    before_next_request_ = std::move(fault);
  }
  /// Its users make no more calls.
  void stop() noexcept {
    stops_ = true;
  }
  /// Whether nothing that it has asked is under way.
  bool is_idle() const noexcept {
    return made_.empty();
  }
  /// The process has ended.
  void die();
  void cut_off(micros lasts) {
    lines_.cut_off(*this, lasts);
  }

  // -- shards of the process ----------------------------------------------------------------------------------------

  void prepare(std::uint32_t shard, revision token) {
    calls_.inbound().prepare(shard, token);
  }
  void has_begun(std::uint32_t shard, revision token) {
    calls_.inbound().begin(shard, token);
  }
  /// `then`: once no call of it runs any more.
  void end(std::uint32_t shard, stop_reason reason, std::function<void(bool)> then);
  void lose(std::uint32_t shard) {
    calls_.inbound().lose(shard);
  }
  void stop_probing(const std::string& address) {
    calls_.outbound().stop_probing(address);
  }
  void set_valid_until(std::uint64_t ms) {
    calls_.inbound().set_valid_until(ms);
  }
  void on_holder(std::uint32_t shard, std::optional<calls::owner_endpoint> has) {
    calls_.set_owner(shard, std::move(has), now_ms());
  }

  // -- time ---------------------------------------------------------------------------------------------------------

  /// Whether there was anything to do.
  bool work_once();
  void tick() {
    calls_.tick(now_ms());
  }
  /// Everything that was due is done.
  void require_in_time() const;
  std::uint64_t due_ms() const {
    return std::min(calls_.due_ms(), entities_ ? entities_->due_ms() : calls::never);
  }

  // -- connections --------------------------------------------------------------------------------------------------

  void arrive(std::function<void()> what) override {
    by_.arrive(std::move(what));
  }
  void on_open(const std::string& address) override {
    calls_.outbound().on_open(address, now_ms());
  }
  void on_closed(const std::string& address, const error& why) override {
    calls_.outbound().on_closed(address, why, now_ms());
  }
  void on_reply(wire::call<calls::reply> x) override {
    calls_.outbound().on_reply(x.id, std::move(x.content), now_ms());
  }
  void on_refused(wire::call_refused x) override;
  void on_request(calls::caller_id by, wire::call<calls::request> x) override;
  void on_caller_gone(calls::caller_id by) override {
    calls_.inbound().on_disconnect(by);
  }

private:
  /// What a call's maker does when it has ended.
  using then_go_on = std::function<void()>;
  struct made {
    call_number number = 0;
    then_go_on then;
    std::optional<calls::origin> from; ///< The shard whose handler made the call.
    std::uint32_t shard = 0;           ///< The shard that is called.
  };

  struct hand_off {
    micros since = 0;
    std::function<void(bool)> then;
  };

  void call_again();
  void call(std::uint64_t key, std::optional<calls::origin> from, then_go_on then);
  void finish(const calls::outbound_calls::completed_call& x);
  void on_drained(calls::drained_shard shard);
  bool start_handlers();
  void handle(const calls::started_call& x);
  void answer(calls::run_id which, call_number number);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random draw_;
  calling_habits how_;
  call_checks& checks_;
  call_lines& lines_;
  owner by_;
  std::function<void()> before_next_request_;
  calls::shard_calls calls_;
  std::map<wire::call_id, made> made_;
  std::map<std::uint32_t, hand_off> ending_; ///< Shards that wait for their calls.
  std::optional<worker_entities> entities_;
  std::map<calls::run_id, call_number> unanswered_; ///< Until the cluster heals.
  bool stops_ = false;
  bool calm_ = false;
};

} // namespace quorate::sim
