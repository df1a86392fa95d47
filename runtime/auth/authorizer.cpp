#include "runtime/auth/authorizer.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::auth {

namespace {

errc check_credentials(const principal& caller, const registry& auth_state) {
  switch (caller.by) {
  case proof::none:
    return errc::unauthenticated;
  case proof::invalid:
    return errc::invalid_token;
  case proof::password:
    return auth_state.is_login_valid(caller.user, caller.revision) ? errc::none
                                                                   : errc::invalid_token;
  case proof::jwt:
    return caller.revision >= auth_state.revision() ? errc::none : errc::outdated_token;
  default:
    return errc::none;
  }
}

/// Quotes a key for an error message. Keys are arbitrary bytes and messages are logged, so the key
/// is truncated and unprintable bytes are replaced.
std::string quoted_key(std::string_view key) {
  constexpr std::size_t shown_max = 100;
  std::string out{key.substr(0, shown_max)};
  std::replace_if(
    out.begin(), out.end(), [](char x) { return x < ' ' || x > '~'; }, '?');
  return '\'' + out + '\'';
}

} // namespace

const std::string& owner_of_new_session(const principal& caller) noexcept {
  static const std::string trusted;
  return caller.by == proof::connection ? caller.user : trusted;
}

const std::string* required_session_owner(const registry& auth_state,
                                          const principal& caller) noexcept {
  return is_trusted(caller) || !auth_state.enabled() ? nullptr : &owner_of_new_session(caller);
}

authorizer::authorizer(const registry& auth_state, const kv::leases& leases,
                       const principal& caller, presence_auth_context processes)
  : registry_(auth_state),
    leases_(leases),
    caller_(caller),
    presence_context_(std::move(processes)) {
  if (is_trusted(caller))
    return;
  if (!auth_state.enabled()) {
    auth_error_ = caller.needs_rights ? errc::invalid_token : errc::none;
    return;
  }
  auth_error_ = check_credentials(caller, auth_state);
  if (auth_error_ != errc::none)
    return;
  user_ = auth_state.find_user(caller.user);
  if (user_ == nullptr)
    auth_error_ = errc::permission_denied;
  else if (user_->is_root)
    user_ = nullptr;
}

// -- users and key ranges -------------------------------------------------------------------------

result<void> authorizer::require_authenticated_user() const {
  if (auth_error_ == errc::permission_denied)
    return make_error(auth_error_,
                      "Auth is enabled, and there is no user " + quoted_key(caller_.user) + '.');
  return auth_error_ == errc::none ? result<void>{} : make_error(auth_error_);
}

result<void> authorizer::require_root() const {
  if (user_ == nullptr)
    return require_authenticated_user();
  return make_error(errc::permission_denied,
                    "The user " + quoted_key(caller_.user) + " doesn't have the role root.");
}

/// Returns the permitted range that contains `key` and extends furthest, or null if there is none.
const kv::key_range* authorizer::find_permitted_range(mode access, std::string_view key) const {
  const kv::key_range* out = nullptr;
  for (const auto* user_role : user_->resolved_roles) {
    const auto& writable = presence_context_.owners != nullptr && user_role->writable_if_confined
                             ? *user_role->writable_if_confined
                             : user_role->writable;
    const auto& ranges = access == mode::read ? user_role->readable : writable;
    const auto after = std::upper_bound(
      ranges.begin(), ranges.end(), key,
      [](std::string_view a, const auto& b) { return a < b.from; });
    if (after == ranges.begin() || !kv::in_range(*std::prev(after), key))
      continue;
    const auto& found = *std::prev(after);
    if (found.to.empty())
      return &found;
    if (out == nullptr || out->to < found.to)
      out = &found;
  }
  return out;
}

/// The range may be covered by several adjacent permissions. A range without an upper bound
/// requires a permission without an upper bound.
result<void> authorizer::check_range_access(mode access, const kv::key_range& range) const {
  if (user_ == nullptr)
    return require_authenticated_user();
  constexpr std::string_view first_key{"\0", 1};
  std::string_view next = range.from.empty() ? first_key : range.from;
  for (;;) {
    const auto* found = find_permitted_range(access, next);
    if (found == nullptr)
      return permission_denied(
        access, kv::is_single_key(range)
                  ? quoted_key(range.from)
                  : "all keys from " + quoted_key(range.from)
                      + (range.to.empty() ? " on" : " up to " + quoted_key(range.to)));
    if (found->to.empty() || (!range.to.empty() && range.to <= found->to))
      return {};
    next = found->to;
  }
}

