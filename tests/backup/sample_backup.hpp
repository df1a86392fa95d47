// A sample cluster state for backup tests, and its backup file.
#pragma once

#include "runtime/backup/file_format.hpp"
#include "runtime/backup/restored.hpp"
#include "tests/membership/situations.hpp"

#include <optional>
#include <string>
#include <utility>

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

// -- the steps of a restore, with whole snapshots in memory -----------------------------------------

inline result<storage::write_batch> make_restore_batch(const file_header& header,
                                                       machine::machine state,
                                                       const first_node_options& node) {
  return make_restore_batch(header, state, node, [&state](raft::snapshot& out) {
    out.image = state.encode_snapshot();
    return result<void>{};
  });
}

inline result<storage::write_batch> make_restore_batch(const file_header& header,
                                                       const std::string& image,
                                                       const first_node_options& node) {
  if (auto known = check_feature_level(header); !known)
    return known.error();
  machine::snapshot_loader loader{image};
  auto state = finish_loading(header, loader);
  return state ? make_restore_batch(header, std::move(*state), node) : state.error();
}

inline std::optional<earlier_restoration> find_earlier_restoration(const file_header& header,
                                                                   const storage::recovered& disk) {
  if (disk.image == nullptr)
    return std::nullopt;
  const auto state = machine::machine::load(disk.image->image.view(), disk.image->last);
  return find_earlier_restoration(header, disk, state.value().nodes());
}

} // namespace quorate::backup
