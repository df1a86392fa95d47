// An HTTP request, and the handle for sending its response.
#pragma once

#include "platform/byte_budget.hpp"
#include "service/http/identity.hpp"

#include <quorate/service/http_types.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::web {

class task_queue;
class connection;
class port_memory;

/// Bodies up to this size aren't charged to a byte budget, so health checks and small requests are
/// always served. Like its read buffer, such a body is part of the fixed cost of a connection.
inline constexpr std::size_t unbudgeted_body_bytes_max = std::size_t{16} << 10;

/// Returns the first header with this case-insensitive name, or an empty string.
std::string_view find_header(const headers& fields, std::string_view name) noexcept;

struct request {
  std::string method;
  std::string path;  ///< The percent-decoded part before `?`.
  std::string query; ///< The raw part after `?`.
  headers fields;
  std::string body;
  peer from;
  platform::byte_reservation body_reservation{}; ///< Its share of the request budget.
  std::string client_host{};                     ///< The IP address of the connection's peer.
  bool is_http_1_0 = false;
  /// The port listens on loopback without TLS, so it relies on being reached only by local
  /// programs.
  bool is_at_local_port = false;

  std::string_view field(std::string_view name) const noexcept {
    return find_header(fields, name);
  }
  /// Returns the values of all headers with this name, separated by commas.
  std::string joined_field(std::string_view name) const;
};

/// Text that the server sends whenever a stream has been idle for the interval.
struct heartbeat {
  std::string_view text{}; ///< Must have static storage. Empty: none.
  std::chrono::milliseconds interval{};
};

/// A request and its response. Respond once: with `respond`, or with `begin_stream`, any number of
/// `send_chunk`, and `end_stream`. If the exchange is destroyed without a response, the client gets
/// status 500. If it is destroyed in mid-stream, the connection is closed, so that the client
/// notices the truncation.
///
/// An exchange may outlive its connection and the server.
///
/// Thread safety: all methods may be called from any thread, and none of them blocks. Callbacks run
/// on the server's thread; after `server::stop` they are dropped.
class exchange : public std::enable_shared_from_this<exchange> {
public:
  exchange(std::shared_ptr<task_queue> tasks, std::shared_ptr<port_memory> memory,
           std::weak_ptr<web::connection> connection, std::uint64_t number, web::request request);
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;
  ~exchange();

  const web::request& request() const noexcept {
    return request_;
  }

  /// Reserves a slot for a long-lived request. Returns false if no such slot is free. Call only
  /// from `server_options::on_request`.
  bool try_reserve_long_lived_slot();

  /// Frees the request's body, so that a long-lived request doesn't hold its share of the budget.
  /// No other thread may use the `request` meanwhile.
  void discard_request_body();

  /// Sends the response, or status 503 if the response is large and the budget is exhausted.
  void respond(response whole);

  /// Starts a streaming response. A non-empty body is sent as the first chunk.
  void begin_stream(response first, heartbeat idle = {});
  /// Sends one HTTP chunk immediately. `on_sent` gets true when the kernel has accepted the chunk,
  /// or false if the client has disconnected. For backpressure, wait for that call before sending
  /// more.
  void send_chunk(std::string chunk, std::function<void(bool sent)> on_sent);
  void end_stream();
  /// Returns false while the response budget is exhausted. Chunks are never refused, so a stream of
  /// large chunks should wait before it builds the next chunk.
  bool has_response_budget() const noexcept;

  /// Calls `callback` once if the client disconnects, or has disconnected, before the response is
  /// complete. A half-close also triggers the callback, but that client still gets its response.
  void on_disconnect(std::function<void()> callback);
  /// Like `on_disconnect`, and passes the time of a half-close, which may be long ago.
  void on_disconnect_at(std::function<void(std::chrono::steady_clock::time_point)> callback);

  /// Runs `task` on the server's thread, unless the server has stopped. The task must not block.
  void post(std::function<void()> task);

private:
  const std::shared_ptr<task_queue> tasks_;
  const std::shared_ptr<port_memory> memory_;
  const std::weak_ptr<web::connection> connection_;
  const std::uint64_t request_number_;
  web::request request_;
  std::atomic<bool> is_response_complete_{false};
};

using exchange_ptr = std::shared_ptr<exchange>;

} // namespace quorate::web
