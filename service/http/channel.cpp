#include "service/http/channel.hpp"

#include "platform/sockets.hpp"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>
#include <vector>

namespace quorate::web {

namespace {

/// The size of one read: the maximum TLS record.
constexpr std::size_t io_block_bytes = std::size_t{16} << 10;
/// Limits the encrypted buffer, so that a long body isn't in memory twice.
constexpr std::size_t encrypted_bytes_max = std::size_t{64} << 10;

/// Appends up to `io_block_bytes` from the socket to `to`. Returns the number of bytes read, 0 at
/// end of stream, or -1 on an error.
ssize_t receive_block(int socket, std::string& to) {
  static thread_local std::vector<char> block(io_block_bytes);
  const auto count = ::recv(socket, block.data(), block.size(), MSG_DONTWAIT);
  if (count > 0)
    to.append(block.data(), static_cast<std::size_t>(count));
  return count;
}

} // namespace

channel::channel(int socket, std::optional<secure_connection> secure)
  : socket_(socket),
    tls_session_(std::move(secure)) {
  // nop
}

channel::io_progress channel::receive(std::string& input) {
  const auto before = input.size();
  std::string encrypted;
  const auto count = receive_block(socket_, tls_session_ ? encrypted : input);
  if (count < 0 && !platform::is_retryable_errno(errno))
    return io_progress::connection_failed;
  input_closed_ = input_closed_ || count == 0;
  if (!tls_session_)
    return count > 0 ? io_progress::made_progress : io_progress::none;
  if (first_received_byte_ == 0 && count > 0)
    first_received_byte_ = encrypted.front();
  // If valid records precede an invalid one, the next call reports the error.
  if (count > 0 && !tls_session_->received(encrypted))
    return io_progress::connection_failed;
  if (tls_session_->established() && !tls_session_->read(input, input.max_size()))
    return io_progress::connection_failed;
  input_closed_ = input_closed_ || tls_session_->closed_by_peer();
  return input.size() > before ? io_progress::made_progress : io_progress::none;
}

bool channel::fall_back_to_plaintext() {
  if (!tls_session_ || tls_session_->established() || first_received_byte_ < 'A'
      || first_received_byte_ > 'Z')
    return false;
  tls_session_.reset();
  encrypted_output_.clear();
  encrypted_offset_ = 0;
  return true;
}

void channel::send(std::string bytes, on_sent callback, platform::byte_reservation reserved) {
  if (write_queue_.empty())
    output_progress_.restart();
  output_progress_.extend(bytes.size());
  write_queue_.push_back({std::move(bytes), std::move(callback), std::move(reserved)});
}

bool channel::is_output_stalled(std::chrono::steady_clock::time_point cutoff) const noexcept {
  return output_progress_.is_stalled(cutoff)
         && std::any_of(write_queue_.begin(), write_queue_.end(),
                        [](const queued_write& write) { return write.reserved != nullptr; });
}

channel::io_progress channel::flush() {
  return tls_session_ ? flush_encrypted() : flush_plaintext();
}

void channel::complete_oldest_queued_write() {
  const auto callback = std::move(write_queue_.front().callback);
  write_queue_.pop_front();
  unsent_offset_ = 0;
  if (callback)
    callback(true);
}

channel::io_progress channel::flush_plaintext() {
  auto made = io_progress::none;
  while (!write_queue_.empty()) {
    std::array<iovec, 8> parts{};
    std::size_t count = 0;
    for (auto i = write_queue_.begin(); i != write_queue_.end() && count < parts.size();
         ++i, ++count) {
      const auto from = count == 0 ? unsent_offset_ : 0;
      parts[count] = {i->bytes.data() + from, i->bytes.size() - from};
    }
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = count;
    const auto sent = ::sendmsg(socket_, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0)
      return platform::is_retryable_errno(errno) ? made : io_progress::connection_failed;
    made = io_progress::made_progress;
    output_progress_.add(static_cast<std::size_t>(sent));
    unsent_offset_ += static_cast<std::size_t>(sent);
    while (!write_queue_.empty() && unsent_offset_ >= write_queue_.front().bytes.size()) {
      const auto beyond = unsent_offset_ - write_queue_.front().bytes.size();
      complete_oldest_queued_write();
      unsent_offset_ = beyond;
    }
  }
  return made;
}

/// Encrypts the next part of the output. Returns false if there is none.
bool channel::encrypt_queued_output() {
  encrypted_output_.clear();
  encrypted_offset_ = 0;
  tls_session_->take_output(encrypted_output_);
  while (tls_session_->established() && !write_queue_.empty()
         && encrypted_output_.size() < encrypted_bytes_max) {
    auto& first = write_queue_.front();
    const auto some = std::string_view{first.bytes}.substr(unsent_offset_, io_block_bytes);
    if (!tls_session_->write(some))
      return false;
    tls_session_->take_output(encrypted_output_);
    unsent_offset_ += some.size();
    if (unsent_offset_ < first.bytes.size())
      continue;
    if (first.callback)
      callbacks_awaiting_send_.push_back(std::move(first.callback));
    write_queue_.pop_front();
    unsent_offset_ = 0;
  }
  return !encrypted_output_.empty();
}

channel::io_progress channel::flush_encrypted() {
  auto made = io_progress::none;
  while (encrypted_offset_ < encrypted_output_.size() || encrypt_queued_output()) {
    const auto sent = ::send(socket_, encrypted_output_.data() + encrypted_offset_,
                             encrypted_output_.size() - encrypted_offset_,
                             MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0)
      return platform::is_retryable_errno(errno) ? made : io_progress::connection_failed;
    made = io_progress::made_progress;
    output_progress_.add(static_cast<std::size_t>(sent));
    encrypted_offset_ += static_cast<std::size_t>(sent);
    if (encrypted_offset_ < encrypted_output_.size())
      continue;
    for (const auto& callback : std::exchange(callbacks_awaiting_send_, {}))
      callback(true);
  }
  encrypted_output_ = {}; // Idle connections keep no buffer.
  encrypted_offset_ = 0;
  // Output that remains unencrypted means that TLS has failed.
  return tls_session_->established() && !write_queue_.empty() ? io_progress::connection_failed
                                                              : made;
}

void channel::shutdown_output() {
  if (tls_session_) {
    tls_session_->close();
    flush();
  }
  ::shutdown(socket_, SHUT_WR);
}

void channel::discard_output() {
  auto callbacks = std::exchange(callbacks_awaiting_send_, {});
  auto unsent = std::exchange(write_queue_, {});
  encrypted_output_ = {};
  unsent_offset_ = encrypted_offset_ = 0;
  for (const auto& callback : callbacks)
    callback(false);
  for (const auto& piece : unsent)
    if (piece.callback)
      piece.callback(false);
}

} // namespace quorate::web
