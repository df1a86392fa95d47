// A sample cluster state for backup tests, and its backup file.
#pragma once

#include "runtime/backup/file_format.hpp"
#include "runtime/machine/machine.hpp"
#include "tests/membership/situations.hpp"

#include <string>

namespace quorate::backup {

/// The fingerprint of the restored cluster.
inline constexpr fingerprint restored_cluster_fingerprint{21, 22};
inline constexpr std::uint64_t backup_created_ms = 1'700'000'000'000;

/// A sample cluster state to back up, with three members and a parked node. Key "a" was written
/// twice, "b" was written once, "gone" was deleted, and "held" is attached to lease 7.
class sample_backup {
public:
  sample_backup();

  file_header header() const;
  std::string snapshot_bytes() const {
    return state_machine.encode_snapshot();
  }
  /// Returns the backup file, with parts of `part_bytes` bytes.
  std::string encode_backup_file(std::size_t part_bytes = 100) const;

  machine::machine state_machine;

private:
  void apply_change(kv::change request);

  kv::session_id session_{};
  std::uint64_t last_write_sequence_ = 0;
};

} // namespace quorate::backup
