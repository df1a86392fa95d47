// Who may do what at each index of the log, computed without the production registry and
// authorizer.
//
// It covers what `auth_user` draws: users with at most the role of their own name, and roles with
// permissions for single keys.
//
// Thread safety: none.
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

/// The value that a user writes names the user, because an entry that the leader has authorized
/// for good carries no principal.
std::string value_with_writer(const principal& requester, std::uint64_t number);
std::optional<principal> writer_of(std::string_view value);

/// Whether the error is a decision about the user, not about the cluster.
bool is_denial(errc code) noexcept;

class auth_model {
public:
  /// For each change that took effect, in the order of the log. `store`: the store's revision then.
  void apply(log_index index, revision store, const auth::change& change);

  /// After the entry at `index` was applied.
  bool allows(log_index index, const principal& requester, auth::mode wanted,
              const std::string& key) const;
  /// Whether `who` was allowed to read the key when that revision was written, or at any time
  /// since.
  bool has_allowed_since(revision written, const principal& requester,
                         const std::string& key) const;

private:
  struct state {
    revision store{};
    bool enabled = false;
    std::set<std::string> users;
    std::set<std::string> users_with_role;
    std::map<std::pair<std::string, std::string>, auth::mode> permissions; ///< By role and key.

    bool allows(const principal& requester, auth::mode wanted, const std::string& key) const;
  };

  std::map<log_index, state> states_{{log_index{}, state{}}};
};

} // namespace quorate::sim
