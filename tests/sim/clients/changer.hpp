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
const error* refusal_in(const driver::reply_body& said);

class changer : public caller {
protected:
  changer(world& in, base::random draw, workload& shared) : caller(in, draw), shared_(shared) {
    // nop
  }
  ~changer() = default;

  /// Null: it was given up, and may have been done or not.
  using result_handler = std::function<void(const kv::change_result*)>;

  /// One at a time, and no other `attempt` meanwhile.
  void change(kv::change what, result_handler then);

  workload& shared_;

private:
  void open();
  void begin_change();
  void attempt_change();
  void answered(const driver::reply_body& said);
  void done(const kv::change_result& result);
  void give_up();
  void finish(const kv::change_result* result);

  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  kv::change content_;
  result_handler then_;
  std::uint64_t attempts_ = 0;
  bool maybe_done_ = false;
  revision at_least_{};
};

} // namespace quorate::sim
