// State that each RPC keeps alive until it completes.
#pragma once

#include "service/etcd/rpc/rpc_context.hpp"
#include "service/etcd/rpc/rpc_service.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <future>
#include <memory>
#include <utility>

namespace quorate::etcd {

/// Every RPC in flight holds a reference, so the destructor runs after the last RPC completes.
class rpc_service::state {
public:
  explicit state(std::shared_ptr<rpc_context> shared) : context(std::move(shared)) {
    // nop
  }
  ~state() {
    all_rpcs_completed.set_value();
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;

  /// The endpoint's shared context. Streams also hold a reference to it.
  const std::shared_ptr<rpc_context> context;
  std::promise<void> all_rpcs_completed;
};

template <class Request, class Response>
bool rpc_service::defer_for_alarm_check(const Request& request, Response& response,
                                        done_callback& on_done) {
  auto& context = *state_->context;
  if (alarms_checked_ || context.alarms->are_clear())
    return false;
  // Use the node's own client, because the user may not be allowed to read the alarm key.
  const auto& node_client = context.next_client();
  context.alarms->check_space(call_limits_ ? node_client.with_limits(*call_limits_) : node_client,
                              [shared = state_, requester = requester_, limits = call_limits_,
                               &request, &response,
                               on_done = std::move(on_done)](const outcome& space_check) mutable {
                                if (!space_check)
                                  return on_done(space_check);
                                rpc_service authorized{std::move(shared), std::move(requester)};
                                authorized.call_limits_ = std::move(limits);
                                authorized.alarms_checked_ = true;
                                authorized.handle(request, response, std::move(on_done));
                              });
  return true;
}

/// Returns a store callback that completes an RPC: `fill(context, found)` writes the response, and
/// an error becomes the RPC's status.
template <class T, class State, class Fill>
client::callback<T> make_response_callback(const std::shared_ptr<State>& state,
                                           done_callback on_done, Fill fill) {
  return [state, on_done = std::move(on_done), fill = std::move(fill)](result<T> found) {
    if (!found)
      return on_done(outcome_of(found.error()));
    fill(*state->context, std::move(*found));
    on_done({});
  };
}

} // namespace quorate::etcd
