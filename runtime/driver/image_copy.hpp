// The image that somebody copies from this replica (messages/image.hpp). It is taken like any
// snapshot, and becomes one. Its bytes stay in memory for as long as they are asked for.
//
// Thread safety: none. Complexity: O(1); parts share the bytes.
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
  /// A client that hasn't asked for so long has gone.
  static constexpr std::uint64_t idle_timeout_ms = 30'000;

  // -- whoever copies -----------------------------------------------------------------------------

  bool has(kv::image_id id) const noexcept {
    return id_ == id;
  }
  /// The next image that is begun will be that. Errors: `overloaded` while somebody else copies,
  /// because an image may be as large as the store.
  result<void> begin(kv::image_id id, std::uint64_t now_ms);
  /// Lets go of the image if there is nothing behind the offset. Errors: `deadline_exceeded` if it
  /// isn't there any more.
  result<kv::image_part> part(const kv::image_request& request, std::uint64_t now_ms);
  void tick(std::uint64_t now_ms);

  // -- the replica, which takes images ------------------------------------------------------------

  /// One has to begin.
  bool needs_new_snapshot() const noexcept {
    return id_ && !metadata_;
  }
  /// Somebody waits for one to be complete.
  bool is_waiting_for_snapshot() const noexcept {
    return id_ && image_.empty();
  }
  /// An image of that state has begun, whoever wants it.
  void on_snapshot_started(const machine::machine& state);
  /// The image is complete.
  void on_snapshot_completed(log_index at, const shared_bytes& image);
  /// The image will never be complete.
  void on_snapshot_aborted();

private:
  void release(kv::image_id id);

  kv::image_id id_{};          ///< Zero: nobody copies.
  kv::image_id released_id_{}; ///< Released last: a late request for it begins no new image.
  std::optional<kv::image_metadata> metadata_;
  shared_bytes image_;
  std::uint64_t last_request_ms_ = 0;
};

} // namespace quorate::driver
