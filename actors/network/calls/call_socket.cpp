#include "actors/network/calls/call_socket.hpp"

#include "platform/sockets.hpp"
#include "runtime/base/private_boost.hpp"

#include <boost/asio/post.hpp>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::network {

namespace {

/// Maximum number of encoded bytes in the link's output buffer. Further messages are queued
/// unencoded, which avoids copying their payload.
constexpr std::size_t encoded_bytes_max = std::size_t{1} << 20;
/// Maximum output queued for a peer that doesn't read. Beyond this limit reading pauses, so the
/// peer can't send more requests.
constexpr std::size_t call_backlog_bytes_max = std::size_t{16} << 20;

/// Large messages are encrypted, written and read in pieces of this size. The thread yields after
/// each full piece, so that it doesn't starve the consensus threads.
constexpr std::size_t io_piece_bytes = std::size_t{64} << 10;
/// Upper bound on the TLS overhead per piece.
constexpr std::size_t tls_overhead_bytes = 256;
/// Maximum reads and writes per event-loop iteration, so that other connections and new events
/// aren't starved.
constexpr int reads_per_iteration_max = 4;
constexpr int writes_per_iteration_max = 16;

/// A longer gap between two ticks means that this process was stalled.
constexpr std::uint64_t stall_ms_min = 1'000;

std::size_t call_payload_bytes(const wire::call<calls::request>& x) {
  return x.content.input.size() + x.content.key.size();
}

std::size_t call_payload_bytes(const wire::call<calls::reply>& x) {
  const auto* output = std::get_if<shared_bytes>(&x.content.content);
  return output != nullptr ? output->size() : 0;
}

template <class T>
std::size_t call_payload_bytes(const T&) {
  return 0;
}

/// Sockets to flush after the current batch of messages is delivered. Null outside a delivery.
thread_local std::vector<std::shared_ptr<call_socket>>* deferred_flushes = nullptr;

class deferred_flush_scope {
public:
  deferred_flush_scope() noexcept {
    deferred_flushes = &sockets_;
  }
  deferred_flush_scope(const deferred_flush_scope&) = delete;
  deferred_flush_scope& operator=(const deferred_flush_scope&) = delete;
  ~deferred_flush_scope() {
    deferred_flushes = nullptr;
    for (const auto& each : sockets_)
      each->flush();
  }

private:
  std::vector<std::shared_ptr<call_socket>> sockets_;
};

} // namespace

call_socket::call_socket(std::shared_ptr<boost::asio::io_context> loop, platform::descriptor socket,
                         wire::link link, std::uint64_t clock_ahead_ms)
  : loop_(std::move(loop)),
    link_clock_offset_ms_(clock_ahead_ms),
    socket_(*loop_, std::move(socket)),
    link_(std::move(link)) {
  // nop
}

void call_socket::start(callbacks owner, std::uint64_t now_ms,
                        std::vector<wire::message> received) {
  callbacks_ = std::move(owner);
  now_ms_ = last_used_ms_ = peer_last_alive_ms_ = now_ms;
  {
    const std::lock_guard guard{mutex_};
    handshake_completed_ = link_.handshake_completed();
    track_received_calls(received);
  }
  deliver(std::move(received));
  flush();
  wait_to_read();
}

bool call_socket::is_open() const {
  const std::lock_guard guard{mutex_};
  return link_.phase() == wire::link_phase::open;
}

bool call_socket::is_peer_silent() const {
  const std::lock_guard guard{mutex_};
  return link_clock_ms() >= link_.silent_at_ms();
}

wire::hello call_socket::peer() const {
  const std::lock_guard guard{mutex_};
  return link_.peer();
}

// -- sending --------------------------------------------------------------------------------------

bool call_socket::send(const wire::call<calls::request>& x) {
  return enqueue(x);
}
bool call_socket::send(const wire::call<calls::reply>& x) {
  return enqueue(x);
}
bool call_socket::send(const wire::call_refused& x) {
  return enqueue(x);
}
bool call_socket::send(const calls::open_channel& x) {
  return enqueue(x);
}

template <class T>
bool call_socket::enqueue(const T& message) {
  const std::lock_guard guard{mutex_};
  if (link_.phase() != wire::link_phase::open)
    return false;
  if constexpr (std::is_same_v<T, wire::call<calls::request>>)
    calls_in_flight_.on_sent(message.id);
  else if constexpr (!std::is_same_v<T, calls::open_channel>)
    unanswered_count_ -= unanswered_count_ > 0 ? 1 : 0;
  // Queue a large message unencoded, so that the sender's thread doesn't have to copy it.
  const bool is_long = call_payload_bytes(message) >= io_piece_bytes;
  if (!is_long && send_queue_.empty() && link_.unwritten_bytes() < encoded_bytes_max
      && link_.send(message))
    return true;
  send_queue_bytes_ += call_payload_bytes(message);
  link_.set_queued_bytes(send_queue_bytes_);
  send_queue_.emplace_back(message);
  return true;
}

