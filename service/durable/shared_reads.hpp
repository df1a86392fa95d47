// Lets the streams that wait for the same events share one request to the entity.
//
// Thread safety: all methods may be called from any thread, and none blocks.
#pragma once

#include "platform/mutex.hpp"
#include "service/durable/event_text.hpp"
#include "service/durable/open_waits.hpp"

#include <quorate/durable.hpp>

#include <atomic>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace quorate::service {

/// Everything that the reply to a stream's read depends on.
struct stream_read {
  const durable_entities* set = nullptr;
  std::string key;
  std::string message;
  std::uint64_t cursor = 0;
  std::string caller;
  detail::request_source source{};
  detail::query_parameters query;

  auto operator<=>(const stream_read&) const = default;
};

struct stream_reply {
  result<json_reply> reply;
  result<event_batch> events; ///< Has a meaning only if the handler has succeeded.
};

using stream_reply_ptr = std::shared_ptr<const stream_reply>;
using stream_callback = std::function<void(const stream_reply_ptr&)>;

/// Sends a read of its own.
void read_stream(const stream_read& read, request_options options, stream_callback done);

class shared_reads : public std::enable_shared_from_this<shared_reads> {
public:
  /// Like `read_stream`, but joins an equal read that is in progress, whose trace and timeout then
  /// apply. When `slot` stops, `done` gets `not_ready`. The request ends with its last stream.
  void read(const stream_read& read, request_options options, open_waits::slot& slot,
            stream_callback done);

private:
  struct shared_read {
    std::map<std::uint64_t, stream_callback> streams; ///< Empty once the read has ended.
    std::function<void()> stop_waiting;
  };
  using shared_read_ptr = std::shared_ptr<shared_read>;

  void send(const stream_read& read, const shared_read_ptr& shared, request_options options);
  void leave(const stream_read& read, std::uint64_t stream);

  platform::mutex mutex_; ///< Also guards each `shared_read`.
  std::map<stream_read, shared_read_ptr> reads_ QUORATE_GUARDED_BY(mutex_);
  std::atomic<std::uint64_t> last_stream_{0};
};

} // namespace quorate::service
