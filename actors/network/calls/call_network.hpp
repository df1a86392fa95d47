// Runs all of a process's shard-call connections on a dedicated thread.
#pragma once

#include "quorate/result.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "actors/network/calls/call_connection.hpp"
#include "actors/network/tls_files.hpp"
#include "actors/node/peers.hpp"
#include "platform/descriptor.hpp"
#include "runtime/sharding/calls/inbound_calls.hpp"
#include "runtime/wire/link.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate::network {

struct call_network_options {
  std::shared_ptr<actors::local_hello> own_hello;
  std::shared_ptr<tls_files> tls; ///< The TLS certificate files, or null if TLS is disabled.
  std::uint64_t handshake_timeout_ms = 5'000;
  std::uint64_t heartbeat_ms = 500;
  std::uint64_t timeout_ms = 3'000;
};

/// `call_network::disconnect_callers` waits until all admissions are destroyed.
using caller_admission = std::shared_ptr<void>;

/// An inbound connection and its state, handed over from the node's port.
struct handed_off_connection {
  platform::descriptor socket;
  wire::link link;
  std::uint64_t now_ms = 0; ///< The current time on the clock that has driven `link` so far.
  /// The random id of the calling process, from `calls::open_channel`.
  std::uint64_t caller_process_id = 0;
  std::vector<wire::message> messages; ///< Messages received after `calls::open_channel`.
  /// The actor that handed over the connection sets this flag to have the connection closed.
  std::shared_ptr<std::atomic<bool>> close_requested;
  std::function<void()> on_closed; ///< Called once, on any thread.
  caller_admission admission;
};

/// Thread safety: all methods may be called from any thread.
class call_network final : public call_transport {
public:
  explicit call_network(call_network_options settings);
  call_network(const call_network&) = delete;
  call_network& operator=(const call_network&) = delete;
  /// Calls `stop`.
  ~call_network() override;

  /// Sets the receiver of connection events.
  void set_listener(std::weak_ptr<call_event_listener> events);

  void connect(const std::string& address, const std::string& node) override;
  std::shared_ptr<call_connection> find(const std::string& address) const override;

  /// Must precede `adopt_connection`. Returns null after `disconnect_callers` or `stop`.
  caller_admission admit_caller();
  void adopt_connection(handed_off_connection x);

  /// Closes the admitted inbound connections with the closing handshake, which tells each caller
  /// which of its calls never started. Waits until the callers have confirmed, for about a second
  /// at most.
  void disconnect_callers();

  /// Closes all connections and stops the thread. Idempotent.
  void stop();

private:
  class state;

  const std::shared_ptr<state> state_;
};

} // namespace quorate::network
