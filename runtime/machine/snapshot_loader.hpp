// Builds a state machine from a snapshot that arrives in pieces, within a work budget per step.
#pragma once

#include "quorate/result.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/store_loader.hpp"
#include "runtime/machine/machine.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::machine {

/// Accepts untrusted input, which may be split anywhere. The sessions, the nodes config and the
/// auth state have size limits of their own, and are decoded together in the last step.
///
/// Thread safety: not thread-safe. Errors: `malformed`, after which only `take_partial_store` may
/// be called. Memory: the state, and the input that isn't decoded yet.
class snapshot_loader {
public:
  enum class status : std::uint8_t { needs_input, paused, complete };

  snapshot_loader() = default;
  /// Loads from an image in memory, which must outlive the loader.
  explicit snapshot_loader(std::string_view whole_image)
    : whole_image_(whole_image),
      has_all_input_(true) {}

  void add(std::string_view bytes);
  void end_input() noexcept {
    has_all_input_ = true;
  }
  /// Decodes input until the budget is spent. Must not be called again after `complete`.
  result<status> advance(base::work_budget& budget);
  std::uint64_t decoded_bytes() const noexcept {
    return preceding_bytes_ + consumed_bytes_;
  }

  /// Returns the complete state. `position` is the snapshot's last entry.
  machine take_state(raft::log_position position);
  /// Returns the store of an abandoned load, for `kv::store::free_some`.
  kv::store take_partial_store() {
    return store_.take();
  }

  // -- for tools, which have no other work to interleave ------------------------------------------

  result<void> load_piece(std::string_view bytes);
  result<machine> finish(raft::log_position position);

private:
  result<void> read_tail(base::decoder& in);

  std::string_view whole_image_;
  std::string buffer_;
  std::uint64_t preceding_bytes_ = 0; ///< Input that was removed from `buffer_`.
  std::size_t consumed_bytes_ = 0;    ///< The decoded part of `buffer_` or `whole_image_`.
  bool has_all_input_ = false;
  std::uint16_t format_ = 0; ///< Zero until the header is read.
  kv::store_loader store_;
  machine state_;
};

} // namespace quorate::machine
