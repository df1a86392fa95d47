// How calls of the service Auth are answered: by `access_control`, on a thread that may wait.
#pragma once

#include "etcd/rpc/state.hpp"

#include <quorate/access_control.hpp>

#include <string>
#include <utility>
#include <vector>

namespace quorate::etcd {

/// `ask(rights)` writes the response but for its header, and returns the outcome.
template <class Response, class Ask>
void rpc_service::handle_auth_rpc(Response& response, done_callback on_done, Ask action) {
  state_->context->blocking_tasks.run([self = state_, &response, rights = access_control{store()},
                                       on_done = std::move(on_done),
                                       run_action = std::move(action)] {
    auto result = run_action(rights);
    self->context->headers.fill(*response.mutable_header());
    on_done(std::move(result));
  });
}

/// `not_granted`: etcd's text for that error in this call.
inline outcome outcome_of(const result<void>& done, std::string_view not_granted = {}) {
  if (done)
    return {};
  return done.error().code == errc::not_granted
           ? refusal(status_code::failed_precondition, not_granted)
           : outcome_of(done.error());
}

inline outcome list_names(const result<std::vector<std::string>>& found,
                          google::protobuf::RepeatedPtrField<std::string>& into) {
  if (!found)
    return outcome_of(found.error());
  into.Add(found->begin(), found->end());
  return {};
}

} // namespace quorate::etcd
