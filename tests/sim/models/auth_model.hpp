// A model of the permissions at each log index, independent of the production registry and
// authorizer.
//
// Covers the cases that `auth_user` generates: each user has at most the role of the same name, and
// permissions cover single keys.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/principal.hpp"
#include "messages/auth.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::sim {

/// Returns a value that embeds the name of its writer. The checks need this, because a log entry
/// carries no principal once the leader has fully authorized it.
std::string make_value_naming_writer(const principal& requester, std::uint64_t number);
std::optional<principal> writer_of(std::string_view value);

/// Returns whether the error is an authentication or permission failure.
bool is_access_denial(errc code) noexcept;

class auth_model {
public:
  /// Records a successful auth change; call in log order. `store` is the store revision at that
  /// index.
  void apply(log_index index, revision store, const auth::change& change);

  /// Returns whether the access is allowed after applying the entry at `index`.
  bool allows(log_index index, const principal& requester, auth::mode wanted,
              const std::string& key) const;
  /// Returns whether `requester` could read the key at revision `written` or at any later time.
  bool was_readable_since(revision written, const principal& requester,
                          const std::string& key) const;

private:
  struct auth_state {
    revision store_revision{};
    bool enabled = false;
    std::set<std::string> users;
    std::set<std::string> users_with_role;
    std::map<std::pair<std::string, std::string>, auth::mode> permissions; ///< By role and key.

    bool allows(const principal& requester, auth::mode wanted, const std::string& key) const;
  };

  std::map<log_index, auth_state> states_by_index_{{log_index{}, auth_state{}}};
};

} // namespace quorate::sim
