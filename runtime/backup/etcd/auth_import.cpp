#include "runtime/backup/etcd/auth_import.hpp"

#include "runtime/backup/etcd/records.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace quorate::backup::etcd {

namespace {

using auth::operation;

/// An auth revision this high indicates corruption.
constexpr std::uint64_t auth_revision_max = std::uint64_t{1} << 62;

struct auth_state {
  bool enabled = false;
  std::uint64_t revision = 0;
};

error corrupt_auth_error() {
  return make_error(errc::malformed, "Its users and roles are damaged.");
}

result<auth_state> read_auth_state(bolt::reader& from) {
  auth_state out;
  auto read = from.for_each(names::auth, [&out](auto name, auto value) -> result<void> {
    if (name == names::auth_enabled) {
      if (value.size() != 1 || static_cast<unsigned char>(value[0]) > 1)
        return corrupt_auth_error();
      out.enabled = value[0] == 1;
    } else if (name == names::auth_revision) {
      out.revision = decode_big_endian(value).value_or(auth_revision_max);
    }
    return out.revision < auth_revision_max ? result<void>{} : corrupt_auth_error();
  });
  return read ? result<auth_state>{out} : read.error();
}

result<void> apply_auth_change(auth::registry& in, const auth::change& change) {
  const auto fits = kv::check_auth_change(change);
  const auto outcome = fits ? in.apply(change, 0) : errc::too_many_rights;
  if (outcome == errc::none)
    return {};
  if (outcome != errc::too_many_rights)
    return corrupt_auth_error();
  constexpr std::size_t shown_max = 100;
  const auto subject = change.user.empty() ? "role " + change.role : "user " + change.user;
  return make_error(outcome, "The " + subject.substr(0, shown_max)
                               + " is beyond the limits of users and roles. "
                               + fits.error().message);
}

/// Imports an etcd role. Skips empty key ranges and merges duplicate ranges, both of which etcd
/// allows.
result<void> add_role(auth::registry& registry, std::string_view record) {
  const auto parsed = read_role(record);
  if (!parsed)
    return corrupt_auth_error();
  std::map<std::pair<std::string, std::string>, unsigned> allowed;
  for (const auto& [allowed_access, keys] : parsed->permissions)
    if (!kv::is_empty(keys))
      allowed[{keys.from, keys.to}] |= static_cast<unsigned>(allowed_access);
  auto done = apply_auth_change(registry, {operation::add_role, {}, parsed->name});
  for (auto next = allowed.begin(); done && next != allowed.end(); ++next) {
    const auth::key_grant permission{static_cast<auth::mode>(next->second),
                                     {next->first.first, next->first.second}};
    done = apply_auth_change(registry, {operation::grant_keys, {}, parsed->name, {}, permission});
  }
  return done;
}

/// Imports an etcd user. Skips the user's roles that don't exist, since they grant nothing.
result<void> add_user(auth::registry& registry, std::string_view record) {
  const auto parsed = read_user(record);
  if (!parsed)
    return corrupt_auth_error();
  auto done = apply_auth_change(registry,
                                {operation::add_user, parsed->name, {}, parsed->password_hash});
  for (const auto& name : parsed->roles)
    if (done && (name == auth::root || registry.find_role(name) != nullptr))
      done = apply_auth_change(registry, {operation::grant_role, parsed->name, name});
  return done;
}

} // namespace

result<auth::registry> import_auth(bolt::reader& from) {
  const auto auth = read_auth_state(from);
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
  if (auth->enabled && out.apply({operation::enable}, 0) != errc::none)
    return make_error(
      errc::malformed,
      "Auth is enabled in the snapshot, but it has no user root with the role root. "
      "Grant that role in etcd, and save a new snapshot.");
  return out;
}

} // namespace quorate::backup::etcd
