// The streams and the waiting requests of the entities' port, or of a `service_client`. Bounds
// their number, and ends their waits when a client disconnects or the port stops.
//
// Thread safety: all methods may be called from any thread, and none blocks.
#pragma once

#include "service/http/exchange.hpp"

#include <quorate/result.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <utility>

namespace quorate::service {

class open_waits : public std::enable_shared_from_this<open_waits> {
public:
  /// One stream or request, which counts until this object is destroyed.
  class slot {
  public:
    explicit slot(std::shared_ptr<open_waits> owner) noexcept : owner_(std::move(owner)) {
      // nop
    }
    slot(const slot&) = delete;
    slot& operator=(const slot&) = delete;
    ~slot();

    /// Takes the argument of `request_options::on_wait`, and calls it if the slot is stopped.
    void on_wait(std::function<void()> stop_waiting);
    void stop();
    bool is_stopped() const;
    bool has_client_left() const noexcept {
      return has_client_left_;
    }

  private:
    friend class open_waits;

    const std::shared_ptr<open_waits> owner_;
    std::atomic<bool> has_client_left_{false};
    // Guarded by the owner's mutex:
    std::list<std::weak_ptr<slot>>::iterator position_;
    std::function<void()> stop_waiting_;
    bool is_stopped_ = false;
  };

  /// `gauge` follows the number of slots. It may be null, and must otherwise live until `close`.
  open_waits(std::size_t slots_max, std::atomic<std::uint64_t>* gauge) noexcept
    : slots_max_(slots_max),
      gauge_(gauge) {
    // nop
  }

  /// Returns null if all slots are taken.
  std::shared_ptr<slot> open();
  /// Likewise, and stops the slot when `client` disconnects.
  std::shared_ptr<slot> open(web::exchange& client);
  /// Stops all slots, also those that are opened later.
  void close();

private:
  void update_gauge();

  const std::size_t slots_max_;
  mutable std::mutex mutex_; ///< Guards the members below.
  std::atomic<std::uint64_t>* gauge_;
  std::list<std::weak_ptr<slot>> slots_;
  bool is_closed_ = false;
};

/// Returns the error for a request that finds no slot.
error too_many_waits_error();

} // namespace quorate::service
