// Leader election among the processes of a service.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/lock.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate {

/// The leader of an election.
struct elected {
  std::string value{}; ///< The value that the leader published.
  fencing_token token{};
};

/// Receives the current leader, or `nullopt` if there is none. May block; calls don't overlap.
using on_leader_change = std::function<void(const std::optional<elected>&)>;

/// Observes an election until it is destroyed. The destructor waits for a running callback
/// (docs/embedding.md, Callbacks).
class QUORATE_EXPORT election_watch {
public:
  class QUORATE_LOCAL state;
  explicit election_watch(std::shared_ptr<state> implementation);
  election_watch(election_watch&&) noexcept;
  election_watch& operator=(election_watch&&) noexcept;
  ~election_watch();

private:
  std::shared_ptr<state> state_;
};

/// A lock whose holder publishes a value. Candidates of the same name are elected in the order of
/// their arrival.
///
/// Thread safety: all methods may be called from any thread.
class QUORATE_EXPORT election {
public:
  /// Refers to the election `name`; makes no request.
  election(client store, std::string name);

  /// Blocks until this candidate is elected, for at most `options.wait`. Release the lock to
  /// resign.
  result<lock> campaign(std::string value, lock_options options = {});
  /// Campaigns without blocking, like the callback overload of `client::lock`.
  lock campaign(std::string value, lock_options options, on_lock_held on_held);

  /// Returns the current leader, or `nullopt` if there is none.
  result<std::optional<elected>> leader();
  /// Calls `on_change` with the current leader, and then after each change.
  result<election_watch> observe(on_leader_change on_change);

private:
  client client_;
  std::string name_;
};

} // namespace quorate
