// Helpers for the Auth service, whose RPCs call `access_control` on the blocking thread.
#pragma once

#include "service/etcd/rpc/state.hpp"

#include <quorate/access_control.hpp>

#include <string>
#include <utility>
#include <vector>

namespace quorate::etcd {

/// Runs an Auth RPC on the thread for blocking tasks. `action` receives an `access_control`, fills
/// the response except for its header, and returns the status.
template <class Response, class Ask>
void rpc_service::handle_auth_rpc(Response& response, done_callback on_done, Ask action) {
  state_->context->blocking_tasks.run(
    [self = state_, &response, rights = access_control{requester_client()},
     on_done = std::move(on_done), run_action = std::move(action)] {
      auto result = run_action(rights);
      self->context->headers.fill(*response.mutable_header());
      on_done(std::move(result));
    });
}

/// Maps a result to a status. `not_granted` is this RPC's message for `errc::not_granted`.
inline outcome outcome_of(const result<void>& done, std::string_view not_granted = {}) {
  if (done)
    return {};
  return done.error().code == errc::not_granted
           ? error_outcome(status_code::failed_precondition, not_granted)
           : outcome_of(done.error());
}

inline outcome copy_names_to_response(const result<std::vector<std::string>>& found,
                                      google::protobuf::RepeatedPtrField<std::string>& into) {
  if (!found)
    return outcome_of(found.error());
  into.Add(found->begin(), found->end());
  return {};
}

} // namespace quorate::etcd
