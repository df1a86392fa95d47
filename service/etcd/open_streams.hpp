// Tracks open streams, so that the server can cancel them at shutdown.
#pragma once

#include "service/etcd/stream_sender.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::etcd {

/// Thread safety: all methods may be called from any thread.
class open_streams {
public:
  using owning_ptr = std::shared_ptr<cancellable>;

  void add(cancellable& stream, owning_ptr kept_by) {
    const std::lock_guard guard{mutex_};
    if (stopped_)
      stream.cancel(server_stopped_error());
    streams_.emplace(&stream, std::move(kept_by));
  }

  /// Unregisters the stream and returns the owning pointer for the caller to release.
  owning_ptr remove(cancellable& stream) {
    const std::lock_guard guard{mutex_};
    auto found = streams_.extract(&stream);
    return found ? std::move(found.mapped()) : nullptr;
  }

  /// Cancels all streams, and each one that is added later.
  void cancel_all() {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
    for (const auto& [stream, kept_by] : streams_)
      stream->cancel(server_stopped_error());
  }

  /// Releases the references to all streams.
  void clear() {
    decltype(streams_) dropped;
    const std::lock_guard guard{mutex_};
    streams_.swap(dropped);
  }

private:
  static outcome server_stopped_error() {
    return {status_code::unavailable, "etcdserver: server stopped"};
  }

  std::mutex mutex_;
  bool stopped_ = false;
  std::map<cancellable*, owning_ptr> streams_;
};

} // namespace quorate::etcd
