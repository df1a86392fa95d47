#include "service/durable/shared_reads.hpp"

#include <utility>

namespace quorate::service {

namespace {

stream_reply_ptr make_stream_reply(result<json_reply> reply, std::uint64_t cursor) {
  auto events = reply ? to_events(reply->json, cursor) : reply.error();
  return std::make_shared<const stream_reply>(std::move(reply), std::move(events));
}

} // namespace

void read_stream(const stream_read& read, request_options options, stream_callback done) {
  options.only_reads = true;
  options.port.query = read.query;
  read.set->request_json(read.key, read.message,
                         R"({"cursor":)" + std::to_string(read.cursor) + '}', options,
                         [cursor = read.cursor, done = std::move(done)](result<json_reply> reply) {
                           done(make_stream_reply(std::move(reply), cursor));
                         });
}

void shared_reads::read(const stream_read& read, request_options options, open_waits::slot& slot,
                        stream_callback done) {
  const auto stream = ++last_stream_;
  const auto leave_read = [weak = weak_from_this(), read, stream] {
    if (const auto self = weak.lock())
      self->leave(read, stream);
  };
  // This precedes the joining, after which a reply may start the stream's next read.
  slot.on_wait(leave_read);
  shared_read_ptr started;
  {
    const platform::mutex_lock lock{mutex_};
    auto& shared = reads_[read];
    if (shared == nullptr)
      started = shared = std::make_shared<shared_read>();
    shared->streams.emplace(stream, std::move(done));
  }
  if (started != nullptr)
    send(read, started, std::move(options));
  if (slot.is_stopped()) // The stop may have preceded the joining.
    leave_read();
}

void shared_reads::send(const stream_read& read, const shared_read_ptr& shared,
                        request_options options) {
  options.expects_wait = true;
  options.on_wait = [self = shared_from_this(), shared](std::function<void()> stop_waiting) {
    platform::mutex_lock lock{self->mutex_};
    if (!shared->streams.empty()) {
      shared->stop_waiting = std::move(stop_waiting);
      return;
    }
    lock.unlock();
    stop_waiting();
  };
  const auto on_reply = [self = shared_from_this(), read, shared](const stream_reply_ptr& reply) {
    platform::mutex_lock lock{self->mutex_};
    const auto streams = std::exchange(shared->streams, {});
    if (!streams.empty())
      self->reads_.erase(read);
    lock.unlock();
    for (const auto& [stream, done] : streams)
      done(reply);
  };
  read_stream(read, std::move(options), on_reply);
}

/// Does nothing unless the stream still waits for the read.
void shared_reads::leave(const stream_read& read, std::uint64_t stream) {
  platform::mutex_lock lock{mutex_};
  const auto found = reads_.find(read);
  if (found == reads_.end())
    return;
  const auto left = found->second->streams.extract(stream);
  if (left.empty())
    return;
  std::function<void()> stop_waiting;
  if (found->second->streams.empty()) {
    stop_waiting = std::move(found->second->stop_waiting);
    reads_.erase(found);
  }
  lock.unlock();
  if (stop_waiting)
    stop_waiting();
  left.mapped()(make_stream_reply(make_error(errc::not_ready), read.cursor));
}

} // namespace quorate::service
