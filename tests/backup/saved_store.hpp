// A sample cluster state for backup tests, and its backup file.
#pragma once

#include "runtime/backup/file_format.hpp"
#include "runtime/machine/machine.hpp"
#include "tests/membership/situations.hpp"

#include <string>

namespace quorate::backup {

/// The fingerprint of the restored cluster.
inline constexpr fingerprint new_fingerprint{21, 22};
inline constexpr std::uint64_t saved_ms = 1'700'000'000'000;

/// Three members and a parked node. Key `a` was written twice and `b` once, `gone` was deleted, and
/// `held` is attached to lease 7.
class saved_store {
public:
  saved_store();

  file_header header() const;
  std::string image() const {
    return state.encode_snapshot();
  }
  /// Returns the backup file, with parts of `part_bytes` bytes.
  std::string file(std::size_t part_bytes = 100) const;

  machine::machine state;

private:
  void apply_change(kv::change request);

  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::backup
