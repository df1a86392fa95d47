#include "actors/network/tls_files.hpp"

#include "quorate/endpoint.hpp"
#include "platform/descriptor.hpp"
#include "platform/sockets.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/certificate.hpp"
#include "runtime/tls/shared_secret.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <ctime>
#include <map>
#include <string>
#include <utility>

namespace quorate::network {

namespace {

error unusable(const char* option, const std::string& path, const std::string& what) {
  return make_error(errc::tls_unusable, std::string{option} + ": " + path + ' ' + what + '.');
}

/// A key is for its owner. One of root's may be for a group, too: Kubernetes and Debian's ssl-cert
/// give it to a service that way.
bool is_for_others(const struct stat& key) {
  const mode_t others = key.st_uid == 0 ? S_IWGRP | S_IXGRP | S_IRWXO : S_IRWXG | S_IRWXO;
  return (key.st_mode & others) != 0;
}

enum class tls_file_kind { certificates, key, secret };

result<std::string> content_of(const char* option, const std::string& path, tls_file_kind kind) {
  if (path.empty())
    return make_error(errc::tls_unusable,
                      std::string{option}
                        + ": missing. TLS needs all of ca_file, certificate_file and key_file.");
  const platform::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  struct stat facts {};
  if (!file.is_open() || ::fstat(file.get(), &facts) != 0)
    return unusable(option, path, "can't be read: " + platform::errno_message(errno));
  if (!S_ISREG(facts.st_mode))
    return unusable(option, path, "isn't a regular file");
  std::string out;
  std::array<char, 4'096> piece{};
  for (;;) {
    const auto got = ::read(file.get(), piece.data(), piece.size());
    if (got == 0)
      break;
    if (got < 0)
      return unusable(option, path, "can't be read: " + platform::errno_message(errno));
    out.append(piece.data(), static_cast<std::size_t>(got));
    if (out.size() > limits::pem_bytes_max)
      return unusable(option, path,
                      "is longer than " + std::to_string(limits::pem_bytes_max) + " bytes");
  }
  // What is no key, but in its place, is told as that later on.
  const bool is_secret = kind == tls_file_kind::secret
                         || (kind == tls_file_kind::key && tls::contains_private_key(out));
  if (is_secret && is_for_others(facts))
    return unusable(option, path,
                    "is readable by other users: chmod 600 " + path
                      + " (640 is accepted if root owns the file)");
  return out;
}

result<tls::pem_files> read_shared_secret(const std::string& path, const tls::identity& owner) {
  const auto secret = content_of("tls_secret_file", path, tls_file_kind::secret);
  if (!secret)
    return secret.error();
  auto derived = tls::derive_pem_files_from_secret(*secret, owner);
  if (!derived)
    return make_error(errc::tls_unusable,
                      "tls_secret_file: " + path + ": " + derived.error().message);
  return derived;
}

} // namespace

std::string host_in(const std::string& address) {
  const auto parsed = parse_endpoint(address);
  return parsed ? parsed->host : std::string{};
}

tls_files::tls_files(peer_tls_options where, tls::protocol_options spoken,
                     std::optional<tls::identity> secret_owner)
  : where_(std::move(where)),
    spoken_(std::move(spoken)),
    secret_owner_(std::move(secret_owner)) {
  // nop
}

result<std::shared_ptr<tls_files>> tls_files::open(const tls_options& where,
                                                   tls::protocol_options spoken) {
  return load(std::shared_ptr<tls_files>{new tls_files({where}, std::move(spoken), std::nullopt)});
}

result<std::shared_ptr<tls_files>> tls_files::open_secret(const std::string& path,
                                                          tls::identity self) {
  return load(std::shared_ptr<tls_files>{new tls_files({{{}, {}, path}}, {}, std::move(self))});
}

result<std::shared_ptr<tls_files>> tls_files::open_ordinary(const peer_tls_options& where,
                                                            tls::identity self) {
  tls::protocol_options spoken;
  spoken.ordinary_peers = tls::peer_rules{
    std::move(self), where.allowed_common_names, where.allowed_host_names,
    !where.skip_source_address_check, !where.client_certificate_file.empty()};
  return load(std::shared_ptr<tls_files>{new tls_files(where, std::move(spoken), std::nullopt)});
}

bool tls_files::is_ordinary_certificate(const std::string& path) {
  const auto content = content_of("certificate_file", path, tls_file_kind::certificates);
  return content && tls::is_ordinary_certificate(*content);
}

result<std::shared_ptr<tls_files>> tls_files::load(std::shared_ptr<tls_files> out) {
  out->seen_ = out->stamps_now(); // Before they are read: what changes meanwhile is read again.
  auto found = out->read();
  if (!found)
    return found.error();
  out->current_ = std::move(*found);
  out->looked_ = std::chrono::steady_clock::now();
  return out;
}

std::shared_ptr<const tls::credentials> tls_files::current() {
  const std::lock_guard guard{mutex_};
  const auto now = std::chrono::steady_clock::now();
  if (now - looked_ < look_again)
    return current_;
  looked_ = now;
  const auto now_seen = stamps_now();
  bool changed = false;
  for (std::size_t i = 0; i < now_seen.size(); ++i)
    changed = changed || now_seen[i] != seen_[i];
  if (!changed)
    return current_;
  auto found = read();
  if (!found) {
    // Perhaps between two of the files; so the stamps aren't kept, and they are read again.
    failure_ = found.error();
    return current_;
  }
  seen_ = now_seen;
  if ((*found)->local_identity() != current_->local_identity()) {
    failure_ = unusable("certificate_file", where_.certificate_file,
                        "now belongs to " + tls::to_uri((*found)->local_identity())
                          + ", but this process is " + tls::to_uri(current_->local_identity()));
    return current_;
  }
  failure_ = error{};
  current_ = std::move(*found);
  return current_;
}

void tls_files::look_again_now() {
  const std::lock_guard guard{mutex_};
  looked_ -= look_again;
}

error tls_files::failure() const {
  const std::lock_guard guard{mutex_};
  return failure_;
}

tls_files::stamp tls_files::stamp_of(const std::string& path) {
  struct stat facts {};
  if (::stat(path.c_str(), &facts) != 0)
    return {};
  return {static_cast<std::uint64_t>(facts.st_dev), static_cast<std::uint64_t>(facts.st_ino),
          static_cast<std::int64_t>(facts.st_size),
          static_cast<std::int64_t>(facts.st_mtim.tv_sec) * 1'000'000'000 + facts.st_mtim.tv_nsec};
}

tls_files::stamps tls_files::stamps_now() const {
  return {stamp_of(where_.ca_file),         stamp_of(where_.certificate_file),
          stamp_of(where_.key_file),        stamp_of(where_.client_certificate_file),
          stamp_of(where_.client_key_file), stamp_of(where_.crl_file)};
}

result<std::shared_ptr<const tls::credentials>> tls_files::read() const {
  const auto files = secret_owner_ ? read_shared_secret(where_.key_file, *secret_owner_)
                                   : read_pem_files();
  if (!files)
    return with_peer_option_name(files.error());
  auto made = tls::credentials::make(*files, static_cast<std::int64_t>(std::time(nullptr)),
                                     spoken_);
  if (!made)
    return with_peer_option_name(made.error());
  return made;
}

result<tls::pem_files> tls_files::read_pem_files() const {
  const bool omits_ca = spoken_.uses_external_ca && spoken_.allow_anonymous_clients
                        && where_.ca_file.empty();
  const bool has_client_files = !where_.client_certificate_file.empty();
  const auto plain = tls_file_kind::certificates;
  const auto key = where_.allow_readable_key ? plain : tls_file_kind::key;
  tls::pem_files out;
  error failure;
  const auto read_file = [&](const char* option, const std::string& path, tls_file_kind kind) {
    auto content = content_of(option, path, kind);
    if (!content && failure.code == errc::none)
      failure = content.error();
    return content ? std::move(*content) : std::string{};
  };
  if (!omits_ca)
    out.ca = read_file("ca_file", where_.ca_file, plain);
  out.certificate = read_file("certificate_file", where_.certificate_file, plain);
  out.key = read_file("key_file", where_.key_file, key);
  if (has_client_files) {
    out.client_certificate = read_file("client_certificate_file", where_.client_certificate_file,
                                       plain);
    out.client_key = read_file("client_key_file", where_.client_key_file, key);
  }
  if (!where_.crl_file.empty())
    out.crl = read_file("crl_file", where_.crl_file, plain);
  if (failure.code != errc::none)
    return failure;
  return out;
}

/// For a node with ordinary certificates, replaces the file's name at the start of the message by
/// its option, because the node may have three sets of TLS files.
error tls_files::with_peer_option_name(error failure) const {
  if (!spoken_.ordinary_peers || spoken_.ordinary_peers->self.role != wire::peer_role::node)
    return failure;
  static const std::map<std::string, std::string> options{
    {"ca", "--peer-trusted-ca-file"},
    {"certificate", "--peer-cert-file"},
    {"key", "--peer-key-file"},
    {"client_certificate", "--peer-client-cert-file"},
    {"client_key", "--peer-client-key-file"},
    {"crl", "--peer-crl-file"}};
  const auto name = failure.message.substr(0, failure.message.find(':'));
  if (const auto option = options.find(name.substr(0, name.find("_file"))); option != options.end())
    failure.message.replace(0, name.size(), option->second);
  return failure;
}

} // namespace quorate::network