void call_socket::encode_queued_messages() {
  while (!send_queue_.empty() && link_.unwritten_bytes() < encoded_bytes_max) {
    const auto next = std::move(send_queue_.front());
    send_queue_.pop_front();
    std::visit(
      [this](const auto& x) {
        send_queue_bytes_ -= call_payload_bytes(x);
        link_.set_queued_bytes(send_queue_bytes_);
        if (const auto sent = link_.send(x); !sent)
          link_.close(sent.error()); // Otherwise the caller would wait for a lost message.
      },
      next);
  }
}

void call_socket::flush() {
  if (deferred_flushes != nullptr)
    defer_flush();
  else if (has_large_backlog())
    post_write_to_loop();
  else
    write_all();
}

void call_socket::flush_soon() {
  if (deferred_flushes != nullptr)
    defer_flush();
  else
    post_write_to_loop();
}

void call_socket::defer_flush() {
  auto& all = *deferred_flushes;
  if (std::find(all.begin(), all.end(), shared_from_this()) == all.end())
    all.push_back(shared_from_this());
}

/// Returns whether the queued output is large. Only the event-loop thread writes large output,
/// however many callers there are.
bool call_socket::has_large_backlog() const {
  const std::lock_guard guard{mutex_};
  return send_queue_bytes_ >= io_piece_bytes;
}

void call_socket::post_write_to_loop() {
  const std::lock_guard guard{mutex_};
  if (is_shut_down_ || is_writing_ || std::exchange(write_scheduled_, true))
    return;
  boost::asio::post(*loop_, [self = shared_from_this()] { self->write_all(); });
}

// NOLINTBEGIN(misc-no-recursion): the event loop makes the next call, after this call has returned.
void call_socket::write_all() {
  std::unique_lock lock{mutex_};
  write_scheduled_ = false;
  if (is_writing_ || send_buffer_full_)
    return;
  is_writing_ = true;
  int pieces = 0;
  while (pieces < writes_per_iteration_max && write_next_piece(lock))
    ++pieces;
  is_writing_ = false;
  if (is_shut_down_)
    return;
  if (pieces == writes_per_iteration_max && !std::exchange(write_scheduled_, true))
    boost::asio::post(*loop_, [self = shared_from_this()] { self->write_all(); });
  if (send_buffer_full_)
    boost::asio::post(*loop_, [self = shared_from_this()] { self->wait_to_write(); });
  if (is_reading_ || send_queue_bytes_ + link_.unwritten_bytes() > call_backlog_bytes_max / 2)
    return;
  is_reading_ = true;
  boost::asio::post(*loop_, [self = shared_from_this()] { self->wait_to_read(); });
}
// NOLINTEND(misc-no-recursion)

/// Writes one piece. Returns false if no output is left or the socket accepts no more.
bool call_socket::write_next_piece(std::unique_lock<std::mutex>& lock) {
  if (output_offset_ == output_.size()) {
    encode_queued_messages();
    output_ = link_.take_output(io_piece_bytes - tls_overhead_bytes);
    output_offset_ = 0;
    if (output_.empty())
      return false;
  }
  const auto* from = output_.data() + output_offset_;
  const auto size = std::min(output_.size() - output_offset_, io_piece_bytes);
  lock.unlock();
  const auto sent = ::send(socket_.get(), from, size, MSG_NOSIGNAL | MSG_DONTWAIT);
  const auto problem = sent < 0 ? errno : 0;
  if (sent >= static_cast<ssize_t>(io_piece_bytes - tls_overhead_bytes))
    std::this_thread::yield();
  lock.lock();
  if (sent >= 0) {
    output_offset_ += static_cast<std::size_t>(sent);
    wrote_while_read_paused_ = wrote_while_read_paused_ || !is_reading_;
    link_.on_bytes_written(static_cast<std::size_t>(sent));
    return true;
  }
  send_buffer_full_ = problem == EAGAIN || problem == EWOULDBLOCK;
  return problem == EINTR; // The next read detects a disconnected peer.
}

void call_socket::wait_to_write() {
  socket_.when_writable([self = shared_from_this()] {
    {
      const std::lock_guard guard{self->mutex_};
      self->send_buffer_full_ = false;
    }
    self->flush();
    self->shut_down_if_link_closed();
  });
}

// -- receiving ------------------------------------------------------------------------------------

void call_socket::wait_to_read() {
  if (!is_closed_)
    socket_.when_readable([self = shared_from_this()] { self->read_some(); });
}

void call_socket::read_some() {
  receive();
  {
    const std::lock_guard guard{mutex_};
    // Keep reading while replies are outstanding, however much output is queued. Otherwise both
    // sides could wait for each other to read.
    is_reading_ = !calls_in_flight_.empty()
                  || send_queue_bytes_ + link_.unwritten_bytes() <= call_backlog_bytes_max;
    if (!is_reading_)
      return;
  }
  wait_to_read();
}

