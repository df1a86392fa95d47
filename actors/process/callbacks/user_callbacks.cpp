#include "actors/process/callbacks/user_callbacks.hpp"

#include "actors/process/single_line.hpp"
#include "platform/threads.hpp"

#include <cxxabi.h>

#include <algorithm>
#include <csetjmp>
#include <exception>
#include <future>
#include <iostream>
#include <string>
#include <thread>

namespace quorate::api {

// -- tracking the current callback ----------------------------------------------------------------

namespace {

thread_local auto current_callback_kind = callback_kind::none;
thread_local bool is_actor_thread = false;

} // namespace

result<void> check_not_in_procedure() {
  if (current_callback_kind != callback_kind::procedure)
    return {};
  return make_error(
    errc::invalid_argument,
    "A procedure must not make blocking calls, because it blocks its node: read and "
    "write through its procedure_call.");
}

result<void> check_may_block() {
  if (current_callback_kind != callback_kind::must_not_block)
    return check_not_in_procedure();
  return make_error(
    errc::invalid_argument,
    "This blocking call was made in a callback, on the thread that would deliver its response. "
    "Make it on another thread, or use the overload that takes a callback.");
}

bool within_callback() noexcept {
  return current_callback_kind != callback_kind::none || is_actor_thread;
}

bool is_nonblocking_thread() noexcept {
  return current_callback_kind == callback_kind::none
           ? is_actor_thread
           : current_callback_kind >= callback_kind::must_not_block;
}

callback_scope::callback_scope(callback_kind kind) noexcept
  : previous_kind_(current_callback_kind) {
  current_callback_kind = current_callback_kind >= callback_kind::must_not_block
                            ? std::max(current_callback_kind, kind)
                            : kind;
}

callback_scope::~callback_scope() {
  current_callback_kind = previous_kind_;
}

void mark_actor_thread() noexcept {
  is_actor_thread = true;
}

// -- containing callback failures -----------------------------------------------------------------

namespace {

/// Reports a callback's misbehaviour on standard error.
void report_callback_failure(const std::string& description) noexcept {
  try {
    std::cerr << "quorate: a callback has " + escape_to_single_line(description) + '\n';
  } catch (const std::exception&) {
    return; // The error can't be reported anywhere else.
  }
}

/// Mirrors `__cxa_eh_globals`, the per-thread exception state in the Itanium C++ ABI that GCC and
/// Clang use.
struct thread_exception_state {
  void* caught_exceptions;
  unsigned int uncaught_count;
};

} // namespace

/// `pthread_exit` unwinds the stack with a special exception, and a handler that finishes without
/// rethrowing it aborts the process. Leave that handler with `longjmp` instead; no frames remain to
/// be unwound.
void call_and_catch_all(void (*call)(void*), void* argument) noexcept {
  std::jmp_buf next;
  if (_setjmp(next) != 0)
    return report_callback_failure("tried to exit its thread, which other callbacks need.");
  try {
    call(argument);
  } catch (const std::exception& x) {
    report_callback_failure("thrown: " + std::string{x.what()});
  } catch (const abi::__forced_unwind&) {
    reinterpret_cast<thread_exception_state*>(abi::__cxa_get_globals())
      ->caught_exceptions = nullptr;
    std::longjmp(next, 1);
  } catch (...) {
    report_callback_failure("thrown something that isn't a std::exception.");
  }
}

void destroy_on_new_thread(void (*destroy)(void*), void* object) noexcept {
  try {
    std::promise<void> promise;
    const auto destroyed = std::make_shared<std::shared_future<void>>(promise.get_future());
    platform::start_thread("q.cleanup", [destroy, object, destroyed,
                                         promise = std::move(promise)]() mutable {
      const actors::process_exit at_exit{[destroyed] {
        if (!within_callback()) // `destroy` may be waiting for the callback that called `exit`.
          destroyed->wait_for(actors::process_exit::shutdown_timeout);
      }};
      destroy(object);
      promise.set_value();
    }).detach();
  } catch (const std::exception& failure) { // Without a thread, the object is never destroyed.
    report_callback_failure("destroyed an object that can't be destroyed now: "
                            + std::string{failure.what()});
  }
}

} // namespace quorate::api
