// The interface of a streaming RPC. The sender pulls a response only after the previous one was
// sent, so it buffers at most one response for a stalled client.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <functional>
#include <memory>
#include <optional>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread. Calls to `on_request` must be in the
/// order in which the client sent the requests.
template <class Request, class Response>
class stream {
public:
  virtual ~stream() = default;

  virtual void on_request(const Request& request) = 0;
  /// Reports that the client sends no more requests; it may still read responses.
  virtual void on_half_close() = 0;
  /// Returns the next response. After `nullopt`, the `ready_callback` fires when a response or the
  /// final status is available. It also fires for the first response.
  virtual std::optional<Response> take() = 0;
  /// Returns the final status once the last response has been taken.
  virtual std::optional<outcome> final_outcome() const = 0;
  /// Reports a disconnect; the `ready_callback` is not called after this returns. The caller must
  /// not hold a lock that the callback needs.
  virtual void on_disconnect() = 0;
};

template <class Request, class Response>
using stream_ptr = std::shared_ptr<stream<Request, Response>>;

/// Signals that a stream has a response or its final status. May run on any thread, including
/// inside `on_request` or `take`. Must not block.
using ready_callback = std::function<void()>;

} // namespace quorate::etcd
