// The snapshot that a client downloads from this replica (messages/image.hpp). It is taken like any
// other snapshot and also compacts the log. The replica retains its file, or its bytes in memory,
// while the client keeps requesting parts.
//
// Thread safety: not thread-safe. Complexity: O(size of a part).
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/image.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/snapshots/disk_io.hpp"
#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace quorate::driver {

class snapshot_download {
public:
  /// A download is abandoned after this time without a request.
  static constexpr std::uint64_t idle_timeout_ms = 30'000;
  /// After this time without a keep-alive, another download may replace a download.
  static constexpr std::uint64_t keep_alive_timeout_ms = 8 * kv::image_keep_alive_ms;

  struct part_reply {
    request_token token{};
    result<kv::image_part> part;
  };

  explicit snapshot_download(disk_io& io) : io_(io) {}

  // -- client requests ----------------------------------------------------------------------------

  bool is_current_download(kv::image_id id) const noexcept {
    return current_.id == id;
  }
  /// Starts a download of the next snapshot that the replica takes. Fails with `overloaded` during
  /// another download, because a snapshot may be as large as the store.
  result<void> begin(kv::image_id id, std::uint64_t now_ms);
  /// Returns the part at the requested offset; an offset at or past the end releases the snapshot.
  /// Fails with `deadline_exceeded` if the snapshot was already released. Returns nullopt if the
  /// part is being read from disk; `take_read_parts` then has the reply for `token`.
  std::optional<result<kv::image_part>> read_part(request_token token,
                                                  const kv::image_request& request,
                                                  std::uint64_t now_ms);
  /// Sets `damaged_file` if a read has found damage.
  std::vector<part_reply> take_read_parts(std::uint64_t& damaged_file);
  /// Returns the requests that wait for the disk, and drops their reads.
  std::vector<request_token> cancel_reads();
  void tick(std::uint64_t now_ms);

  // -- snapshot events from the replica -----------------------------------------------------------

  /// Returns whether the replica must start a snapshot for the download.
  bool needs_new_snapshot() const noexcept {
    return is_waiting_for_snapshot() && !current_.metadata;
  }
  bool needs_snapshot_in_memory() const noexcept {
    return needs_new_snapshot() && current_.uses_memory;
  }
  /// Returns whether the download waits for a snapshot to complete.
  bool is_waiting_for_snapshot() const noexcept {
    return current_.id && snapshot_bytes() == 0 && current_.failure.code == errc::none;
  }
  /// Called when the replica starts a snapshot of `state`, for any reason.
  void on_snapshot_started(const machine::machine& state);
  /// Either `image` or `file` is set.
  void on_snapshot_completed(log_index at, const shared_bytes& image,
                             const raft::snapshot_file& file);
  /// Called when the snapshot in progress is discarded.
  void on_snapshot_aborted();
  /// One of these functions is called when the disk has refused a snapshot. They affect only a
  /// download that is waiting for a snapshot.
  void use_memory() noexcept;
  void fail(error reason);

  const raft::snapshot_file& file() const noexcept {
    return current_.file;
  }

private:
  struct download {
    kv::image_id id{}; ///< Zero if there is no download.
    std::optional<kv::snapshot_image_metadata> metadata;
    shared_bytes image;
    raft::snapshot_file file;
    bool uses_memory = false;
    bool has_keep_alives = false;
    error failure;
    std::uint64_t last_request_ms = 0;
  };

  struct part_read {
    request_token token{};
    kv::image_part part;
    file_read read;
  };

  std::uint64_t snapshot_bytes() const noexcept {
    return current_.file ? current_.file.bytes : current_.image.size();
  }
  void end_download();

  disk_io& io_;
  download current_;
  /// The id of the last finished or abandoned download. A delayed request with this id must not
  /// start the download again.
  kv::image_id last_ended_download_id_{};
  std::deque<part_read> reads_;
  file_verifier verifier_;
};

} // namespace quorate::driver
