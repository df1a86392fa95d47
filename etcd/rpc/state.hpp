// What each call keeps until it is answered.
#pragma once

#include "etcd/rpc/call_context.hpp"
#include "etcd/rpc/calls.hpp"
#include "etcd/rpc/texts.hpp"

#include <future>
#include <memory>
#include <utility>

namespace quorate::etcd {

/// Calls keep it until they are answered, so its destructor runs behind the last one.
class calls::state {
public:
  explicit state(std::shared_ptr<call_context> shared) : context(std::move(shared)) {
    // nop
  }
  ~state() {
    all_answered.set_value();
  }
  state(const state&) = delete;
  state& operator=(const state&) = delete;

  const std::shared_ptr<call_context> context; ///< Streams keep it, too.
  std::promise<void> all_answered;
};

template <class Request, class Response>
bool calls::waits_for_room(const Request& request, Response& response, done_callback& on_done) {
  auto& context = *state_->context;
  if (has_room_ || context.alarms->are_off())
    return false;
  const auto& own = context.next_client(); // Whoever asks may have no right to that key.
  context.alarms->ask_for_room(limits_ ? own.within(*limits_) : own,
                               [shared = state_, who = who_, limits = limits_, &request, &response,
                                on_done = std::move(on_done)](const outcome& room) mutable {
                                 if (!room)
                                   return on_done(room);
                                 calls as{std::move(shared), std::move(who)};
                                 as.limits_ = std::move(limits);
                                 as.has_room_ = true;
                                 as.answer(request, response, std::move(on_done));
                               });
  return true;
}

/// A callback for the store's client: `fill(context, found)` writes the response; an error becomes
/// the call's outcome.
template <class T, class State, class Fill>
client::callback<T> respond(const std::shared_ptr<State>& state, done_callback on_done, Fill fill) {
  return [state, on_done = std::move(on_done), fill = std::move(fill)](result<T> found) {
    if (!found)
      return on_done(outcome_of(found.error()));
    fill(*state->context, std::move(*found));
    on_done({});
  };
}

} // namespace quorate::etcd
