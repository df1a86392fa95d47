// A file in CAF's multiplexer that is only ever read from.
#pragma once

#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/event_handler.hpp>

#include <utility>

namespace quorate::network {

/// `close` deletes the object, and nothing else may.
///
/// Thread safety: none; the multiplexer's thread only.
template <class Owner>
class read_handler : public caf::io::network::event_handler {
public:
  using operation = caf::io::network::operation;

  void resume() {
    state_.reading = true;
    if (owner_ != nullptr && !std::exchange(reads_, true))
      backend().add(operation::read, fd(), this);
  }

  /// The owner isn't called any more. The object may live until the end of the multiplexer's turn.
  void close() {
    if (std::exchange(owner_, nullptr) == nullptr)
      return;
    const bool known = eventbf() != 0;
    pause();
    if (!known)
      delete this;
  }

  // -- of the multiplexer -------------------------------------------------------------------------

  void removed_from_loop(operation) final {
    if (owner_ == nullptr)
      delete this;
  }

  void graceful_shutdown() final {
    // nop
  }

protected:
  read_handler(caf::io::network::default_multiplexer& loop, int file, Owner& owner)
    : caf::io::network::event_handler(loop, file),
      owner_(&owner) {
    // nop
  }
  ~read_handler() override = default;

  void pause() {
    if (std::exchange(reads_, false))
      backend().del(operation::read, fd(), this);
  }
  bool reads() const noexcept {
    return reads_;
  }
  /// Null: closed.
  Owner* owner() const noexcept {
    return owner_;
  }

private:
  Owner* owner_;
  bool reads_ = false;
};

} // namespace quorate::network
