// A call with many requests and responses. The sender takes the next response when the client has
// taken the one before, so a client that never reads costs no more than one of them.
#pragma once

#include "etcd/rpc/outcome.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread; `on_request` in the client's order.
template <class Request, class Response>
class stream {
public:
  virtual ~stream() = default;

  virtual void on_request(const Request& request) = 0;
  /// The client sends no more requests; it may still read responses.
  virtual void on_half_close() = 0;
  /// The next response. None: there is none at the moment, and the `ready_callback` will be called
  /// once there is one, or the stream is over. It is also called for the first response.
  virtual std::optional<Response> take() = 0;
  /// Set once all responses are taken and none will follow.
  virtual std::optional<outcome> final_outcome() const = 0;
  /// The `ready_callback` isn't called any more after it returns. Not to be called while holding a
  /// lock that the `ready_callback` waits for.
  virtual void on_disconnect() = 0;
};

template <class Request, class Response>
using stream_ptr = std::shared_ptr<stream<Request, Response>>;

/// Called on any thread, also within `on_request` and by whoever calls `take`; it mustn't block.
using ready_callback = std::function<void()>;

} // namespace quorate::etcd
