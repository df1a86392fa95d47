// Distinguishes HTTP/1.1 clients from HTTP/2 clients on a shared port.
#pragma once

#include <cstdint>

namespace quorate::web {

enum class client_protocol : std::uint8_t {
  undecided, ///< Too few bytes have arrived.
  http_1,
  http_2
};

/// Detects a plaintext client's protocol by peeking at its first bytes. While the result is
/// `undecided`, the socket only becomes readable again when more bytes arrive.
client_protocol detect_protocol(int socket) noexcept;

} // namespace quorate::web
