// The disk operations by which a lagging replica catches up. A leader reads snapshot chunks and
// pages of the log, and a follower appends the chunks to a file.
//
// Thread safety: none; owned by the replica. Used only with a paged disk.
#pragma once

#include "runtime/driver/options.hpp"
#include "runtime/driver/snapshots/disk_io.hpp"
#include "runtime/driver/snapshots/snapshot_taker.hpp"
#include "runtime/raft/core.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace quorate::driver {

class catch_up_io {
public:
  catch_up_io(const options& settings, raft::core& core, disk_io& io, snapshot_taker& snapshots)
    : settings_(settings),
      core_(core),
      io_(io),
      snapshots_(snapshots) {}

  /// Starts the disk operations of `ready`, and removes the chunks that wait for their bytes from
  /// its messages. To the Raft core, that wait is a network delay.
  void start(raft::ready& ready);

  /// Passes the disk's results to the Raft core, and returns the chunks that can be sent now.
  std::vector<raft::envelope> advance();

  void add_files_in_use(std::set<std::uint64_t>& out) const;

  /// Returns why the last snapshot from a leader was refused, or `none`.
  const error& refusal() const noexcept {
    return refusal_;
  }
  /// Sets `refusal` if the chunk announces a snapshot that doesn't fit into memory.
  void check_announced_size(const raft::install_snapshot& chunk, std::uint64_t bytes_max);
  void clear_refusal() {
    refusal_ = {};
  }

private:
  struct chunk_read {
    raft::envelope message;
    file_read read;
  };
  struct page_read {
    raft::log_page_request request;
    pending_io result;
  };

  bool start_reading_chunk(raft::envelope& message);
  void advance_received_file();
  void advance_pages();

  const options& settings_;
  raft::core& core_;
  disk_io& io_;
  snapshot_taker& snapshots_;
  std::deque<chunk_read> chunks_;
  std::map<node_id, file_verifier> verifiers_; ///< One for each transfer.
  std::deque<page_read> pages_;
  std::optional<file_writer> received_file_;
  error refusal_;
};

} // namespace quorate::driver
