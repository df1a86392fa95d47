#include "network/tls_files.hpp"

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

tls_files::tls_files(tls_options where, tls::protocol_options spoken,
                     std::optional<tls::identity> secret_owner)
  : where_(std::move(where)),
    spoken_(std::move(spoken)),
    secret_owner_(std::move(secret_owner)) {
  // nop
}

result<std::shared_ptr<tls_files>> tls_files::open(const tls_options& where,
                                                   tls::protocol_options spoken) {
  return load(std::shared_ptr<tls_files>{new tls_files(where, std::move(spoken), std::nullopt)});
}

result<std::shared_ptr<tls_files>> tls_files::open_secret(const std::string& path,
                                                          tls::identity self) {
  return load(std::shared_ptr<tls_files>{new tls_files({{}, {}, path}, {}, std::move(self))});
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
  return {stamp_of(where_.ca_file), stamp_of(where_.certificate_file), stamp_of(where_.key_file)};
}

result<std::shared_ptr<const tls::credentials>> tls_files::read() const {
  const auto files = secret_owner_ ? read_shared_secret(where_.key_file, *secret_owner_)
                                   : read_pem_files();
  if (!files)
    return files.error();
  return tls::credentials::make(*files, static_cast<std::int64_t>(std::time(nullptr)), spoken_);
}

result<tls::pem_files> tls_files::read_pem_files() const {
  const bool omits_ca = spoken_.uses_external_ca && spoken_.allow_anonymous_clients
                        && where_.ca_file.empty();
  auto ca = omits_ca ? result<std::string>{std::string{}}
                     : content_of("ca_file", where_.ca_file, tls_file_kind::certificates);
  if (!ca)
    return ca.error();
  auto certificate = content_of("certificate_file", where_.certificate_file,
                                tls_file_kind::certificates);
  if (!certificate)
    return certificate.error();
  auto key = content_of("key_file", where_.key_file, tls_file_kind::key);
  if (!key)
    return key.error();
  return tls::pem_files{std::move(*ca), std::move(*certificate), std::move(*key)};
}

} // namespace quorate::network
