// The calls of one process to the shards of one name, and those that it handles:
// `calls::shard_calls` with a clock, connections, and threads for users' functions.
#pragma once

#include "quorate/shard.hpp"
#include "api/callbacks/call_queue.hpp"
#include "network/calls/call_connection.hpp"
#include "runtime/sharding/calls/shard_calls.hpp"

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::api {

class call_host;

/// While it lives, what this thread asks is asked by a call to that shard, and has to end soon when
/// the shard moves.
class origin_scope {
public:
  explicit origin_scope(const calls::origin& now) noexcept;
  origin_scope(const origin_scope&) = delete;
  origin_scope& operator=(const origin_scope&) = delete;
  ~origin_scope();

private:
  const calls::origin* const before_;
};

/// Thread safety: all methods may be called from any thread.
class set_calls : public std::enable_shared_from_this<set_calls> {
public:
  using answer_taker = std::function<void(result<std::string>)>;
  using handler = std::function<void(incoming_call)>;

  struct settings {
    std::string shards; ///< The name of the set.
    handler on_call;    ///< Null: this process handles none.
    std::chrono::milliseconds patience{};
  };

  /// `first_id`: of its calls. `users`: on whose threads `on_call` is called.
  set_calls(settings how, std::shared_ptr<call_host> host, std::uint64_t first_id,
            std::shared_ptr<call_queue> users);

  // -- calls that are made --------------------------------------------------------------------------

  void start(std::uint32_t number, std::string key, std::string input,
             std::chrono::milliseconds at_most, answer_taker done);
  void on_holder(std::uint32_t number, std::optional<calls::holder> has);
  void on_open(const std::string& address);
  void on_closed(const std::string& address, const error& why);
  void on_answers(std::vector<network::call_events::answer> all);

  // -- calls that are handled -----------------------------------------------------------------------

  /// Before its user begins it, and after that.
  void prepare(std::uint32_t number, revision token);
  void begin(shard which);
  /// `then` is called once no call of that shard runs any more.
  void end(std::uint32_t number, bool is_lost, std::function<void()> then);
  /// It is given up, because something takes too long there.
  void lose(std::uint32_t number);
  void set_valid_until(std::uint64_t ms);
  void on_requests(calls::caller_id by, std::vector<wire::call<calls::request>> all);
  void on_caller_gone(calls::caller_id by);
  void handled(calls::run_id which, calls::reply answer);
  void let_next_begin(calls::run_id which);

  /// A shard of this process is to end, or has ended: what its own calls ask is to end soon.
  void hurry_calls_from(const calls::origin& from);
  void forget_origin(const calls::origin& from);

  const std::string& shards() const noexcept {
    return how_.shards;
  }
  /// Keys of calls that run for longer than users want.
  std::vector<std::string> hanging() const;
  /// Ends all calls that are made.
  void end_own();
  /// Likewise, and waits for those that are handled.
  void close();

private:
  struct pending {
    answer_taker done;
    std::chrono::steady_clock::time_point since;
  };
  /// What is to be done without the lock.
  struct work {
    std::vector<std::shared_ptr<network::call_connection>> written;
    std::vector<std::pair<pending, result<shared_bytes>>> ended;
    bool starts_thread = false; ///< For calls that have begun.
    std::vector<std::function<void()>> quiet;
    bool more_follows = false; ///< Others are about to say something, too.
  };

  template <class Event>
  void act(Event event);
  bool carry_out(calls::shard_calls::effects todo, work& rest, std::uint64_t now_ms);
  void send(calls::outbound_calls::outgoing& x, work& rest, std::uint64_t now_ms);
  template <class Answer>
  void answer(calls::caller_id to, const Answer& x, work& rest);
  void finish(work rest);
  void handle_all();
  void handle(calls::inbound_calls::begun x, shard of);
  void set_timer(std::uint64_t now_ms);
  bool is_ending(std::uint32_t number) const;

  const settings how_;
  const std::shared_ptr<call_host> host_;
  const std::shared_ptr<call_queue> users_;

  mutable std::mutex mutex_; ///< Guards what follows.
  calls::shard_calls calls_;
  std::unordered_map<std::uint64_t, pending> made_; ///< By call.
  std::map<std::uint32_t, shard> shards_;           ///< Until they end.
  std::map<std::uint32_t, std::function<void()>> ending_;
  std::deque<std::pair<calls::inbound_calls::begun, shard>> begun_; ///< To be handled.
  bool thread_comes_ = false; ///< One more is about to look at them.
  std::uint64_t wakes_ms_ = calls::never;
};

} // namespace quorate::api
