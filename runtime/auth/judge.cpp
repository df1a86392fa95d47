#include "runtime/auth/judge.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/own_keys.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::auth {

namespace {

errc refusal_of(const principal& who, const registry& rules) {
  switch (who.by) {
  case proof::none:
    return errc::no_user;
  case proof::invalid:
    return errc::invalid_token;
  case proof::password:
    return rules.still_counts(who.user, who.revision) ? errc::none : errc::invalid_token;
  case proof::jwt:
    return who.revision >= rules.revision() ? errc::none : errc::outdated_token;
  default:
    return errc::none;
  }
}

/// Keys are any bytes, and sentences stand in logs.
std::string quoted_key(std::string_view key) {
  constexpr std::size_t shown_max = 100;
  std::string out{key.substr(0, shown_max)};
  std::replace_if(
    out.begin(), out.end(), [](char x) { return x < ' ' || x > '~'; }, '?');
  return '\'' + out + '\'';
}

} // namespace

const std::string& owner_for(const principal& who) noexcept {
  static const std::string trusted;
  return who.by == proof::connection ? who.user : trusted;
}

const std::string* session_owner(const registry& rules, const principal& who) noexcept {
  return is_trusted(who) || !rules.enabled() ? nullptr : &owner_for(who);
}

judge::judge(const registry& rules, const kv::leases& leases, const principal& who,
             process_directory processes)
  : rules_(rules),
    leases_(leases),
    who_(who),
    processes_(std::move(processes)) {
  if (is_trusted(who))
    return;
  if (!rules.enabled()) {
    refusal_ = who.needs_rights ? errc::invalid_token : errc::none;
    return;
  }
  refusal_ = refusal_of(who, rules);
  if (refusal_ != errc::none)
    return;
  user_ = rules.find_user(who.user);
  if (user_ == nullptr)
    refusal_ = errc::not_authorised;
  else if (user_->is_root)
    user_ = nullptr;
}

// -- who, and which keys --------------------------------------------------------------------------

result<void> judge::any_user() const {
  if (refusal_ == errc::not_authorised)
    return make_error(refusal_,
                      "Auth is enabled, and there is no user " + quoted_key(who_.user) + '.');
  return refusal_ == errc::none ? result<void>{} : make_error(refusal_);
}

result<void> judge::root_only() const {
  if (user_ == nullptr)
    return any_user();
  return make_error(errc::not_authorised,
                    "The user " + quoted_key(who_.user) + " doesn't have the role root.");
}

/// Of the user's permissions that have the key, the one that reaches furthest; null: there is none.
const kv::key_range* judge::permitted_from(mode wanted, std::string_view key) const {
  const kv::key_range* out = nullptr;
  for (const auto* of_role : user_->known_roles) {
    const auto& writable = processes_.owners != nullptr && of_role->writable_if_confined
                             ? *of_role->writable_if_confined
                             : of_role->writable;
    const auto& all = wanted == mode::read ? of_role->readable : writable;
    const auto behind = std::upper_bound(
      all.begin(), all.end(), key, [](std::string_view a, const auto& b) { return a < b.from; });
    if (behind == all.begin() || !kv::in(*std::prev(behind), key))
      continue;
    const auto& found = *std::prev(behind);
    if (found.to.empty())
      return &found;
    if (out == nullptr || out->to < found.to)
      out = &found;
  }
  return out;
}

/// Several permissions may cover the range together. One without an end needs one without an end.
result<void> judge::keys(mode wanted, const kv::key_range& range) const {
  if (user_ == nullptr)
    return any_user();
  constexpr std::string_view first_key{"\0", 1};
  std::string_view next = range.from.empty() ? first_key : range.from;
  for (;;) {
    const auto* found = permitted_from(wanted, next);
    if (found == nullptr)
      return denial(wanted, kv::is_one_key(range)
                              ? quoted_key(range.from)
                              : "all keys from " + quoted_key(range.from)
                                  + (range.to.empty() ? " on" : " up to " + quoted_key(range.to)));
    if (found->to.empty() || (!range.to.empty() && range.to <= found->to))
      return {};
    next = found->to;
  }
}

result<void> judge::key(mode wanted, const std::string& name) const {
  if (user_ == nullptr)
    return any_user();
  return permitted_from(wanted, name) != nullptr ? result<void>{} : keys(wanted, kv::only(name));
}

/// Passes over all keys of one permission at once. The refusal names no key.
result<void> judge::keys_on(mode wanted, lease_id lease) const {
  const auto* held = user_ != nullptr ? leases_.find(lease) : nullptr;
  if (held == nullptr)
    return any_user();
  for (auto next = held->keys.begin(); next != held->keys.end();) {
    const auto* found = permitted_from(wanted, **next);
    if (found == nullptr && wanted == mode::write && owns_process(**next)) {
      ++next;
      continue;
    }
    if (found == nullptr)
      return denial(wanted, "all keys attached to the lease");
    next = found->to.empty() ? held->keys.end() : held->keys.lower_bound(&found->to);
  }
  return {};
}

bool judge::is_confined() const {
  return user_ != nullptr && processes_.owners != nullptr
         && std::any_of(user_->known_roles.begin(), user_->known_roles.end(),
                        [](const role* x) { return x->writable_if_confined.has_value(); });
}

bool judge::owns_process(const std::string& key) const {
  return is_confined() && processes_.owners->is_owner(*processes_.store, key, who_.user);
}

