// Dedicated connections for shard calls, so that large calls don't delay other messages between two
// processes.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/sharding/calls/started_call.hpp"

#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate::network {

/// The sending side of a connection between a caller and a shard owner. Senders write to the socket
/// on their own thread, which avoids a wake-up. Under load, the network thread writes the
/// accumulated output in batches.
///
/// Thread safety: all methods may be called from any thread.
class call_connection {
public:
  virtual ~call_connection() = default;

  /// Queues a message for the next `flush`, preserving order. Returns false and drops the message
  /// if the connection is closed.
  virtual bool send(const wire::call<calls::request>& x) = 0;
  virtual bool send(const wire::call<calls::reply>& x) = 0;
  virtual bool send(const wire::call_refused& x) = 0;
  virtual void flush() = 0;
  /// Schedules a flush on the network thread.
  virtual void flush_soon() = 0;
};

/// Receives connection events and incoming messages. No method may block.
class call_event_listener {
public:
  virtual ~call_event_listener() = default;

  // -- outbound connections -----------------------------------------------------------------------
  virtual void on_open(const std::string& address) = 0;
  /// The peer of a connection or an attempt has become silent (`wire::silence_ms`), or has resumed.
  virtual void on_silence(const std::string& address, bool is_silent) = 0;
  /// The connection has closed, or couldn't be established.
  virtual void on_closed(const std::string& address, const error& reason) = 0;
  using reply_or_refusal = std::variant<wire::call<calls::reply>, wire::call_refused>;
  virtual void on_replies(std::vector<reply_or_refusal> replies) = 0;

  // -- inbound connections ------------------------------------------------------------------------
  /// `name` is the caller's authenticated name. `is_client` is true if the caller connected as a
  /// client.
  virtual void on_caller_connected(calls::caller_id caller, const std::string& name, bool is_client,
                                   std::shared_ptr<call_connection> reply_connection) = 0;
  virtual void on_requests(calls::caller_id caller,
                           std::vector<wire::call<calls::request>> requests) = 0;
  virtual void on_caller_disconnected(calls::caller_id caller) = 0;
};

/// Makes connections to other processes.
///
/// Thread safety: all methods may be called from any thread.
class call_transport {
public:
  virtual ~call_transport() = default;

  /// Connects to the named process, unless already connected. Reports the result asynchronously
  /// through `on_open` or `on_closed`.
  virtual void connect(const std::string& address, const std::string& process) = 0;
  /// Returns the open outbound connection to `address`, or null.
  virtual std::shared_ptr<call_connection> find(const std::string& address) const = 0;
};

} // namespace quorate::network
