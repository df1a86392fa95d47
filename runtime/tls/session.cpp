#include "runtime/tls/session.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/bytes_bio.hpp"
#include "runtime/tls/failures.hpp"
#include "runtime/tls/openssl.hpp"
#include "runtime/tls/verification.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <utility>

namespace quorate::tls {

namespace {

// The valid types of a connection's first record (RFC 8446, section 5.1).
constexpr char alert_record_type = 21;
constexpr char handshake_record_type = 22;

constexpr std::size_t record_bytes_max = std::size_t{16} << 10;

} // namespace

class session::ssl_state {
public:
  bytes_pipe pipe;
  peer_check verification;
  std::string protocol;
  ssl_ptr ssl;                                 // Destroyed before the members that it refers to.
  std::size_t handshake_bytes = 0;             ///< Bytes received during the handshake.
  std::uint64_t records_under_current_key = 0; ///< Records written and read under the current keys;
                                               ///< may overcount.
  bool established = false;
  bool closing = false;
  bool closed_by_peer = false;
};

session::session(std::shared_ptr<const credentials> local, side local_side,
                 std::uint64_t records_per_key)
  : credentials_(std::move(local)),
    side_(local_side),
    records_per_key_(records_per_key) {
  QUORATE_CHECK(credentials_ != nullptr);
}

session::session(session&&) noexcept = default;
session& session::operator=(session&&) noexcept = default;
session::~session() = default;

void session::fail(errc code, std::string message) {
  failure_ = make_error(code, std::move(message));
}

void session::create_ssl_state() {
  state_ = std::make_unique<ssl_state>();
  auto& state = *state_;
  const bool has_client_certificate = side_ == side::dialer && credentials_->for_dialing_;
  const auto& local = has_client_certificate ? *credentials_->for_dialing_ : *credentials_;
  state.ssl.reset(SSL_new(local.context_));
  auto in = state.pipe.bio();
  if (!state.ssl || !in || SSL_set_app_data(state.ssl.get(), &state.verification) != 1)
    return fail(errc::tls_unusable,
                "A TLS connection can't be made: " + last_openssl_error() + '.');
  auto* bio = in.release(); // The SSL object takes ownership of the BIO.
  SSL_set_bio(state.ssl.get(), bio, bio);
  if (side_ == side::dialer)
    SSL_set_connect_state(state.ssl.get());
  else
    SSL_set_accept_state(state.ssl.get());
}

void session::start() {
  const error_queue_guard queue;
  if (side_ == side::acceptor || state_ || failure_.code != errc::none)
    return;
  create_ssl_state();
  continue_handshake();
}

/// Classifies an unsuccessful OpenSSL call: more input needed, closed by the peer, or failed.
void session::handle_ssl_error(int returned) {
  auto& state = *state_;
  switch (SSL_get_error(state.ssl.get(), returned)) {
  case SSL_ERROR_WANT_READ:
    return;
  case SSL_ERROR_ZERO_RETURN:
    state.closed_by_peer = true;
    if (!state.established)
      fail(errc::malformed, "The peer closed the connection during the TLS handshake.");
    return;
  default:
    failure_ = translate_openssl_error(ERR_peek_error(), state.verification);
  }
}

void session::continue_handshake() {
  if (failure_.code != errc::none)
    return;
  auto& state = *state_;
  const auto done = SSL_do_handshake(state.ssl.get());
  if (done != 1)
    return handle_ssl_error(done);
  if (side_ == side::acceptor && credentials_->protocol_options_.allow_anonymous_clients
      && SSL_get0_peer_certificate(state.ssl.get()) == nullptr)
    state.verification.peer.emplace();
  QUORATE_CHECK(state.verification.peer.has_value(), "found", state.verification.refusal);
  const unsigned char* name = nullptr;
  unsigned size = 0;
  SSL_get0_alpn_selected(state.ssl.get(), &name, &size);
  state.protocol.assign(name, name + size);
  if (!credentials_->accepts_protocol(state.protocol))
    return fail(errc::malformed, "The peer doesn't speak quorate's protocol over TLS.");
  state.established = true;
}

/// Decrypts the next record if no data is pending, to detect a close_notify or an alert.
void session::peek_next_record() {
  auto& state = *state_;
  if (!state.established || state.closed_by_peer || failure_.code != errc::none)
    return;
  char next = 0;
  std::size_t found = 0;
  const auto done = SSL_peek_ex(state.ssl.get(), &next, 1, &found);
  if (done != 1)
    handle_ssl_error(done);
}

result<void> session::received(std::string_view ciphertext) {
  const error_queue_guard queue;
  start();
  if (failure_.code != errc::none)
    return failure_;
  if (ciphertext.empty() || closed_by_peer())
    return {};
  if (!state_ || state_->handshake_bytes == 0) {
    const auto first = ciphertext.front();
    if (first != handshake_record_type && (side_ == side::acceptor || first != alert_record_type)) {
      fail(errc::malformed, "The peer doesn't speak TLS.");
      return failure_;
    }
    if (!state_)
      create_ssl_state();
  }
  if (failure_.code != errc::none)
    return failure_;
  auto& state = *state_;
  if (!state.established) {
    const auto some = ciphertext.substr(0, limits::tls_handshake_bytes_max - state.handshake_bytes);
    state.handshake_bytes += some.size();
    state.pipe.feed(some);
    ciphertext.remove_prefix(some.size());
    continue_handshake();
    if (!state.established && !ciphertext.empty() && failure_.code == errc::none)
      fail(errc::malformed, "The peer sent too much data during the TLS handshake.");
  }
  if (failure_.code != errc::none)
    return failure_;
  state.pipe.feed(ciphertext);
  peek_next_record();
  return failure_;
}

result<std::size_t> session::read(std::string& plain, std::size_t bytes_max) {
  const error_queue_guard queue;
  std::size_t total = 0;
  while (state_ && total < bytes_max) {
    auto* ssl = state_->ssl.get();
    peek_next_record();
    const auto waiting = static_cast<std::size_t>(std::max(0, SSL_pending(ssl)));
    if (waiting == 0 || failure_.code != errc::none)
      break;
    const auto before = plain.size();
    std::size_t got = 0;
    plain.resize(before + std::min(waiting, bytes_max - total));
    const auto done = SSL_read_ex(ssl, plain.data() + before, plain.size() - before, &got);
    plain.resize(before + (done == 1 ? got : 0));
    if (done != 1) {
      handle_ssl_error(done);
      break;
    }
    total += got;
    ++state_->records_under_current_key;
  }
  if (state_ && total == bytes_max && failure_.code == errc::none)
    peek_next_record(); // Detect a close_notify that directly follows the data.
  if (total == 0 && failure_.code != errc::none)
    return failure_;
  return total;
}

result<void> session::write(std::string_view plain) {
  const error_queue_guard queue;
  if (failure_.code != errc::none)
    return failure_;
  if (!established() || state_->closing)
    return make_error(errc::invalid_argument,
                      "A TLS connection is written to between its handshake and its end.");
  if (plain.empty())
    return {};
  auto& records = state_->records_under_current_key;
  // Ask the peer to update its key too, because the peer may send far more records without counting
  // them.
  if (records >= records_per_key_ && SSL_version(state_->ssl.get()) == TLS1_3_VERSION
      && SSL_key_update(state_->ssl.get(), SSL_KEY_UPDATE_REQUESTED) == 1)
    records = 0;
  records += 1 + plain.size() / record_bytes_max;
  std::size_t written = 0;
  const auto done = SSL_write_ex(state_->ssl.get(), plain.data(), plain.size(), &written);
  if (done != 1) // A write never blocks, because the output buffer is unbounded.
    failure_ = translate_openssl_error(ERR_peek_error(), state_->verification);
  return failure_;
}

std::string session::take_output() {
  return state_ ? std::exchange(state_->pipe.output, {}) : std::string{};
}

void session::take_output(std::string& append_to) {
  if (append_to.empty())
    append_to = take_output();
  else
    append_to += take_output();
}

bool session::established() const noexcept {
  return state_ && state_->established;
}

const identity& session::peer() const {
  QUORATE_CHECK(established());
  return *state_->verification.peer;
}

const certificate_names& session::peer_names() const {
  QUORATE_CHECK(established());
  return state_->verification.names;
}

std::string_view session::protocol() const {
  QUORATE_CHECK(established());
  return state_->protocol;
}

void session::close() {
  const error_queue_guard queue;
  if (!established() || state_->closing || failure_.code != errc::none)
    return;
  state_->closing = true;
  // The result only says whether the peer's close_notify has arrived.
  static_cast<void>(SSL_shutdown(state_->ssl.get()));
}

bool session::closed_by_peer() const noexcept {
  return state_ && state_->closed_by_peer;
}

} // namespace quorate::tls
