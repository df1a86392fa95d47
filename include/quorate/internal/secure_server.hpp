// Mutual TLS for a service's own server, with the cluster's certificates. Each client presents a
// certificate, which tells the server its identity and role (docs/security.md).
//
//   auto server = quorate::secure_server::open(files, {"h2", "http/1.1"});
//   auto connection = server->accept();
//   connection.received(bytes);        // bytes from the socket
//   connection.take_output(to_send);   // bytes for the socket, also after an error
//   connection.read(plain, 4'096);     // decrypted input
//   connection.write("hello");         // output to encrypt
#pragma once

#include <quorate/certificates.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/tls.hpp>

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// The server side of one TLS connection. The caller does the socket I/O.
///
/// Memory: at most 128 KiB until the handshake completes; afterwards the unread input and the
/// untaken output.
///
/// Thread safety: not thread-safe. Connections are independent of each other.
class QUORATE_EXPORT secure_connection {
public:
  class QUORATE_LOCAL state;
  explicit secure_connection(std::unique_ptr<state> implementation);
  secure_connection(secure_connection&&) noexcept;
  secure_connection& operator=(secure_connection&&) noexcept;
  ~secure_connection();

  /// Feeds bytes from the socket, in pieces of any size.
  ///
  /// All errors are final: `untrusted_peer` if the client's certificate is missing or untrusted;
  /// `malformed` for data that isn't TLS 1.3 or is corrupt; `tls_unusable`. If decrypted bytes are
  /// still unread, the error is deferred until they are read, and is then returned by `read` or by
  /// the next call of this method.
  result<void> received(std::string_view ciphertext);

  /// Appends the bytes that must be sent to the client.
  void take_output(std::string& output);

  /// Returns whether the handshake is complete. Only then may `peer`, `protocol`, `read` and
  /// `write` be called.
  bool established() const noexcept;
  /// Returns the owner of the client's certificate.
  const certificate_owner& peer() const;
  /// Returns the negotiated ALPN protocol; empty if the client offered none.
  const std::string& protocol() const;

  /// Appends up to `max_bytes` decrypted bytes, and returns their number, which is zero if none are
  /// available. Errors: as `received`.
  result<std::size_t> read(std::string& plain, std::size_t max_bytes);

  /// Encrypts bytes for the client. Errors: `invalid_argument` after `close`; the error of
  /// `received` once that has failed.
  result<void> write(std::string_view plain);

  /// Closes the sending direction. Input from the client can still be read.
  void close();
  /// Returns whether the client has closed its direction, and all its data was read. A connection
  /// that closes without this may have been truncated.
  bool closed_by_peer() const noexcept;

private:
  std::unique_ptr<state> state_;
};

/// Holds a server's certificate and trusted CAs. The TLS files are handled in the same way as by a
/// node.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT secure_server {
public:
  /// Loads the TLS files. `protocols` are the server's ALPN names (RFC 7301), in order of
  /// preference. Clients that offer only other protocols are rejected; clients that offer none are
  /// accepted.
  ///
  /// Errors: `invalid_argument` if a name is empty or longer than 255 bytes; `tls_unusable`, with
  /// the file and the cause.
  static result<secure_server> open(const tls_options& files, std::vector<std::string> protocols);
  /// Like `open`, for a server whose users may log in with passwords: a peer without a certificate
  /// is accepted as an anonymous client.
  static result<secure_server> open_to_all(const tls_options& files,
                                           std::vector<std::string> protocols);
  /// Like `open`, for certificates of any CA, which need no quorate identity. TLS 1.2 is accepted,
  /// too. A peer has the role `client`, no cluster name, and its certificate's common name as its
  /// name. With `certificate_optional`, a peer without a certificate has an empty name, and
  /// `files.ca_file` may be empty: then no client is asked for a certificate.
  static result<secure_server> open_with_external_ca(const tls_options& files,
                                                     std::vector<std::string> protocols,
                                                     bool certificate_optional);

  secure_server(secure_server&&) noexcept;
  secure_server& operator=(secure_server&&) noexcept;
  ~secure_server();

  /// Creates the TLS state for a new connection. Reloads the files if they have changed, and keeps
  /// the previous files if the new files are unusable.
  secure_connection accept() const;

  /// Returns the error that prevented loading the latest TLS files; its code is `none` if they are
  /// in use.
  error failure() const;

  /// Returns the certificates in use, for `node::certificate_reporter`. Reloads the files as
  /// `accept` does.
  std::vector<certificate_in_use> certificates() const;

private:
  class QUORATE_LOCAL state;
  explicit QUORATE_LOCAL secure_server(std::unique_ptr<state> implementation);
  QUORATE_LOCAL static result<secure_server> open(const tls_options& files,
                                                  std::vector<std::string> protocols, bool to_all,
                                                  bool external_ca = false);

  std::unique_ptr<state> state_;
};

} // namespace quorate
