// A client that changes the store by more than single writes: each change is repeated until it is
// answered, or given up.
//
// Thread safety: none.
#pragma once

#include "messages/store.hpp"
#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>
#include <functional>

namespace quorate::sim {

/// Null: it was answered as it should be. Else why nothing came of the question.
const error* refusal_in(const driver::reply_body& reply);

class change_client : public caller {
protected:
  change_client(world& in, base::random rng, workload& shared) : caller(in, rng), shared_(shared) {
    // nop
  }
  ~change_client() = default;

  /// Null: it was given up, and may have been done or not.
  using result_handler = std::function<void(const kv::change_result*)>;

  /// One at a time, and no other `attempt` meanwhile.
  void change(kv::change content, result_handler then);

  workload& shared_;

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
  kv::change content_;
  result_handler on_result_;
  std::uint64_t attempts_ = 0;
  bool maybe_applied_ = false;
  revision revision_min_{};
};

} // namespace quorate::sim
