// Calls users' functions in such a way that nothing they do ends or blocks the work of others.
#pragma once

#include "quorate/result.hpp"
#include "actors/process_exit.hpp"

#include <memory>
#include <type_traits>
#include <utility>

namespace quorate::api {

/// Refuses to wait on the thread that would have to bring the answer: `invalid_argument`.
result<void> check_may_block();

/// Whether this thread is within a callback, or is needed by quorate: waiting here for the end of
/// something could take for ever.
bool within_callback() noexcept;

/// Whether other work, and maybe the very thing that is waited for, needs this thread.
bool is_shared_thread() noexcept;

/// Refuses all calls of a procedure that give a future: it could only wait for that for ever.
result<void> check_not_in_procedure();

/// What a callback may do on its thread, each less than the one before: some threads bring the
/// answers of other calls, too, and a procedure has that of its node.
enum class callback_kind { none, may_block, must_not_block, procedure };

/// Marks this thread as within a callback for its lifetime.
class callback_scope {
public:
  /// Within one that must not block, none may.
  explicit callback_scope(callback_kind kind) noexcept;
  callback_scope(const callback_scope&) = delete;
  callback_scope& operator=(const callback_scope&) = delete;
  ~callback_scope();

private:
  callback_kind previous_kind_;
};

/// Marks this thread as one of the actor system: the last reference to one of the user's objects
/// may be dropped there.
void mark_actor_thread() noexcept;

/// Calls `call(with)`, and returns also if that throws or ends its thread by `pthread_exit`,
/// because others need the thread.
void call_and_catch_all(void (*call)(void*), void* argument) noexcept;

/// Calls a user's function, unless the process exits.
template <class F>
void call_user(callback_kind kind, F&& f) noexcept {
  if (actors::process_exit::is_exiting())
    return;
  using function = std::remove_reference_t<F>;
  const callback_scope scope{kind};
  call_and_catch_all([](void* x) { (*static_cast<function*>(x))(); },
                     const_cast<std::remove_const_t<function>*>(std::addressof(f)));
}

/// Calls `end` on a thread of its own, which `exit` waits for.
void destroy_on_new_thread(void (*destroy)(void*), void* object) noexcept;

/// Destroys an object that has threads for callbacks, and waits for those. Within a callback,
/// another thread does that a little later. The object isn't destroyed if `exit` has ended it
/// already, because what it uses may be gone, nor if it belongs to the process that this one was
/// forked from.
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
