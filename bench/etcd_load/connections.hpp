// Connections to endpoints, and what happens on them.
#pragma once

#include <grpcpp/completion_queue.h>
#include <grpcpp/generic/generic_stub.h>

#include <cstddef>
#include <string>
#include <vector>

namespace quorate::bench {

/// Each has a socket of its own. Messages are bytes, which costs least.
class connections {
public:
  /// Throws `std::runtime_error` if an endpoint doesn't take one.
  connections(const std::vector<std::string>& endpoints, std::size_t count);

  /// Dealt out in turn.
  ::grpc::GenericStub& stub_for(std::size_t client) {
    return stubs_[client % stubs_.size()];
  }

private:
  std::vector<::grpc::GenericStub> stubs_;
};

/// What waits for something on a `loop`, as a client for its answer.
class completion_handler {
public:
  completion_handler() = default;
  completion_handler(const completion_handler&) = delete;
  completion_handler& operator=(const completion_handler&) = delete;
  virtual ~completion_handler() = default;

  /// On the loop's thread.
  virtual void on_completion(bool ok) = 0;
};

/// One thread on which all of them go on.
class event_loop {
public:
  ::grpc::CompletionQueue& queue() noexcept {
    return queue_;
  }

  void enter() noexcept {
    ++active_handlers_;
  }
  void leave() noexcept {
    --active_handlers_;
  }

  /// Returns when all that entered have left.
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