void call_socket::receive() {
  static thread_local std::vector<char> buffer(io_piece_bytes);
  bool is_lost = false;
  for (int i = 0; i < reads_per_iteration_max && !is_closed_; ++i) {
    const auto got = ::recv(socket_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
    const bool waits = got < 0 && platform::is_retryable_errno(errno);
    is_lost = got <= 0 && !waits;
    if (got <= 0)
      break;
    std::vector<wire::message> messages;
    {
      const std::lock_guard guard{mutex_};
      link_.on_bytes_received({buffer.data(), static_cast<std::size_t>(got)}, link_clock_ms());
      messages = link_.take_messages();
      track_received_calls(messages);
    }
    {
      const deferred_flush_scope together;
      deliver(std::move(messages));
    }
    if (static_cast<std::size_t>(got) < buffer.size() - tls_overhead_bytes)
      break;
    std::this_thread::yield();
  }
  flush();
  if (is_lost) {
    const std::lock_guard guard{mutex_};
    link_.on_connection_lost();
    linger_until_ms_ = 0;
  }
  shut_down_if_link_closed();
}

/// Requires `mutex_`.
void call_socket::track_received_calls(const std::vector<wire::message>& messages) {
  for (const auto& each : messages)
    if (const auto* reply = std::get_if<wire::call<calls::reply>>(&each))
      calls_in_flight_.on_answered(reply->id);
    else if (const auto* refusal = std::get_if<wire::call_refused>(&each))
      calls_in_flight_.on_answered(refusal->id);
    else if (std::holds_alternative<wire::call<calls::request>>(each))
      ++unanswered_count_;
}

void call_socket::deliver(std::vector<wire::message> messages) {
  if (!handshake_completed_) {
    {
      const std::lock_guard guard{mutex_};
      handshake_completed_ = link_.handshake_completed();
    }
    if (handshake_completed_ && callbacks_.on_open)
      callbacks_.on_open();
  }
  if (messages.empty())
    return;
  last_used_ms_ = now_ms_;
  if (callbacks_.on_messages)
    callbacks_.on_messages(std::move(messages));
}

void call_socket::tick(std::uint64_t now_ms) {
  // Input that arrived during a stall must be read before the link's timeout is checked.
  if (now_ms >= std::exchange(now_ms_, now_ms) + stall_ms_min)
    receive();
  close_link_if_due(now_ms);
  {
    const std::lock_guard guard{mutex_};
    // No heartbeats arrive while reading is paused, but a peer that consumes output is alive.
    const bool wrote_while_paused = std::exchange(wrote_while_read_paused_, false);
    if (wrote_while_paused)
      read_paused_ms_ += now_ms - peer_last_alive_ms_;
    if (wrote_while_paused || is_reading_)
      peer_last_alive_ms_ = now_ms;
    link_.tick(link_clock_ms());
  }
  flush();
  shut_down_if_link_closed();
}

// -- closing --------------------------------------------------------------------------------------

void call_socket::close(error reason) {
  {
    const std::lock_guard guard{mutex_};
    link_.close(std::move(reason));
  }
  flush();
  shut_down_if_link_closed();
}

void call_socket::close_gracefully(std::uint64_t now_ms, std::uint64_t timeout_ms) {
  if (std::exchange(is_closing_gracefully_, true))
    return;
  await_answers_until_ms_ = now_ms + timeout_ms / 2;
  linger_until_ms_ = now_ms + timeout_ms;
  close_link_if_due(now_ms);
  flush();
}

void call_socket::close_link_if_due(std::uint64_t now_ms) {
  if (!is_closing_gracefully_)
    return;
  const std::lock_guard guard{mutex_};
  // A received call may still wait for its authorization. Its caller couldn't resend that call.
  if (unanswered_count_ > 0 && now_ms < await_answers_until_ms_)
    return;
  if (send_queue_.empty() || now_ms >= linger_until_ms_)
    link_.close(make_error(errc::shutting_down));
}

void call_socket::close_if_idle(std::uint64_t for_ms) {
  {
    const std::lock_guard guard{mutex_};
    const bool is_idle = calls_in_flight_.empty() && now_ms_ >= last_used_ms_ + for_ms;
    if (!is_idle || link_.phase() != wire::link_phase::open)
      return;
    link_.close({});
  }
  flush();
  shut_down_if_link_closed();
}

void call_socket::shut_down_silently() {
  is_closed_ = true;
  const auto unused = std::exchange(callbacks_, {});
  {
    const std::lock_guard guard{mutex_};
    is_shut_down_ = true;
  }
  // The descriptor stays open, because another thread may be writing.
  ::shutdown(socket_.get(), SHUT_RDWR);
}

void call_socket::shut_down_if_link_closed() {
  if (is_closed_ || now_ms_ < linger_until_ms_)
    return;
  error reason;
  std::vector<wire::message> refusals;
  {
    const std::lock_guard guard{mutex_};
    if (link_.phase() != wire::link_phase::closed)
      return;
    reason = link_.close_reason();
    if (const auto received = link_.calls_received_by_peer())
      for (auto& each : calls_in_flight_.refuse_unread(*received))
        refusals.emplace_back(std::move(each));
  }
  const auto owner = std::exchange(callbacks_, {});
  shut_down_silently();
  if (owner.on_messages && !refusals.empty())
    owner.on_messages(std::move(refusals));
  if (owner.on_closed)
    owner.on_closed(reason);
}

} // namespace quorate::network
