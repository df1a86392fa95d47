// The snapshot that a client downloads from this replica (messages/image.hpp). It is taken like any
// other snapshot and also compacts the log. Its bytes stay in memory while the client keeps
// requesting parts.
//
// Thread safety: not thread-safe. Complexity: O(1); parts share the bytes.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "messages/image.hpp"
#include "runtime/machine/machine.hpp"

#include <cstdint>
#include <optional>

namespace quorate::driver {

class snapshot_download {
public:
  /// A download is abandoned after this time without a request.
  static constexpr std::uint64_t idle_timeout_ms = 30'000;

  // -- client requests ----------------------------------------------------------------------------

  bool is_current_download(kv::image_id id) const noexcept {
    return id_ == id;
  }
  /// Starts a download of the next snapshot that the replica takes. Fails with `overloaded` during
  /// another download, because a snapshot may be as large as the store.
  result<void> begin(kv::image_id id, std::uint64_t now_ms);
  /// Returns the part at the requested offset; an offset at or past the end releases the snapshot.
  /// Fails with `deadline_exceeded` if the snapshot was already released.
  result<kv::image_part> read_part(const kv::image_request& request, std::uint64_t now_ms);
  void tick(std::uint64_t now_ms);

  // -- snapshot events from the replica -----------------------------------------------------------

  /// Returns whether the replica must start a snapshot for the download.
  bool needs_new_snapshot() const noexcept {
    return id_ && !metadata_;
  }
  /// Returns whether the download waits for a snapshot to complete.
  bool is_waiting_for_snapshot() const noexcept {
    return id_ && snapshot_data_.empty();
  }
  /// Called when the replica starts a snapshot of `state`, for any reason.
  void on_snapshot_started(const machine::machine& state);
  void on_snapshot_completed(log_index at, const shared_bytes& image);
  /// Called when the snapshot in progress is discarded.
  void on_snapshot_aborted();

private:
  void end_download(kv::image_id id);

  kv::image_id id_{}; ///< Zero if there is no download.
  /// The id of the last finished or abandoned download. A delayed request with this id must not
  /// start the download again.
  kv::image_id last_ended_download_id_{};
  std::optional<kv::snapshot_image_metadata> metadata_;
  shared_bytes snapshot_data_;
  std::uint64_t last_request_ms_ = 0;
};

} // namespace quorate::driver
