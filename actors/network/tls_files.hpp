// The certificate files for TLS, which may be renewed at any time.
#pragma once

#include "quorate/result.hpp"
#include "quorate/tls.hpp"
#include "runtime/tls/credentials.hpp"

#include <sys/stat.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate::network {

/// Returns the host of a `host:port`, for `wire::link_options::peer_host`; empty if it is invalid.
std::string host_in(const std::string& address);

/// The content of the TLS files, at most a few seconds old.
///
/// Thread safety: all methods may be called from any thread. Changed files are read by the first
/// caller: a few kilobytes, at most every `look_again`.
class tls_files {
public:
  /// Reads them. Errors: `tls_unusable`, with the file and what is wrong with it: it isn't there,
  /// can't be read, is longer than `limits::pem_bytes_max`; a key that others can read; and all
  /// that `tls::credentials::make` finds.
  static result<std::shared_ptr<tls_files>> open(const tls_options& where,
                                                 tls::protocol_options spoken = {});

  /// Reads a shared secret, and derives credentials for `self`. Errors: `tls_unusable`.
  static result<std::shared_ptr<tls_files>> open_secret(const std::string& path,
                                                        tls::identity self);

  /// Reads ordinary certificates, with which the process acts as `self`. Errors: as for `open`; a
  /// node's messages name the options.
  static result<std::shared_ptr<tls_files>> open_ordinary(const peer_tls_options& where,
                                                          tls::identity self);

  /// Returns whether the file holds a certificate without a quorate identity.
  static bool is_ordinary_certificate(const std::string& path);

  tls_files(const tls_files&) = delete;
  tls_files& operator=(const tls_files&) = delete;

  /// The credentials for the next connection. If changed files can't be used, or have another
  /// identity, the previous ones stay in use.
  std::shared_ptr<const tls::credentials> current();

  /// Why the newest files aren't used; `none` if they are.
  error failure() const;

  /// For tests: ends the pause between two looks.
  void look_again_now();

  static constexpr std::chrono::seconds look_again{10};

private:
  /// Changes when a file does.
  struct stamp {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;
    std::int64_t size = 0;
    std::int64_t changed_ns = 0;

    bool operator!=(const stamp& x) const {
      return device != x.device || inode != x.inode || size != x.size || changed_ns != x.changed_ns;
    }
  };
  using stamps = std::array<stamp, 6>;

  tls_files(peer_tls_options where, tls::protocol_options spoken,
            std::optional<tls::identity> secret_owner);
  static result<std::shared_ptr<tls_files>> load(std::shared_ptr<tls_files> out);
  static stamp stamp_of(const std::string& path);
  stamps stamps_now() const;
  result<std::shared_ptr<const tls::credentials>> read() const;
  result<tls::pem_files> read_pem_files() const;
  error with_peer_option_name(error failure) const;

  const peer_tls_options where_;
  const tls::protocol_options spoken_;
  const std::optional<tls::identity> secret_owner_; ///< If set, the key file is a shared secret.
  mutable std::mutex mutex_;                        ///< Guards what follows.
  std::shared_ptr<const tls::credentials> current_;
  stamps seen_;
  std::chrono::steady_clock::time_point looked_;
  error failure_;
};

} // namespace quorate::network
