// Local resources for the nodes of a benchmark: a directory, ports and certificates.
#pragma once

#include "quorate/tls.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::bench {

/// A temporary directory that the destructor removes. The constructor throws `std::runtime_error`
/// on failure.
class scratch_directory {
public:
  scratch_directory();
  ~scratch_directory();
  scratch_directory(const scratch_directory&) = delete;
  scratch_directory& operator=(const scratch_directory&) = delete;

  const std::string& path() const noexcept {
    return path_;
  }

private:
  std::string path_;
};

/// Returns a loopback port that was free during the call. Throws `std::runtime_error` on failure.
std::uint16_t find_free_port();

/// Writes a CA certificate, and certificates for `nodes` and `operator`, to `directory`. They are
/// valid for two days. Throws `std::runtime_error` on failure.
void write_certificates(const std::string& directory, const std::string& cluster_name,
                        const std::vector<std::string>& nodes);

/// Returns the paths of the files that `write_certificates` creates for `name`.
tls_options tls_files_of(const std::string& directory, const std::string& name);

} // namespace quorate::bench
