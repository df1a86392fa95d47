// Base class for clients that send transactions and other compound changes. Each change is retried
// until it gets a reply or is abandoned.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/store.hpp"
#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>
#include <functional>

namespace quorate::sim {

/// Returns the error in a reply, or null on success.
const error* find_error_in_reply(const driver::reply_body& reply);

class change_client : public caller {
protected:
  change_client(world& in, base::random rng, workload& shared)
    : caller(in, rng),
      workload_(shared) {
    // nop
  }
  ~change_client() = default;

  /// Receives the change's result, or null if the client gave up on the change, which may still
  /// have taken effect.
  using result_handler = std::function<void(const kv::change_result*)>;

  /// Sends a change, with retries. The client must have no other request in flight.
  void send_change(kv::change content, result_handler then);

  workload& workload_;

private:
  void open_session();
  void begin_change();
  void attempt_change();
  void on_reply(const driver::reply_body& reply);
  void check_result(const kv::change_result& result);
  void give_up();
  void finish(const kv::change_result* result);

  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  kv::change pending_change_;
  result_handler on_result_;
  std::uint64_t attempts_ = 0;
  bool maybe_applied_ = false;
  revision acked_revision_at_start_{};
};

} // namespace quorate::sim
