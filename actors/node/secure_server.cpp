#include "quorate/internal/secure_server.hpp"

#include "quorate/errc.hpp"
#include "actors/network/tls_files.hpp"
#include "runtime/tls/session.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

class secure_connection::state {
public:
  explicit state(std::shared_ptr<const tls::credentials> credentials)
    : session(std::move(credentials), tls::side::acceptor) {
    // nop
  }

  tls::session session;
  certificate_owner peer; ///< `peer` and `protocol` are set after the handshake.
  std::string protocol;
};

secure_connection::secure_connection(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

secure_connection::secure_connection(secure_connection&&) noexcept = default;
secure_connection& secure_connection::operator=(secure_connection&&) noexcept = default;
secure_connection::~secure_connection() = default;

result<void> secure_connection::received(std::string_view ciphertext) {
  auto& self = *state_;
  const bool was_established = self.session.established();
  auto out = self.session.received(ciphertext);
  if (!was_established && self.session.established()) {
    const auto& identity = self.session.peer();
    self.peer = {identity.cluster_name, static_cast<certificate_role>(identity.role),
                 identity.name};
    self.protocol = self.session.protocol();
  }
  return out;
}

void secure_connection::take_output(std::string& to) {
  state_->session.take_output(to);
}

bool secure_connection::established() const noexcept {
  return state_->session.established();
}

const certificate_owner& secure_connection::peer() const {
  return state_->peer;
}

const std::string& secure_connection::protocol() const {
  return state_->protocol;
}

result<std::size_t> secure_connection::read(std::string& plain, std::size_t bytes_max) {
  return state_->session.read(plain, bytes_max);
}

result<void> secure_connection::write(std::string_view plain) {
  return state_->session.write(plain);
}

void secure_connection::close() {
  state_->session.close();
}

bool secure_connection::closed_by_peer() const noexcept {
  return state_->session.closed_by_peer();
}

class secure_server::state {
public:
  std::shared_ptr<network::tls_files> files;
};

secure_server::secure_server(std::unique_ptr<state> from) : state_(std::move(from)) {
  // nop
}

secure_server::secure_server(secure_server&&) noexcept = default;
secure_server& secure_server::operator=(secure_server&&) noexcept = default;
secure_server::~secure_server() = default;

result<secure_server> secure_server::open(const tls_options& files,
                                          std::vector<std::string> protocols) {
  return open(files, std::move(protocols), false);
}

result<secure_server> secure_server::open_to_all(const tls_options& files,
                                                 std::vector<std::string> protocols) {
  return open(files, std::move(protocols), true);
}

result<secure_server> secure_server::open_with_external_ca(const tls_options& files,
                                                           std::vector<std::string> protocols,
                                                           bool certificate_optional) {
  return open(files, std::move(protocols), certificate_optional, true);
}

result<secure_server> secure_server::open(const tls_options& files,
                                          std::vector<std::string> protocols, bool to_all,
                                          bool external_ca) {
  constexpr std::size_t name_bytes_max = 255; // RFC 7301, section 3.1.
  const auto is_name = [](const std::string& x) {
    return !x.empty() && x.size() <= name_bytes_max;
  };
  if (protocols.empty() || !std::all_of(protocols.begin(), protocols.end(), is_name))
    return make_error(errc::invalid_argument,
                      "A server needs at least one protocol, whose name has 1 to 255 bytes.");
  auto found = network::tls_files::open(
    files, {std::move(protocols), true, to_all, external_ca, std::nullopt, files.cipher_suites});
  if (!found)
    return found.error();
  auto made = std::make_unique<state>();
  made->files = std::move(*found);
  return secure_server{std::move(made)};
}

secure_connection secure_server::accept() const {
  return secure_connection{std::make_unique<secure_connection::state>(state_->files->current())};
}

std::vector<certificate_in_use> secure_server::certificates() const {
  return state_->files->current()->certificates();
}

error secure_server::failure() const {
  return state_->files->failure();
}

} // namespace quorate
