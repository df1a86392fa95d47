// A storage's snapshot and log, which are read in pages, as a node reads them.
//
// Thread safety: not thread-safe. The functions block on the disk.
#pragma once

#include "runtime/machine/machine.hpp"
#include "runtime/storage/paged_disk.hpp"

#include <functional>

namespace quorate::recover {

/// A view: the constructor's arguments must outlive it.
class stored_log {
public:
  /// Implicit, for a storage that has been loaded whole.
  stored_log(const storage::recovered& loaded) : loaded_(loaded) {}
  stored_log(const storage::recovered& loaded, const storage::log_prefix& omitted,
             storage::paged_disk& disk)
    : loaded_(loaded),
      first_omitted_(omitted.first),
      disk_(&disk) {}

  /// The entries of the result are only the end of the log.
  const storage::recovered& loaded() const noexcept {
    return loaded_;
  }
  /// Returns zero if the log has no entries.
  log_index first_index() const noexcept;

  /// Returns an empty state if there is no snapshot, or if the log can replace a damaged snapshot.
  result<machine::machine> load_snapshot() const;

  /// Visits the entries after `after`, up to `last`. Stops at the first error of the disk or of
  /// `visit`.
  result<void> for_each_entry(log_index after, log_index last,
                              const std::function<result<void>(const raft::entry&)>& visit) const;

private:
  const storage::recovered& loaded_;
  log_index first_omitted_{};
  storage::paged_disk* disk_ = nullptr;
};

} // namespace quorate::recover
