#include "tests/sim/clients/hasty_caller.hpp"

#include "tests/sim/clients/scripts.hpp"

#include <variant>

namespace quorate::sim {

void hasty_caller::begin() {
  after(2 * workload_.pause, [this] {
    if (!stopped_)
      session_ ? send_reordered_calls() : open_session();
  });
}

void hasty_caller::open_session() {
  attempt(
    kv::request{kv::open_session_request{}}, workload_.patience,
    [this](const driver::reply_body& body) {
      const auto& reply = std::get<kv::reply>(body);
      if (const auto* opened = std::get_if<kv::session_opened>(&reply))
        session_ = opened->session;
      else
        follow(std::get<error>(reply));
      begin();
    },
    [this] {
      ask_another();
      begin();
    });
}

/// Sends two calls in reverse order. The ledger checks their effects.
void hasty_caller::send_reordered_calls() {
  if (const auto leader = world_.leader()) {
    sequence_ += 2;
    for (const auto number : {sequence_, sequence_ - 1}) {
      const auto what = random_script(draw_, workload_, world_.log().store());
      world_.ask(*leader, kv::store_request{kv::procedure_request{session_, number, number, what}},
                 nullptr);
    }
  }
  begin();
}

} // namespace quorate::sim
