// A BIO backed by two strings instead of a socket. OpenSSL's memory BIOs never release memory, and
// would cost an extra copy of the output. Internal to this module.
#pragma once

#include "runtime/tls/openssl.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::tls {

/// Thread safety: not thread-safe. The pipe must not move while a BIO refers to it.
class bytes_pipe {
public:
  bytes_pipe() = default;
  bytes_pipe(const bytes_pipe&) = delete;
  bytes_pipe& operator=(const bytes_pipe&) = delete;

  /// Returns a BIO that reads the bytes passed to `feed`, signals a retry when there are none, and
  /// writes to `output`.
  bio_ptr bio();

  void feed(std::string_view bytes);
  /// Moves up to `bytes` bytes of input to `to`, and returns the number moved.
  std::size_t read(char* to, std::size_t bytes);

  std::string output; ///< Bytes to send to the peer.

private:
  std::string input_;
  std::size_t read_offset_ = 0;
};

} // namespace quorate::tls
