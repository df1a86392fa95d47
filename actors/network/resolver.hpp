// Resolves addresses, on a dedicated thread if the lookup may block.
#pragma once

#include "quorate/result.hpp"
#include "actors/client/lease_signals.hpp" // The message type id below follows this header's ids.
#include "platform/sockets.hpp"

#include <caf/actor.hpp>
#include <caf/actor_addr.hpp>
#include <caf/actor_cast.hpp>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace quorate::network {

struct resolved_address {
  result<std::vector<platform::socket_address>> addresses = make_error(errc::unreachable);
};

/// Links a DNS lookup to the actor that waits for it. An unresponsive name server blocks the lookup
/// thread uninterruptibly for half a minute. The thread is therefore detached, and reaches the
/// actor only through this object.
///
/// Thread safety: all methods may be called from any thread.
class pending_dns_lookup {
public:
  explicit pending_dns_lookup(const caf::actor& requester)
    : requester_(caf::actor_cast<caf::actor_addr>(requester)) {
    // nop
  }

  void deliver(resolved_address found);
  /// Prevents delivery of the result. The actor must call this before it terminates.
  void cancel();

private:
  std::mutex mutex_;
  caf::actor_addr requester_; ///< Null after `cancel`.
};

/// Sends `resolved_address` to `requester`: immediately for a numeric address, otherwise when the
/// lookup completes. Returns null for a numeric address.
std::shared_ptr<pending_dns_lookup> resolve(const std::string& address,
                                            const caf::actor& requester);

/// Checks by DNS whether a certificate's `names` cover the IP address `source`, and then sends
/// `resolved_address` to `requester`: an empty list if they do, and otherwise an error.
std::shared_ptr<pending_dns_lookup> confirm_source(std::vector<std::string> names,
                                                   const std::string& source,
                                                   const caf::actor& requester);

} // namespace quorate::network

QUORATE_MESSAGES_AFTER(lease_signals, resolver)
QUORATE_MESSAGE(resolver, quorate::network::resolved_address)
QUORATE_MESSAGES_END(resolver)
