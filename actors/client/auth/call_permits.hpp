// Decides whether a user may call a shard set, for shard calls and for HTTP. A watch of the set's
// call key, opened on the user's behalf, checks that permission and detects its revocation.
#pragma once

#include "quorate/client.hpp"
#include "quorate/principal.hpp"
#include "quorate/watch.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace quorate::api {

/// Thread safety: all methods may be called from any thread.
class call_permits : public std::enable_shared_from_this<call_permits> {
public:
  using decision_callback = std::function<void(const result<void>&)>;

  /// Whether a permit lasts while its watch moves to another node, and so can't see a revocation.
  enum class on_interruption : std::uint8_t { keep, revoke };

  call_permits(client store, on_interruption policy) : store_(std::move(store)), policy_(policy) {
    // nop
  }

  bool has_permit(const principal& user, const std::string& set) const;
  /// Calls `done` at once if the user has a permit, and otherwise after the store's reply. The
  /// callbacks of one user and set keep their order. `bytes` is the memory that `done` holds.
  void authorize(const principal& user, const std::string& set, std::size_t bytes,
                 decision_callback done);

private:
  using permit_key = std::tuple<std::string, std::string, proof, std::uint64_t, bool>;
  struct permit {
    std::shared_ptr<watch> revocation_watch; ///< Null while the authorization is pending.
    std::vector<decision_callback> waiting;
    std::size_t waiting_bytes = 0;
  };
  using permit_map = std::map<permit_key, permit>;

  static permit_key key_of(const principal& user, const std::string& set) {
    return {set, user.user, user.by, user.revision, user.needs_rights};
  }
  permit_map take_granted_permits();
  void on_watch_opened(const permit_key& key, result<watch> opened);
  void revoke_on_watch_event(const permit_key& key, const std::shared_ptr<watch>& revocation_watch);

  const client store_;
  const on_interruption policy_;
  mutable std::mutex mutex_; ///< Guards `permits_`.
  permit_map permits_;
};

} // namespace quorate::api