/// An entry without a lease would keep its name for ever. The names of nodes and of other users are
/// reserved for them, also while their processes are down.
bool judge::may_put_process(const kv::put_step& put) const {
  if (!kv::is_process_key(put.key) || !put.lease || !is_confined())
    return false;
  // A process's second key needs the same permission as its entry.
  const auto entry = put.key.substr(0, put.key.find('/', kv::process_keys.size()));
  if (entry != put.key && put.key.substr(entry.size()) != kv::announced_suffix)
    return false;
  if (owns_process(entry))
    return true;
  const auto name = kv::unescaped(std::string_view{entry}.substr(kv::process_keys.size()));
  return name && name->size() <= limits::name_bytes_max
         && process_owners::is_vacant(*processes_.store, entry) && !processes_.is_node_name(*name)
         && (*name == who_.user || rules_.find_user(*name) == nullptr);
}

error judge::denial(mode wanted, std::string_view what) const {
  return make_error(errc::not_authorised, "The user " + quoted_key(who_.user) + " may not "
                                            + (wanted == mode::read ? "read " : "write ")
                                            + std::string{what} + '.');
}

// -- commands -------------------------------------------------------------------------------------

result<void> judge::command(const kv::command& what) const {
  if (const auto* of_rights = std::get_if<session_change>(&what.content))
    return of(of_rights->content);
  if (user_ == nullptr)
    return any_user();
  if (const auto* write = std::get_if<kv::session_write>(&what.content))
    return of(write->content);
  if (const auto* of_store = std::get_if<kv::session_change>(&what.content))
    return of(of_store->content);
  if (const auto* call = std::get_if<kv::session_procedure>(&what.content))
    return of(call->writes);
  return std::holds_alternative<kv::open_session>(what.content) ? any_user() : root_only();
}

/// A condition that fails tells the value.
result<void> judge::of(const kv::write& what) const {
  return std::visit(
    [this](const auto& x) {
      auto may = key(mode::write, x.key);
      return may && x.pre.kind != kv::condition::none ? key(mode::read, x.key) : may;
    },
    what);
}

/// Inner transactions are blocks of the same list.
result<void> judge::of(const kv::txn& what) const {
  for (const auto& block : what.blocks) {
    for (const auto& each : block.when)
      if (auto may = keys(mode::read, each.keys); !may)
        return may;
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (auto may = of(step); !may)
          return may;
  }
  return {};
}

result<void> judge::of(const kv::txn_step& what) const {
  if (const auto* put = std::get_if<kv::put_step>(&what)) {
    auto may = may_put_process(*put) ? result<void>{} : key(mode::write, put->key);
    if (may && put->previous)
      may = key(mode::read, put->key);
    return may && put->lease ? keys_on(mode::write, put->lease) : may;
  }
  if (const auto* erase = std::get_if<kv::erase_step>(&what)) {
    const bool is_own_process = kv::is_one_key(erase->keys) && owns_process(erase->keys.from);
    auto may = is_own_process ? result<void>{} : keys(mode::write, erase->keys);
    return may && erase->previous ? keys(mode::read, erase->keys) : may;
  }
  const auto* range = std::get_if<kv::range_query>(&what);
  return range != nullptr ? keys(mode::read, range->keys) : result<void>{};
}

result<void> judge::of(const kv::change& what) const {
  if (const auto* all = std::get_if<kv::txn>(&what))
    return of(*all);
  if (const auto* end = std::get_if<kv::lease_revocation>(&what))
    return keys_on(mode::write, end->lease);
  return std::holds_alternative<kv::lease_grant>(what) ? any_user() : root_only();
}

/// While rights are off, a client's certificate doesn't make its owner the one who lays them out.
result<void> judge::of(const change& what) const {
  const bool is_client = who_.by == proof::connection || who_.by == proof::certificate;
  if (what.what == verb::keep_token ? !is_trusted(who_)
                                    : is_client && !rules_.enabled() && what.what != verb::disable)
    return make_error(errc::not_authorised, "This request needs an operator certificate.");
  return root_only();
}

// -- requests that change nothing -----------------------------------------------------------------

result<void> judge::request(const kv::store_request& what) const {
  if (const auto* asked = std::get_if<question>(&what))
    return of(*asked);
  if (user_ == nullptr)
    return any_user();
  if (const auto* range = std::get_if<kv::range_request>(&what))
    return keys(mode::read, range->what.keys);
  if (const auto* read = std::get_if<kv::txn_read_request>(&what))
    return of(read->what);
  if (const auto* leases = std::get_if<kv::lease_request>(&what))
    return of(*leases);
  const bool is_for_all = std::holds_alternative<kv::store_status_request>(what)
                          || std::holds_alternative<kv::keep_alive_request>(what);
  return is_for_all ? any_user() : root_only();
}

result<void> judge::of(const kv::lease_request& what) const {
  if (what.lease)
    return what.keys ? keys_on(mode::read, what.lease) : any_user();
  for (const auto& each : leases_.all())
    if (auto may = keys_on(mode::read, each.first); !may)
      return may;
  return {};
}

result<void> judge::of(const question& what) const {
  if (what.about == topic::password || what.about == topic::token)
    return is_trusted(who_) ? result<void>{}
                            : make_error(errc::not_authorised,
                                         "Only nodes and operators may read password hashes.");
  const bool is_own = user_ != nullptr
                      && (what.about == topic::user
                            ? what.name == who_.user
                            : what.about == topic::role
                                && std::binary_search(user_->roles.begin(), user_->roles.end(),
                                                      what.name));
  return is_own || what.about == topic::any_user ? any_user() : root_only();
}

} // namespace quorate::auth
