// When the process of a node ends: by a signal, or because its node has halted.
#pragma once

#include <quorate/result.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate::service {

/// Takes the signals of the whole process from when it is made, so that has to be before there are
/// other threads. SIGTERM and SIGINT are a wish to end; the second of them ends it at once. If
/// nobody asks for the reason within two seconds, the main thread waits for a name server, and
/// `when_unnoticed` ends the process in its place.
/// SIGHUP, SIGUSR1 and SIGUSR2, by which programs are often told to read a file again, would end it
/// without a word, and are handed on instead.
///
/// One for a process, which it outlives. Thread safety: all methods may be called from any thread.
class shutdown_request {
public:
  shutdown_request();

  struct reason {
    std::string name; ///< `SIGTERM`, `SIGINT` or `halted`.
    errc halted = errc::none;
  };

  reason wait();
  /// None: it is to go on.
  std::optional<reason> wait_for(std::chrono::milliseconds timeout);

  void notify_halted(const error& trigger);

  /// From now on, `f` is called where nobody notices a signal, on a thread of its own, and the
  /// process ends with the exit code that it returns. Empty: with 0, at once. If `f` has been
  /// called, this doesn't return: what it uses has to stay.
  void set_fallback_handler(std::function<int(const reason& trigger)> f);

  /// Calls `f` with the name of each other signal from now on, on a thread of its own.
  void on_reload_signal(std::function<void(const char* signal_name)> f);

private:
  struct state;
  std::shared_ptr<state> state_; ///< The thread that takes signals has it, too, and never ends.
};

} // namespace quorate::service
