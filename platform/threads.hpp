// Starts the library's threads. Each thread has a name of up to 15 bytes, which `top -H` and
// debuggers show, and has signals blocked (`signal_blocker`).
//
// The functions throw `std::system_error` if the process can't start another thread.
#pragma once

#include "platform/signal_blocker.hpp"

#include <pthread.h>

#include <future>
#include <thread>
#include <utility>

namespace quorate::platform {

/// Returns a function that names its thread, and calls `body`.
template <class Body>
auto with_thread_name(const char* name, Body body) {
  return [name, body = std::move(body)]() mutable {
    pthread_setname_np(pthread_self(), name);
    return body();
  };
}

template <class Body>
std::thread start_thread(const char* name, Body body) {
  const signal_blocker blocked;
  return std::thread{with_thread_name(name, std::move(body))};
}

/// Returns the future of `body`'s result. The future's destructor waits for the thread.
template <class Body>
auto call_on_new_thread(const char* name, Body body) {
  const signal_blocker blocked;
  return std::async(std::launch::async, with_thread_name(name, std::move(body)));
}

} // namespace quorate::platform