result<void> authorizer::check_key_access(mode access, const std::string& name) const {
  if (user_ == nullptr)
    return require_authenticated_user();
  return find_permitted_range(access, name) != nullptr
           ? result<void>{}
           : check_range_access(access, kv::single_key(name));
}

/// Checks access to every key attached to the lease, with one lookup for all keys within the same
/// permitted range. The error names no key, because the user may not be allowed to see the key.
result<void> authorizer::check_watch(const kv::key_range& range) const {
  auto readable = check_range_access(mode::read, range);
  if (!readable || !kv::is_single_key(range) || !kv::is_call_key(range.from))
    return readable;
  return check_range_access(mode::write, range);
}

result<void> authorizer::check_lease_keys_access(mode access, lease_id lease) const {
  const auto* lease_state = user_ != nullptr ? leases_.find(lease) : nullptr;
  if (lease_state == nullptr)
    return require_authenticated_user();
  for (auto next = lease_state->keys.begin(); next != lease_state->keys.end();) {
    const auto* found = find_permitted_range(access, **next);
    if (found == nullptr && access == mode::write && owns_presence_entry(**next)) {
      ++next;
      continue;
    }
    if (found == nullptr)
      return permission_denied(access, "all keys attached to the lease");
    next = found->to.empty() ? lease_state->keys.end() : lease_state->keys.lower_bound(&found->to);
  }
  return {};
}

bool authorizer::has_confined_role() const {
  return user_ != nullptr && presence_context_.owners != nullptr
         && std::any_of(user_->resolved_roles.begin(), user_->resolved_roles.end(),
                        [](const role* x) { return x->writable_if_confined.has_value(); });
}

bool authorizer::owns_presence_entry(const std::string& key) const {
  return has_confined_role()
         && presence_context_.owners->is_owner(*presence_context_.store, key, caller_.user);
}

/// Returns whether a user with a confined role may write this presence entry. The put must have a
/// lease, or the entry would occupy the process name forever. The names of nodes and of other users
/// are reserved, even while their processes are down.
bool authorizer::may_put_presence_entry(const kv::put_step& put) const {
  if (!kv::is_process_key(put.key) || !put.lease || !has_confined_role())
    return false;
  // The process's `announced` key needs the same permission as its presence entry.
  const auto entry = put.key.substr(0, put.key.find('/', kv::process_key_prefix.size()));
  if (entry != put.key && put.key.substr(entry.size()) != kv::announcement_key_suffix)
    return false;
  if (owns_presence_entry(entry))
    return true;
  const auto name = kv::unescape_name(
    std::string_view{entry}.substr(kv::process_key_prefix.size()));
  return name && name->size() <= limits::name_bytes_max
         && process_owners::is_entry_vacant(*presence_context_.store, entry)
         && !presence_context_.is_node_name(*name)
         && (*name == caller_.user || registry_.find_user(*name) == nullptr);
}

error authorizer::permission_denied(mode access, std::string_view target) const {
  return make_error(errc::permission_denied, "The user " + quoted_key(caller_.user) + " may not "
                                               + (access == mode::read ? "read " : "write ")
                                               + std::string{target} + '.');
}

// -- commands -------------------------------------------------------------------------------------

result<void> authorizer::check_command(const kv::command& command) const {
  if (const auto* auth_change = std::get_if<session_change>(&command.content))
    return check(auth_change->content);
  if (user_ == nullptr)
    return require_authenticated_user();
  if (const auto* write = std::get_if<kv::session_write>(&command.content))
    return check(write->content);
  if (const auto* store_change = std::get_if<kv::session_change>(&command.content))
    return check(store_change->content);
  if (const auto* call = std::get_if<kv::session_procedure>(&command.content))
    return check(call->writes);
  return std::holds_alternative<kv::open_session>(command.content) ? require_authenticated_user()
                                                                   : require_root();
}

/// A conditional write also needs read access, because a failed condition reveals the value.
result<void> authorizer::check(const kv::write& write) const {
  return std::visit(
    [this](const auto& x) {
      auto allowed = check_key_access(mode::write, x.key);
      return allowed && x.pre.kind != kv::condition::none ? check_key_access(mode::read, x.key)
                                                          : allowed;
    },
    write);
}

