// The certificates that a node's process uses, for the node's status.
#pragma once

#include "quorate/certificates.hpp"
#include "quorate/status.hpp"
#include "actors/network/tls_files.hpp"
#include "runtime/health/certificate_counters.hpp"

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::network {

/// Thread safety: all methods may be called from any thread.
class port_certificates {
public:
  /// Replaces the certificates of a port other than the node's own.
  void set(const std::string& port, std::vector<certificate_in_use> certificates) {
    const std::lock_guard guard{mutex_};
    by_port_[port] = std::move(certificates);
  }

  /// Adds the certificates of all ports. `node_files` is null without TLS. This may reload the
  /// files, so the node's actor must not call it.
  void add_to(node_status& status, tls_files* node_files) const {
    if (node_files != nullptr)
      add_port(status, "node", node_files->current()->certificates());
    const std::lock_guard guard{mutex_};
    for (const auto& [port, certificates] : by_port_)
      add_port(status, port, certificates);
  }

private:
  static void add_port(node_status& status, const std::string& port,
                       std::vector<certificate_in_use> certificates) {
    for (auto& certificate : certificates) {
      certificate.port = port;
      health::append_certificate_counter(status.counters, certificate);
    }
  }

  mutable std::mutex mutex_;
  std::map<std::string, std::vector<certificate_in_use>> by_port_;
};

} // namespace quorate::network
