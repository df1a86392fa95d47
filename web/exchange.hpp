// A request to the server, and the way back to its client.
#pragma once

#include "web/http_types.hpp"
#include "web/identity.hpp"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::web {

class task_queue;
class connection;

struct request {
  std::string method;
  std::string path;  ///< Up to the `?`; `%20` and the like are decoded.
  std::string query; ///< Behind the `?`, as it came.
  headers fields;
  std::string body;
  peer from;

  /// The first header of that name, whatever its case; empty if there is none.
  std::string_view field(std::string_view name) const noexcept;
};

/// A request and its answer. The answer is sent once: as a whole by `answer`, or in pieces by
/// `begin`, any number of `send`, and `end`. If the exchange is destroyed before, the client gets
/// status 500; between `begin` and `end`, its connection is closed, so that it sees that something
/// is missing.
///
/// It may outlive the connection, and the server.
///
/// Thread safety: all methods may be called from any thread, and none of them blocks. Callbacks run
/// on the server's thread; after `server::stop` they are dropped.
class exchange {
public:
  exchange(std::shared_ptr<task_queue> tasks, std::weak_ptr<web::connection> connection,
           std::uint64_t number, web::request request);
  exchange(const exchange&) = delete;
  exchange& operator=(const exchange&) = delete;
  ~exchange();

  const web::request& request() const noexcept {
    return request_;
  }

  /// Reserves a place for a client that waits for as long as it likes. False if all such places are
  /// taken. Only to be called by `server_options::on_request`.
  bool try_keep_open();

  void respond(response whole);

  /// The body is sent as a first chunk, unless it is empty.
  void begin_stream(response first);
  /// Sends one HTTP chunk at once. `on_sent` is called with true when the system has taken it, and
  /// with false if the client has gone. Send the next chunk then: a client that doesn't read delays
  /// the call.
  void send_chunk(std::string chunk, std::function<void(bool sent)> on_sent);
  void end_stream();

  /// Calls `callback` once when the client has gone before the answer was complete, also if that
  /// has happened already. A client that only says that it sends nothing more looks the same, and
  /// still gets its answer.
  void on_disconnect(std::function<void()> callback);

private:
  const std::shared_ptr<task_queue> tasks_;
  const std::weak_ptr<web::connection> connection_;
  const std::uint64_t request_number_;
  const web::request request_;
  std::atomic<bool> complete_{false};
};

using exchange_ptr = std::shared_ptr<exchange>;

} // namespace quorate::web
