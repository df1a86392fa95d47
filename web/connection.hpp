// A client of HTTP/1.1, or one whose protocol isn't known yet.
#pragma once

#include "platform/descriptor.hpp"
#include "platform/watched_socket.hpp"
#include "web/channel.hpp"
#include "web/deadline.hpp"
#include "web/http1.hpp"
#include "web/server_context.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::web {

/// Reads a request, sends its answer, and then reads the next request.
///
/// Thread safety: none; it belongs to the server's thread.
class connection final : public connection_base {
public:
  connection(server_context& context, platform::descriptor socket,
             std::optional<secure_connection> secure);

  /// To be called once it is in the table of connections.
  void start();
  void read_available() override;
  void close() override;

  // Answers request `number`, for its `exchange`. Calls that come too late, or twice, do nothing.
  bool try_keep_open(std::uint64_t number);
  void respond(std::uint64_t number, response whole);
  void begin_stream(std::uint64_t number, response first);
  void send_chunk(std::uint64_t number, std::string chunk, channel::on_sent callback);
  void end_stream(std::uint64_t number);
  void abandon(std::uint64_t number);
  void on_disconnect(std::uint64_t number, std::function<void()> callback);

private:
  std::shared_ptr<connection> self();
  void set_state(connection_state state, std::chrono::milliseconds timeout);
  /// Whether its request has been passed on, and isn't answered yet.
  bool is_handling() const noexcept {
    return state() == connection_state::handling || state() == connection_state::kept_open;
  }
  void on_timeout();
  void wait_to_read();
  void wait_to_write();

  void hand_off_http2();
  void receive();
  void process_input();
  void read_request();
  void dispatch_request();
  void refuse(int status, const std::string& message);
  void flush();
  void on_response_sent();
  void begin_close();
  void report_disconnect();

  server_context& context_;
  platform::watched_socket socket_;
  channel channel_;
  deadline deadline_;
  bool is_closed_ = false;
  bool is_http1_ = false; ///< False until the protocol is known.
  std::string input_;     ///< Bytes that aren't parsed yet.

  // About the request that is being read or answered.
  std::optional<request_reader> reader_;
  std::uint64_t request_number_ = 0;
  bool keeps_alive_ = false;
  bool wants_body_ = true; ///< False for HEAD.
  body_framing framing_ = body_framing::by_length;
  bool is_streaming_ = false;    ///< The answer comes in pieces, and the first one is there.
  bool is_disconnected_ = false; ///< The client has gone before the answer was complete.
  std::vector<std::function<void()>> on_disconnect_;
};

} // namespace quorate::web
