// Runs the HTTP server of an example beside the example's main thread.
#pragma once

#include <httplib.h>

#include <chrono>
#include <future>

namespace example {

/// Serves on a thread until the destructor stops the server. The server must be bound to a port.
class background_server {
public:
  explicit background_server(httplib::Server& server)
    : server_(server),
      listener_(std::async(std::launch::async, [&server] { server.listen_after_bind(); })) {}

  background_server(const background_server&) = delete;
  background_server& operator=(const background_server&) = delete;

  ~background_server() {
    // httplib ignores a stop() that comes before the listener has started.
    while (!server_.is_running())
      if (listener_.wait_for(std::chrono::milliseconds{1}) == std::future_status::ready)
        return;
    server_.stop();
    listener_.wait();
  }

private:
  httplib::Server& server_;
  std::future<void> listener_;
};

} // namespace example
