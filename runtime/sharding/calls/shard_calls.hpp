// All calls of one process that have to do with one set of shards: those that it makes, and those
// that it handles. What it asks of itself doesn't leave it.
//
// Thread safety: none; one owner. Complexity: as `outbound_calls` and `inbound_calls`.
#pragma once

#include "runtime/sharding/calls/inbound_calls.hpp"
#include "runtime/sharding/calls/outbound_calls.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::calls {

class shard_calls {
public:
  /// `process`: the name of this one.
  shard_calls(outbound_options how, std::string process)
    : made_(how),
      handled_(std::move(how.shards)),
      process_(std::move(process)) {
    // nop
  }

  // -- calls that it makes: as those of `outbound_calls` --------------------------------------------

  result<wire::call_id> start(call_to_shard what, std::uint64_t now_ms) {
    return made_.start(std::move(what), now_ms);
  }
  void hurry_calls_from(const origin& from, std::uint64_t now_ms) {
    made_.hurry_calls_from(from, now_ms);
  }
  void forget_origin(const origin& from) {
    made_.forget_origin(from);
  }
  void close(const error& why) {
    made_.close(why);
  }
  void on_holder(std::uint32_t number, std::optional<holder> has, std::uint64_t now_ms);
  void on_open(const std::string& address, std::uint64_t now_ms) {
    made_.on_open(address, now_ms);
  }
  void on_closed(const std::string& address, const error& why, std::uint64_t now_ms) {
    made_.on_closed(address, why, now_ms);
  }
  void on_reply(wire::call_id which, reply what, std::uint64_t now_ms) {
    made_.on_reply(which, std::move(what), now_ms);
  }
  void on_refused(wire::call_id which, error why, std::uint64_t now_ms) {
    made_.on_refused(which, std::move(why), now_ms);
  }

  // -- calls that it handles: as those of `inbound_calls` -------------------------------------------

  void prepare(std::uint32_t number, revision token) {
    handled_.prepare(number, token);
  }
  void begin(std::uint32_t number, revision token) {
    handled_.begin(number, token);
  }
  void end(std::uint32_t number, bool is_lost, std::uint64_t now_ms) {
    handled_.end(number, is_lost, now_ms);
  }
  void set_valid_until(std::uint64_t ms) {
    handled_.set_valid_until(ms);
  }
  /// `by`: not zero, which is this process.
  void received(caller_id by, wire::call_id id, request what, std::uint64_t now_ms) {
    handled_.received(by, id, std::move(what), now_ms);
  }
  void on_gone(caller_id by) {
    handled_.on_gone(by);
  }
  void handled(run_id which, reply answer, std::uint64_t now_ms) {
    handled_.handled(which, std::move(answer), now_ms);
  }
  void let_next_begin(run_id which, std::uint64_t now_ms) {
    handled_.let_next_begin(which, now_ms);
  }
  const inbound_calls& inbound() const noexcept {
    return handled_;
  }

  // -- effects --------------------------------------------------------------------------------------

  struct effects {
    std::vector<holder> connect;
    std::vector<outbound_calls::outgoing> sent;
    std::vector<outbound_calls::finished> ended;
    std::vector<inbound_calls::begun> begun;
    std::vector<inbound_calls::answered> answers;
    std::vector<inbound_calls::refused> refusals;
  };
  effects take_effects(std::uint64_t now_ms);
  void tick(std::uint64_t now_ms) {
    made_.tick(now_ms);
  }
  std::uint64_t due_ms() const {
    return made_.due_ms();
  }

private:
  bool pass_on(effects& to, std::uint64_t now_ms);

  outbound_calls made_;
  inbound_calls handled_;
  const std::string process_;
};

} // namespace quorate::calls
