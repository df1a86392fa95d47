#include "network/tls_files.hpp"

#include "platform/descriptor.hpp"
#include "platform/sockets.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/certificate.hpp"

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

result<std::string> content_of(const char* option, const std::string& path, bool is_secret) {
  if (path.empty())
    return make_error(errc::tls_unusable,
                      std::string{option}
                        + ": missing. TLS needs all of ca_file, certificate_file and key_file.");
  const platform::descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
  struct stat facts {};
  if (!file.is_open() || ::fstat(file.get(), &facts) != 0)
    return unusable(option, path, "can't be read: " + platform::message_of(errno));
  if (!S_ISREG(facts.st_mode))
    return unusable(option, path, "isn't a regular file");
  std::string out;
  std::array<char, 4'096> piece{};
  for (;;) {
    const auto got = ::read(file.get(), piece.data(), piece.size());
    if (got == 0)
      break;
    if (got < 0)
      return unusable(option, path, "can't be read: " + platform::message_of(errno));
    out.append(piece.data(), static_cast<std::size_t>(got));
    if (out.size() > limits::pem_bytes_max)
      return unusable(option, path,
                      "is longer than " + std::to_string(limits::pem_bytes_max) + " bytes");
  }
  // What is no key, but in its place, is told as that later on.
  if (is_secret && tls::holds_key(out) && is_for_others(facts))
    return unusable(option, path,
                    "is readable by other users: chmod 600 " + path
                      + " (640 is accepted if root owns the file)");
  return out;
}

} // namespace

tls_files::tls_files(tls_options where, tls::protocols spoken)
  : where_(std::move(where)),
    spoken_(std::move(spoken)) {
  // nop
}

result<std::shared_ptr<tls_files>> tls_files::open(const tls_options& where,
                                                   tls::protocols spoken) {
  const std::shared_ptr<tls_files> out{new tls_files(where, std::move(spoken))};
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
  if ((*found)->self() != current_->self()) {
    failure_ = unusable("certificate_file", where_.certificate_file,
                        "now belongs to " + tls::to_uri((*found)->self()) + ", but this process is "
                          + tls::to_uri(current_->self()));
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
  auto ca = content_of("ca_file", where_.ca_file, false);
  if (!ca)
    return ca.error();
  auto certificate = content_of("certificate_file", where_.certificate_file, false);
  if (!certificate)
    return certificate.error();
  auto key = content_of("key_file", where_.key_file, true);
  if (!key)
    return key.error();
  return tls::credentials::make({std::move(*ca), std::move(*certificate), std::move(*key)},
                                static_cast<std::int64_t>(std::time(nullptr)), spoken_);
}

} // namespace quorate::network
