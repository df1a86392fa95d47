// Connections that have calls to the holders of shards alone, so that whatever is long in them
// delays no other message between two processes.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/client/sharding/calls/started_call.hpp"

#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate::network {

/// What callers and holders of shards say by it. Whoever has something to say writes it to the
/// socket himself, which costs no wake-up. Where much is said, it is left to the connections' own
/// thread: that writes what has gathered by then at once.
///
/// Thread safety: all methods may be called from any thread.
class call_connection {
public:
  virtual ~call_connection() = default;

  /// Messages leave in this order, with the next `flush`. False: it has ended, and what was said is
  /// lost.
  virtual bool send(const wire::call<calls::request>& x) = 0;
  virtual bool send(const wire::call<calls::reply>& x) = 0;
  virtual bool send(const wire::call_refused& x) = 0;
  virtual void flush() = 0;
  /// Likewise, a little later.
  virtual void flush_soon() = 0;
};

/// Hears what becomes of connections, and what comes by them. None of the methods may block.
class call_events {
public:
  virtual ~call_events() = default;

  // -- of connections that this process has made --------------------------------------------------
  virtual void on_open(const std::string& address) = 0;
  /// It has ended, or couldn't be made.
  virtual void on_closed(const std::string& address, const error& reason) = 0;
  using reply_or_refusal = std::variant<wire::call<calls::reply>, wire::call_refused>;
  virtual void on_replies(std::vector<reply_or_refusal> all) = 0;

  // -- of those that others have made -------------------------------------------------------------
  /// `name`: as that process has proven it. `is_client`: it has a client's certificate.
  virtual void on_caller_connected(calls::caller_id caller, const std::string& name, bool is_client,
                                   std::shared_ptr<call_connection> back) = 0;
  virtual void on_requests(calls::caller_id caller,
                           std::vector<wire::call<calls::request>> all) = 0;
  virtual void on_caller_disconnected(calls::caller_id caller) = 0;
};

/// Makes connections to other processes.
///
/// Thread safety: all methods may be called from any thread.
class call_transport {
public:
  virtual ~call_transport() = default;

  /// Connects to the process of that name, unless there is a connection. Answered by `on_open` or
  /// `on_closed`, and never before this returns.
  virtual void connect(const std::string& address, const std::string& process) = 0;
  /// The open connection that was made to that address; null: there is none.
  virtual std::shared_ptr<call_connection> find(const std::string& address) const = 0;
};

} // namespace quorate::network
