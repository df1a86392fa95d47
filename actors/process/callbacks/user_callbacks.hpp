// Runs user callbacks so that they can't terminate or deadlock the library's threads.
#pragma once

#include "quorate/result.hpp"
#include "actors/process/process_exit.hpp"

#include <memory>
#include <type_traits>
#include <utility>

namespace quorate::api {

/// Returns `invalid_argument` if this thread must not block because it delivers replies.
result<void> check_may_block();

/// Returns whether this thread is in a callback or belongs to the actor system. Waiting for a
/// shutdown on such a thread could deadlock.
bool within_callback() noexcept;

/// Returns whether this thread must not block. Blocking such a thread would stall other work,
/// possibly the work that it waits for.
bool is_nonblocking_thread() noexcept;

/// Returns `invalid_argument` inside a procedure, where waiting for a future would deadlock.
result<void> check_not_in_procedure();

/// The restrictions on a callback, from weakest to strongest. `must_not_block` applies on threads
/// that deliver replies; `procedure` applies to stored procedures, which run on their node's
/// thread.
enum class callback_kind { none, may_block, must_not_block, procedure };

/// Marks the current thread as running a callback until the scope is destroyed.
class callback_scope {
public:
  /// A scope nested in a non-blocking scope is non-blocking too.
  explicit callback_scope(callback_kind kind) noexcept;
  callback_scope(const callback_scope&) = delete;
  callback_scope& operator=(const callback_scope&) = delete;
  ~callback_scope();

private:
  callback_kind previous_kind_;
};

/// Marks this thread as an actor-system thread, so that public objects destroyed here don't wait
/// for the actor system to shut down.
void mark_actor_thread() noexcept;

/// Calls `call(argument)`. Returns even if the function throws or calls `pthread_exit`, because the
/// thread is shared.
void call_and_catch_all(void (*call)(void*), void* argument) noexcept;

/// Runs a user callback in a `callback_scope` and catches its exceptions. Does nothing if the
/// process is exiting.
template <class F>
void invoke_user_callback(callback_kind kind, F&& f) noexcept {
  if (actors::process_exit::is_exiting())
    return;
  using function = std::remove_reference_t<F>;
  const callback_scope scope{kind};
  call_and_catch_all([](void* x) { (*static_cast<function*>(x))(); },
                     const_cast<std::remove_const_t<function>*>(std::addressof(f)));
}

/// Calls `destroy(object)` on a new thread, which `exit` waits for.
void destroy_on_new_thread(void (*destroy)(void*), void* object) noexcept;

/// Destroys an object whose destructor joins callback threads. Inside a callback, the destruction
/// is deferred to another thread. The object is leaked during `exit`, when its dependencies may be
/// destroyed already, and in a forked child, which lacks its threads.
template <class T>
void destroy_outside_callbacks(std::unique_ptr<T> object) noexcept {
  if (object == nullptr)
    return;
  if (actors::process_exit::is_exiting() || actors::process_exit::is_forked_child())
    static_cast<void>(object.release());
  else if (within_callback())
    destroy_on_new_thread([](void* kept) { delete static_cast<T*>(kept); }, object.release());
}

} // namespace quorate::api