/// Nested transactions are stored in the same flat list of blocks, so one loop covers them.
result<void> authorizer::check(const kv::txn& transaction) const {
  for (const auto& block : transaction.blocks) {
    for (const auto& each : block.conditions)
      if (auto allowed = check_range_access(mode::read, each.keys); !allowed)
        return allowed;
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (auto allowed = check(step); !allowed)
          return allowed;
  }
  return {};
}

result<void> authorizer::check(const kv::txn_step& step) const {
  if (const auto* put = std::get_if<kv::put_step>(&step)) {
    auto allowed = may_put_presence_entry(*put) ? result<void>{}
                                                : check_key_access(mode::write, put->key);
    if (allowed && put->return_previous)
      allowed = check_key_access(mode::read, put->key);
    return allowed && put->lease ? check_lease_keys_access(mode::write, put->lease) : allowed;
  }
  if (const auto* erase = std::get_if<kv::erase_step>(&step)) {
    const bool is_own_process = kv::is_single_key(erase->keys)
                                && owns_presence_entry(erase->keys.from);
    auto allowed = is_own_process ? result<void>{} : check_range_access(mode::write, erase->keys);
    return allowed && erase->return_previous ? check_range_access(mode::read, erase->keys)
                                             : allowed;
  }
  const auto* range = std::get_if<kv::range_query>(&step);
  return range != nullptr ? check_range_access(mode::read, range->keys) : result<void>{};
}

result<void> authorizer::check(const kv::change& requested) const {
  if (const auto* transaction = std::get_if<kv::txn>(&requested))
    return check(*transaction);
  if (const auto* revocation = std::get_if<kv::lease_revocation>(&requested))
    return check_lease_keys_access(mode::write, revocation->lease);
  return std::holds_alternative<kv::lease_grant>(requested) ? require_authenticated_user()
                                                            : require_root();
}

/// Only nodes and operators may store tokens. While auth is disabled, a client certificate is not
/// enough to set up users and roles.
result<void> authorizer::check(const change& requested) const {
  const bool is_client = caller_.by == proof::connection || caller_.by == proof::certificate;
  if (requested.op == operation::store_token
        ? !is_trusted(caller_)
        : is_client && !registry_.enabled() && requested.op != operation::disable)
    return make_error(errc::permission_denied, "This request needs an operator certificate.");
  return require_root();
}

// -- read-only requests ---------------------------------------------------------------------------

result<void> authorizer::check_request(const kv::store_request& request) const {
  if (const auto* query = std::get_if<question>(&request))
    return check(*query);
  if (user_ == nullptr)
    return require_authenticated_user();
  if (const auto* range = std::get_if<kv::range_request>(&request))
    return check_range_access(mode::read, range->query.keys);
  if (const auto* read = std::get_if<kv::txn_read_request>(&request))
    return check(read->transaction);
  if (const auto* leases = std::get_if<kv::lease_request>(&request))
    return check(*leases);
  const bool needs_only_a_user = std::holds_alternative<kv::store_status_request>(request)
                                 || std::holds_alternative<kv::keep_alive_request>(request);
  return needs_only_a_user ? require_authenticated_user() : require_root();
}

result<void> authorizer::check(const kv::lease_request& request) const {
  if (request.lease)
    return request.include_keys ? check_lease_keys_access(mode::read, request.lease)
                                : require_authenticated_user();
  for (const auto& each : leases_.by_id())
    if (auto allowed = check_lease_keys_access(mode::read, each.first); !allowed)
      return allowed;
  return {};
}

result<void> authorizer::check(const question& query) const {
  if (query.subject == query_kind::password || query.subject == query_kind::token)
    return is_trusted(caller_) ? result<void>{}
                               : make_error(errc::permission_denied,
                                            "Only nodes and operators may read password hashes.");
  const bool is_about_caller = user_ != nullptr
                               && (query.subject == query_kind::user
                                     ? query.name == caller_.user
                                     : query.subject == query_kind::role
                                         && std::binary_search(user_->roles.begin(),
                                                               user_->roles.end(), query.name));
  return is_about_caller || query.subject == query_kind::check_authenticated
           ? require_authenticated_user()
           : require_root();
}

} // namespace quorate::auth
