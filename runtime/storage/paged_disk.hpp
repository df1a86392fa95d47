// The storage interface for streamed snapshots and for a log that is read in pages. Only the
// built-in engine has it; a custom `store` gets and returns whole snapshots and the whole log.
#pragma once

#include "quorate/storage.hpp"
#include "messages/paged_disk.hpp"

namespace quorate::storage {

/// A snapshot in a `write_batch` or in `recovered` then has a `file` instead of an `image`. The
/// node holds each such file, and each file that it creates, until it sends `release_file`.
///
/// Thread safety: not thread-safe. Called on the thread of the node's `store`.
class paged_disk {
public:
  paged_disk() = default;
  paged_disk(const paged_disk&) = delete;
  paged_disk& operator=(const paged_disk&) = delete;
  virtual ~paged_disk() = default;

  /// Replaces `store::load`, and has the same errors. Verifies the whole log. The caller must
  /// verify the checksum of a snapshot that is larger than `paging_options::snapshot_head_bytes`.
  virtual result<recovered> load_paged(const paging_options& paging, paged_contents& omitted) = 0;

  virtual io_result execute(const io_request& request) = 0;
};

} // namespace quorate::storage
