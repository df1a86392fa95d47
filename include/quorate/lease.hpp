// Leases: keys that are deleted when their process stops renewing them.
//
//   auto alive = client.lease(10s);
//   client.put(quorate::put_request{"services/n1", "10.0.0.1:80", alive->id()});
#pragma once

#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// The state of a lease at the leader.
struct lease_state {
  lease_id id{};
  std::chrono::milliseconds ttl{};  ///< The granted TTL; zero: the lease doesn't exist.
  std::chrono::milliseconds left{}; ///< The time until it expires without a keep-alive.
  std::vector<std::string> keys{};  ///< The attached keys.
};

/// Reports a lost lease: `lease_unknown` if it expired or was revoked in the cluster,
/// `deadline_exceeded` if no keep-alive succeeded within its TTL, or `shutting_down`. Called at
/// most once, and not after the owner revokes or destroys the lease. May block.
using on_lease_lost = std::function<void(const error& reason)>;

/// A lease that is renewed automatically every third of its TTL, in a batch with the process's
/// other leases. Keep-alives cause no writes, and a leader change restarts the full TTL.
///
/// The local expiry is measured from the start of the last successful keep-alive, by a clock that
/// keeps running while the process or machine is paused. The lease therefore expires locally before
/// it expires in the cluster, and stays expired.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT lease {
public:
  class QUORATE_LOCAL state;
  explicit lease(std::shared_ptr<state> implementation);
  lease(lease&&) noexcept;
  lease& operator=(lease&&) noexcept;
  /// Waits for a running callback (docs/embedding.md, Callbacks), then revokes the lease. Waits at
  /// most one second for the revocation, and not at all in a client's callback or while an earlier
  /// revocation is overdue. If the cluster is unreachable, the lease expires by its TTL.
  ~lease();

  /// Returns the id, for `put_request::lease`.
  lease_id id() const;
  /// Returns the granted TTL.
  std::chrono::milliseconds ttl() const;
  /// Returns how long the lease is guaranteed to last; zero: it is lost. An action taken in that
  /// time may still arrive later, so use a lock's fencing token for mutual exclusion.
  std::chrono::milliseconds remaining() const;

  /// Revokes the lease, and deletes its keys. Succeeds once the cluster has confirmed that the
  /// lease is gone, also if it had already expired. May be repeated after an error.
  result<void> revoke();

private:
  std::shared_ptr<state> state_;
};

} // namespace quorate
