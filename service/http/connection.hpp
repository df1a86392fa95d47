// A client connection that uses HTTP/1.1, or whose protocol isn't known yet.
#pragma once

#include "platform/descriptor.hpp"
#include "platform/watched_socket.hpp"
#include "service/http/channel.hpp"
#include "service/http/deadline.hpp"
#include "service/http/exchange.hpp"
#include "service/http/http1.hpp"
#include "service/http/server_context.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::web {

/// Handles one request at a time: reads it, sends the response, and then reads the next request.
///
/// Thread safety: none; it belongs to the server's thread.
class connection final : public connection_base {
public:
  connection(server_context& context, platform::descriptor socket,
             std::optional<secure_connection> secure, bool is_at_local_port);

  /// Starts reading. Call after the connection is added to the connection table.
  void start();
  void read_available() override;
  void close() override;
  bool is_stalled(const stall_cutoffs& cutoffs) const override;
  bool needs_drain() const override;
  void abort_request() override;

  // `exchange` calls these methods to respond to request `number`. Late or repeated calls do
  // nothing.
  bool try_reserve_long_lived_slot(std::uint64_t number);
  void respond(std::uint64_t number, response whole, byte_reservation reserved = {});
  void refuse_response(std::uint64_t number);
  void begin_stream(std::uint64_t number, response first, heartbeat idle);
  void send_chunk(std::uint64_t number, std::string chunk, channel::on_sent callback,
                  byte_reservation reserved = {});
  void end_stream(std::uint64_t number);
  void abandon_request(std::uint64_t number);
  void on_disconnect(std::uint64_t number, std::function<void()> callback);
  /// Has a value if the client has disconnected before the response was complete.
  std::optional<std::chrono::steady_clock::time_point> disconnected_at() const noexcept {
    return disconnected_at_;
  }

private:
  std::shared_ptr<connection> self();
  void set_state(connection_state state, std::chrono::milliseconds timeout);
  /// Returns whether a request has been dispatched, and its response isn't complete yet.
  bool is_handling_request() const noexcept {
    return state() == connection_state::handling || state() == connection_state::long_lived;
  }
  void on_timeout();
  void wait_to_read();
  void wait_to_write();

  void hand_off_http2();
  void receive();
  void process_input();
  void read_request();
  bool reserve_body();
  void on_body_reserved(byte_reservation reserved);
  void discard_partial_request();
  request take_request();
  void dispatch_request();
  void send_error_and_close(int status, const std::string& message);
  void refuse(std::uint64_t number, int status, const std::string& message);
  void flush();
  void on_response_sent();
  void begin_close();
  void report_disconnect();

  server_context& context_;
  platform::watched_socket socket_;
  channel channel_;
  deadline deadline_;
  const bool is_at_local_port_; ///< See `request`.
  bool is_closed_ = false;
  bool is_http1_ = false; ///< False until the protocol is known.
  std::string input_;     ///< Bytes that aren't parsed yet.

  // The state of the current request.
  std::optional<request_reader> reader_;
  byte_reservation body_reservation_;
  std::size_t reserved_bytes_ = 0; ///< The size of that reservation, also while it is awaited.
  std::string client_host_;
  port_memory::wait_ticket budget_wait_; ///< While set, the socket isn't read.
  transfer_progress body_progress_;
  std::uint64_t request_number_ = 0;
  bool keeps_alive_ = false;
  bool sends_response_body_ = true; ///< False for HEAD.
  body_framing framing_ = body_framing::by_length;
  bool is_streaming_ = false; ///< A streaming response has started.
  std::optional<std::chrono::steady_clock::time_point> disconnected_at_;
  std::vector<std::function<void()>> on_disconnect_;
  std::weak_ptr<exchange> exchange_;
  heartbeat heartbeat_;
};

} // namespace quorate::web
