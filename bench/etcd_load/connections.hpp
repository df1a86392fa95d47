// gRPC connections to the endpoints, and their event loop.
#pragma once

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <cstddef>
#include <string>
#include <vector>

namespace quorate::bench {

/// A pool of connections, each with its own socket. Messages are raw bytes to minimize overhead.
class connections {
public:
  /// Throws `std::runtime_error` if an endpoint is unreachable.
  connections(const std::vector<std::string>& endpoints, std::size_t count);

  /// Assigns connections to clients round-robin.
  ::grpc::GenericStub& stub_for(std::size_t client) {
    return stubs_[client % stubs_.size()];
  }

private:
  std::vector<::grpc::GenericStub> stubs_;
};

/// Receives the completions of asynchronous gRPC operations from an `event_loop`.
class completion_handler {
public:
  completion_handler() = default;
  completion_handler(const completion_handler&) = delete;
  completion_handler& operator=(const completion_handler&) = delete;
  virtual ~completion_handler() = default;

  /// Called on the event loop's thread.
  virtual void on_completion(bool ok) = 0;
};

/// Dispatches gRPC completions on a single thread.
class event_loop {
public:
  ::grpc::CompletionQueue& queue() noexcept {
    return queue_;
  }

  void add_active_handler() noexcept {
    ++active_handlers_;
  }
  void remove_active_handler() noexcept {
    --active_handlers_;
  }

  /// Dispatches completions until no handler is active.
  void run() {
    void* tag = nullptr;
    for (bool ok = false; active_handlers_ > 0 && queue_.Next(&tag, &ok);)
      static_cast<completion_handler*>(tag)->on_completion(ok);
  }

private:
  ::grpc::CompletionQueue queue_;
  std::size_t active_handlers_ = 0;
};

} // namespace quorate::bench
