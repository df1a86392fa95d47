// TLS for a server of the embedder's own, with the certificates of the cluster: whoever connects
// shows one, so the server knows who it is and what it may do (docs/security.md).
//
//   auto server = quorate::secure_server::open(files, {"h2", "http/1.1"});
//   auto connection = server->accept();
//   connection.received(bytes);        what came from the socket
//   connection.take_output(to_send);   what has to go there, also after an error
//   connection.read(plain, 4'096);     what the client has said
//   connection.write("hello");         what it is told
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

/// The server's end of one connection, without its socket: TLS 1.3.
///
/// Memory: at most 128 KiB until it is established; then what was received and not read, and what
/// was written and not taken.
///
/// Thread safety: none. Connections are independent of each other.
class QUORATE_EXPORT secure_connection {
public:
  class QUORATE_LOCAL state;
  explicit secure_connection(std::unique_ptr<state> from);
  secure_connection(secure_connection&&) noexcept;
  secure_connection& operator=(secure_connection&&) noexcept;
  ~secure_connection();

  /// Takes what came from the network, in any pieces.
  ///
  /// Errors, each of them final: `untrusted_peer` if the client's certificate isn't believed or
  /// missing; `malformed` for what is no TLS 1.3, or was spoiled under way; `tls_unusable`. An
  /// error behind bytes that weren't read yet is returned once they are, by `read` or the next
  /// call.
  result<void> received(std::string_view ciphertext);

  /// Appends what has to be sent to the client.
  void take_output(std::string& to);

  /// The client is known. Only then may the next four be called.
  bool established() const noexcept;
  const certificate_owner& peer() const;
  /// The one of the server's protocols that is spoken; empty if the client has named none.
  const std::string& protocol() const;

  /// Appends up to `at_most` bytes of what the client has said: how many. Zero if there is nothing
  /// at the moment. Errors: as `received`.
  result<std::size_t> read(std::string& plain, std::size_t at_most);

  /// Errors: `invalid_argument` after `close`; that of `received` once that has failed.
  result<void> write(std::string_view plain);

  /// Says that nothing more comes from this end. What the client still says can be read.
  void close();
  /// The client has said so, and all that it said before was read. A connection that ends without
  /// it may have been cut off.
  bool closed_by_peer() const noexcept;

private:
  std::unique_ptr<state> state_;
};

/// What a server shows of itself and believes of others, as a node does with the same files.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT secure_server {
public:
  /// `protocols` are those that the server speaks behind TLS, as ALPN (RFC 7301) names them, the
  /// one that it wants most first. Clients that name others only are refused, those that name none
  /// are taken.
  ///
  /// Errors: `invalid_argument` if a name is empty or longer than 255 bytes; `tls_unusable`, with
  /// the file and what is wrong with it.
  static result<secure_server> open(const tls_options& files, std::vector<std::string> protocols);
  /// Likewise for a server whose users may have passwords instead: who shows no certificate is a
  /// client without a name.
  static result<secure_server> open_to_all(const tls_options& files,
                                           std::vector<std::string> protocols);

  secure_server(secure_server&&) noexcept;
  secure_server& operator=(secure_server&&) noexcept;
  ~secure_server();

  /// For a client that has connected. The files are read again if they have changed; where the new
  /// ones can't be used, those before stay in use.
  secure_connection accept() const;

  /// Why the newest files aren't used; `none` if they are.
  error failure() const;

private:
  class QUORATE_LOCAL state;
  explicit QUORATE_LOCAL secure_server(std::unique_ptr<state> from);
  QUORATE_LOCAL static result<secure_server> open(const tls_options& files,
                                                  std::vector<std::string> protocols, bool to_all);

  std::unique_ptr<state> state_;
};

} // namespace quorate
