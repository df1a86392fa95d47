// Tracks the request to shut a node's process down, by a signal, a call or a halt.
#pragma once

#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate::service {

/// With `source::signals`, handles signals for the whole process, so it must be created before any
/// other thread. SIGTERM and SIGINT request a shutdown, and a second such signal exits immediately.
/// If no thread picks up the request within two seconds, the main thread is presumably blocked on
/// DNS, and the fallback handler exits the process. SIGHUP, SIGUSR1 and SIGUSR2, which often mean
/// "reload", go to a callback instead of silently killing the process.
///
/// Create one such object per process; its signal threads never exit.
/// Thread safety: all methods may be called from any thread.
class shutdown_request {
public:
  enum class source : std::uint8_t { signals, calls };

  explicit shutdown_request(source origin = source::signals);

  /// Returns false for an embedded service, which must neither exit nor reconfigure its process.
  bool owns_process() const noexcept {
    return source_ == source::signals;
  }

  struct reason {
    std::string name; ///< `SIGTERM`, `SIGINT`, `drain` or `halted`.
    errc halt_error_code = errc::none;
  };

  reason wait();
  /// Returns nullopt if no shutdown is requested within the timeout.
  std::optional<reason> wait_for(std::chrono::milliseconds timeout);

  /// Runs the callback of `on_stop_signal`, and returns how long to postpone `request`.
  std::chrono::milliseconds announce(const reason& trigger);
  void request(reason trigger);
  void notify_halted(const error& trigger);

  /// Sets the function that runs, on a separate thread, if no thread picks up a shutdown signal.
  /// The process exits with its return value, or with 0 if `f` is empty. Once the handler has
  /// started, this method blocks forever, which keeps the handler's captures alive.
  void set_fallback_handler(std::function<int(const reason& trigger)> f);

  /// Sets the callback for the first SIGTERM or SIGINT. It runs on the signal thread, and returns
  /// how long to postpone the request. A halt or a second signal cuts that delay short.
  void on_stop_signal(std::function<std::chrono::milliseconds(const reason& trigger)> f);

  /// Sets the callback for reload signals. It gets the signal's name, and runs on the signal
  /// thread.
  void on_reload_signal(std::function<void(const char* signal_name)> f);

private:
  struct state;
  source source_;
  std::shared_ptr<state> state_; ///< Shared with the signal threads, which never exit.
};

} // namespace quorate::service
