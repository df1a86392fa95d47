#include "runtime/backup/etcd/rights_import.hpp"

#include "runtime/backup/etcd/records.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace quorate::backup::etcd {

namespace {

using auth::verb;

/// More changes of rights than there have been anywhere.
constexpr std::uint64_t changes_max = std::uint64_t{1} << 62;

struct auth_state {
  bool enabled = false;
  std::uint64_t revision = 0;
};

error damaged_rights() {
  return make_error(errc::malformed, "Its users and roles are damaged.");
}

result<auth_state> read_auth(bolt::reader& from) {
  auth_state out;
  auto read = from.for_each(names::auth, [&out](auto name, auto value) -> result<void> {
    if (name == names::auth_enabled) {
      if (value.size() != 1 || static_cast<unsigned char>(value[0]) > 1)
        return damaged_rights();
      out.enabled = value[0] == 1;
    } else if (name == names::auth_revision) {
      out.revision = read_number(value).value_or(changes_max);
    }
    return out.revision < changes_max ? result<void>{} : damaged_rights();
  });
  return read ? result<auth_state>{out} : read.error();
}

result<void> change_rights(auth::registry& in, const auth::change& what) {
  const auto fits = kv::check_rights_change(what);
  const auto outcome = fits ? in.apply(what, 0) : errc::too_many_rights;
  if (outcome == errc::none)
    return {};
  if (outcome != errc::too_many_rights)
    return damaged_rights();
  constexpr std::size_t shown_max = 100;
  const auto subject = what.user.empty() ? "role " + what.role : "user " + what.user;
  return make_error(outcome, "The " + subject.substr(0, shown_max)
                               + " is beyond the limits of users and roles. "
                               + fits.error().message);
}

/// etcd takes ranges without a key, and the same range more than once.
result<void> add_role(auth::registry& to, std::string_view record) {
  const auto x = read_role(record);
  if (!x)
    return damaged_rights();
  std::map<std::pair<std::string, std::string>, unsigned> allowed;
  for (const auto& [allows, keys] : x->permissions)
    if (!kv::is_empty(keys))
      allowed[{keys.from, keys.to}] |= static_cast<unsigned>(allows);
  auto done = change_rights(to, {verb::add_role, {}, x->name});
  for (auto next = allowed.begin(); done && next != allowed.end(); ++next) {
    const auth::grant permission{static_cast<auth::mode>(next->second),
                                 {next->first.first, next->first.second}};
    done = change_rights(to, {verb::grant_keys, {}, x->name, {}, permission});
  }
  return done;
}

/// A role that isn't there allows nothing.
result<void> add_user(auth::registry& to, std::string_view record) {
  const auto x = read_user(record);
  if (!x)
    return damaged_rights();
  auto done = change_rights(to, {verb::add_user, x->name, {}, x->hash});
  for (const auto& name : x->roles)
    if (done && (name == auth::root || to.find_role(name) != nullptr))
      done = change_rights(to, {verb::grant_role, x->name, name});
  return done;
}

} // namespace

result<auth::registry> import_rights(bolt::reader& from) {
  const auto auth = read_auth(from);
  if (!auth)
    return auth.error();
  auth::registry out;
  auto read = from.for_each(names::roles, [&](auto, auto record) { return add_role(out, record); });
  if (read)
    read = from.for_each(names::users, [&](auto, auto record) { return add_user(out, record); });
  if (!read)
    return read.error();
  if (out.revision() != 0)
    out.raise_revision_to(auth->revision + 1);
  if (auth->enabled && out.apply({verb::enable}, 0) != errc::none)
    return make_error(
      errc::malformed,
      "Auth is enabled in the snapshot, but it has no user root with the role root. "
      "Grant that role in etcd, and save a new snapshot.");
  return out;
}

} // namespace quorate::backup::etcd
