#include "web/channel.hpp"

#include "platform/sockets.hpp"

#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

namespace quorate::web {

namespace {

/// The size of one read: the maximum TLS record.
constexpr std::size_t piece_bytes = std::size_t{16} << 10;
/// Limits the encrypted buffer, so that a long body isn't in memory twice.
constexpr std::size_t encrypted_bytes_max = std::size_t{64} << 10;

/// Returns what `recv` does: the number of bytes, 0 at the end, -1 for an error.
ssize_t read_piece(int socket, std::string& to) {
  const auto before = to.size();
  to.resize(before + piece_bytes);
  const auto count = ::recv(socket, to.data() + before, piece_bytes, MSG_DONTWAIT);
  to.resize(before + static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
  return count;
}

} // namespace

channel::channel(int socket, std::optional<secure_connection> secure)
  : socket_(socket),
    secure_(std::move(secure)) {
  // nop
}

channel::progress channel::receive(std::string& input) {
  const auto before = input.size();
  std::string encrypted;
  const auto count = read_piece(socket_, secure_ ? encrypted : input);
  if (count < 0 && !platform::is_retryable_errno(errno))
    return progress::broken;
  input_closed_ = input_closed_ || count == 0;
  if (!secure_)
    return count > 0 ? progress::some : progress::none;
  if (first_byte_ == 0 && count > 0)
    first_byte_ = encrypted.front();
  // If valid records precede an invalid one, the next call reports the error.
  if (count > 0 && !secure_->received(encrypted))
    return progress::broken;
  if (secure_->established() && !secure_->read(input, input.max_size()))
    return progress::broken;
  input_closed_ = input_closed_ || secure_->closed_by_peer();
  return input.size() > before ? progress::some : progress::none;
}

bool channel::fall_back_to_plain() {
  if (!secure_ || secure_->established() || first_byte_ < 'A' || first_byte_ > 'Z')
    return false;
  secure_.reset();
  encrypted_.clear();
  encrypted_offset_ = 0;
  return true;
}

void channel::send(std::string bytes, on_sent callback) {
  unsent_.push_back({std::move(bytes), std::move(callback)});
}

channel::progress channel::flush() {
  return secure_ ? flush_encrypted() : flush_plain();
}

void channel::complete_first_piece() {
  const auto callback = std::move(unsent_.front().callback);
  unsent_.pop_front();
  unsent_offset_ = 0;
  if (callback)
    callback(true);
}

channel::progress channel::flush_plain() {
  auto made = progress::none;
  while (!unsent_.empty()) {
    std::array<iovec, 8> parts{};
    std::size_t count = 0;
    for (auto i = unsent_.begin(); i != unsent_.end() && count < parts.size(); ++i, ++count) {
      const auto from = count == 0 ? unsent_offset_ : 0;
      parts[count] = {i->bytes.data() + from, i->bytes.size() - from};
    }
    msghdr message{};
    message.msg_iov = parts.data();
    message.msg_iovlen = count;
    const auto sent = ::sendmsg(socket_, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0)
      return platform::is_retryable_errno(errno) ? made : progress::broken;
    made = progress::some;
    unsent_offset_ += static_cast<std::size_t>(sent);
    while (!unsent_.empty() && unsent_offset_ >= unsent_.front().bytes.size()) {
      const auto beyond = unsent_offset_ - unsent_.front().bytes.size();
      complete_first_piece();
      unsent_offset_ = beyond;
    }
  }
  return made;
}

/// Encrypts the next part of the output. Returns false if there is none.
bool channel::encrypt_more() {
  encrypted_.clear();
  encrypted_offset_ = 0;
  secure_->take_output(encrypted_);
  while (secure_->established() && !unsent_.empty() && encrypted_.size() < encrypted_bytes_max) {
    auto& first = unsent_.front();
    const auto some = std::string_view{first.bytes}.substr(unsent_offset_, piece_bytes);
    if (!secure_->write(some))
      return false;
    secure_->take_output(encrypted_);
    unsent_offset_ += some.size();
    if (unsent_offset_ < first.bytes.size())
      continue;
    if (first.callback)
      encrypted_callbacks_.push_back(std::move(first.callback));
    unsent_.pop_front();
    unsent_offset_ = 0;
  }
  return !encrypted_.empty();
}

channel::progress channel::flush_encrypted() {
  auto made = progress::none;
  while (encrypted_offset_ < encrypted_.size() || encrypt_more()) {
    const auto sent = ::send(socket_, encrypted_.data() + encrypted_offset_,
                             encrypted_.size() - encrypted_offset_, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0)
      return platform::is_retryable_errno(errno) ? made : progress::broken;
    made = progress::some;
    encrypted_offset_ += static_cast<std::size_t>(sent);
    if (encrypted_offset_ < encrypted_.size())
      continue;
    for (const auto& callback : std::exchange(encrypted_callbacks_, {}))
      callback(true);
  }
  encrypted_ = {}; // Idle connections keep no buffer.
  encrypted_offset_ = 0;
  // Output that remains unencrypted means that TLS has failed.
  return secure_->established() && !unsent_.empty() ? progress::broken : made;
}

void channel::shutdown_output() {
  if (secure_) {
    secure_->close();
    flush();
  }
  ::shutdown(socket_, SHUT_WR);
}

void channel::discard() {
  auto callbacks = std::exchange(encrypted_callbacks_, {});
  auto unsent = std::exchange(unsent_, {});
  encrypted_ = {};
  unsent_offset_ = encrypted_offset_ = 0;
  for (const auto& callback : callbacks)
    callback(false);
  for (const auto& piece : unsent)
    if (piece.callback)
      piece.callback(false);
}

} // namespace quorate::web
