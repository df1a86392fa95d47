// One TLS connection, without I/O. The socket's owner moves the bytes in and out.
//
// - `start()` produces a dialer's first bytes.
// - `received(bytes)` takes input from the network.
// - `take_output()` returns bytes to send; call it after an error too, to send the alert.
// - `established()` reports that `peer()` is known.
// - `read(plain, n)` and `write(plain)` transfer application data.
//
// The handshake doesn't complete on both sides at the same time. In TLS 1.3 the client completes it
// before the server has verified the client's certificate, so a rejection arrives later as an error
// from `received`. Only application data from the server proves that the certificate was accepted.
#pragma once

#include "quorate/result.hpp"
#include "runtime/tls/credentials.hpp"
#include "runtime/tls/identity.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace quorate::tls {

/// The local role in a connection.
enum class side {
  dialer,  ///< The TLS client.
  acceptor ///< The TLS server.
};

/// Maximum number of TLS records written and read before the session keys are updated. AES-GCM is
/// safe for about three times as many full-size records (RFC 8446, section 5.5).
inline constexpr std::uint64_t records_per_key_max = std::uint64_t{1} << 23;

/// Memory use is negligible before the handshake, and at most 128 KiB of peer data during it.
/// Afterwards the session holds only the input and output that the caller hasn't collected yet.
///
/// Thread safety: not thread-safe. Sessions that share credentials are independent of each other.
class session {
public:
  /// Both sides update their keys after `records_per_key` records.
  session(std::shared_ptr<const credentials> local, side local_side,
          std::uint64_t records_per_key = records_per_key_max);
  session(session&&) noexcept;
  session& operator=(session&&) noexcept;
  ~session();

  /// Starts a dialer's handshake. Does nothing for an acceptor, or if already started.
  void start();

  /// Processes bytes from the network, which may be split arbitrarily.
  ///
  /// All errors are final: `untrusted_peer` if either side rejects the other's certificate;
  /// `malformed` for data that isn't TLS 1.3 or is corrupt; `tls_unusable` if OpenSSL fails. An
  /// error that follows unread data is returned after that data, by `read` or the next call.
  result<void> received(std::string_view ciphertext);

  /// Appends up to `bytes_max` decrypted bytes to `plain`, and returns their number, which is zero
  /// if none are available. Errors: as for `received`.
  result<std::size_t> read(std::string& plain, std::size_t bytes_max);

  /// Encrypts `plain` and queues it as output. Returns `invalid_argument` before the handshake
  /// completes or after `close`, and the original error if the session has failed.
  result<void> write(std::string_view plain);

  /// Returns the bytes to send to the peer.
  std::string take_output();
  void take_output(std::string& append_to);

  bool established() const noexcept;

  /// Returns the identity in the peer's certificate. Requires `established`.
  const identity& peer() const;
  /// Returns the names in the peer's certificate, with `protocol_options::ordinary_peers`. `peer`
  /// is then meaningful only if they include an identity. Requires `established`.
  const certificate_names& peer_names() const;
  /// Returns the ALPN protocol, or an empty string if none was negotiated. Requires `established`.
  std::string_view protocol() const;

  /// Sends close_notify. Data from the peer can still be read.
  void close();
  /// Returns whether the peer has sent close_notify and all its data has been read. Without
  /// close_notify, the data may be truncated.
  bool closed_by_peer() const noexcept;

private:
  class ssl_state;

  void create_ssl_state();
  void continue_handshake();
  void peek_next_record();
  void handle_ssl_error(int returned);
  void fail(errc code, std::string message);

  std::shared_ptr<const credentials> credentials_;
  side side_;
  std::uint64_t records_per_key_;
  std::unique_ptr<ssl_state> state_; ///< Null until the handshake starts.
  error failure_;
};

} // namespace quorate::tls
