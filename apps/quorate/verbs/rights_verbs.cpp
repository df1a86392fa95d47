// `auth`, `user` and `role`: who may do what.
#include "quorate/access_control.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <string>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

using names_of_rights = result<std::vector<std::string>>;

/// Ends with what `ask(rights)` returns.
template <class Ask>
int with_rights(call& in, Ask ask) {
  auto reached = in.cluster();
  return reached ? ask(access_control{(*reached)->client()}) : in.fail(reached.error());
}

/// Says `done` if `change(rights)` succeeds.
template <class Change>
int change_rights(call& in, const std::string& done, Change change) {
  return with_rights(in, [&](const access_control& rights) {
    const result<void> changed = change(rights);
    return changed ? in.answer("cli-auth-change", json_object::object(), done + '\n')
                   : in.fail(changed.error());
  });
}

template <class Ask>
int list_names(call& in, Ask ask) {
  return with_rights(in, [&](const access_control& rights) {
    const names_of_rights found = ask(rights);
    if (!found)
      return in.fail(found.error());
    json_object body{{"names", json_object::array()}};
    std::string text;
    for (const auto& each : *found) {
      put_bytes(body["names"].emplace_back(), "name", each);
      text += rest_of_line(each) + '\n';
    }
    return in.answer("cli-auth-names", std::move(body), text);
  });
}

const std::string& operand(const call& in, std::size_t number) {
  return in.given().operands[number];
}

// -- auth -----------------------------------------------------------------------------------------

/// Empty for a user who may not list roles.
result<std::vector<std::string>> too_wide_roles(const access_control& rights) {
  const auto roles = rights.roles();
  std::vector<std::string> out;
  if (!roles)
    return roles.error().code == errc::not_authorised ? result<decltype(out)>{out} : roles.error();
  for (const auto& role : *roles) {
    const auto permissions = rights.permissions_of(role);
    if (!permissions && permissions.error().code != errc::unknown_role)
      return permissions.error();
    if (permissions && may_change_other_processes(*permissions))
      out.push_back(role);
  }
  return out;
}

int show_auth(call& in) {
  return with_rights(in, [&](const access_control& rights) {
    const auto found = rights.status();
    if (!found)
      return in.fail(found.error());
    const auto too_wide = too_wide_roles(rights);
    if (!too_wide)
      return in.fail(too_wide.error());
    std::string text = found->enabled ? "auth is enabled.\n" : "auth is disabled.\n";
    auto names = json_object::array();
    for (const auto& role : *too_wide) {
      put_bytes(names.emplace_back(), "name", role);
      text += "role " + printable(role)
              + " is too wide: it may change the presence entries of other users. Grant its "
                "--shards or --queue again.\n";
    }
    return in.answer("cli-auth-status",
                     {{"enabled", found->enabled},
                      {"revision", found->revision},
                      {"too_wide_roles", std::move(names)}},
                     text);
  });
}

int enable_auth(call& in) {
  return change_rights(in, "auth is enabled.", [](const access_control& x) { return x.enable(); });
}

int disable_auth(call& in) {
  return change_rights(in, "auth is disabled.",
                       [](const access_control& x) { return x.disable(); });
}

// -- users ----------------------------------------------------------------------------------------

/// Never from the command line, which other users of the machine see.
result<password_hash> password_from(call& in) {
  const bool is_hash = in.given().has("hash-stdin");
  if (!is_hash && !in.given().has("password-stdin"))
    return password_hash{};
  constexpr std::size_t line_bytes_max = 1'024;
  auto line = read_all(in.around().in, line_bytes_max, "standard input");
  if (!line)
    return line.error();
  constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
  if (line->compare(0, byte_order_mark.size(), byte_order_mark) == 0)
    line->erase(0, byte_order_mark.size());
  line->erase(line->find_last_not_of("\r\n") + 1);
  if (line->empty() || line->find_first_of("\r\n") != std::string::npos)
    return make_error(errc::invalid_argument,
                      "Standard input must contain exactly one non-empty line.");
  return is_hash ? password_hash::parse(*line) : password_hash::of(*line);
}

int add_user(call& in) {
  if (operand(in, 0).find(':') != std::string::npos && !in.given().has("literal-name")
      && !in.given().has("password-stdin") && !in.given().has("hash-stdin"))
    return in.fail(make_error(errc::invalid_argument,
                              "the name contains ':', as in etcdctl's NAME:PASSWORD. Give the "
                              "password by --password-stdin, where other users of this machine "
                              "can't see it; or add --literal-name if all of it is the name."));
  const auto password = password_from(in);
  if (!password)
    return in.fail(password.error());
  return change_rights(
    in, "added.", [&](const access_control& x) { return x.add_user(operand(in, 0), *password); });
}

int set_password(call& in) {
  const auto password = password_from(in);
  if (!password)
    return in.fail(password.error());
  if (password->text().empty() != in.given().has("none"))
    return in.misuse("give one of --password-stdin, --hash-stdin and --none.");
  return change_rights(in, "changed.", [&](const access_control& x) {
    return x.set_password(operand(in, 0), *password);
  });
}

int remove_user(call& in) {
  return change_rights(in, "removed.",
                       [&](const access_control& x) { return x.remove_user(operand(in, 0)); });
}

int grant_role(call& in) {
  return change_rights(in, "granted.", [&](const access_control& x) {
    return x.grant_role(operand(in, 0), operand(in, 1));
  });
}

int revoke_role(call& in) {
  return change_rights(in, "revoked.", [&](const access_control& x) {
    return x.revoke_role(operand(in, 0), operand(in, 1));
  });
}

int list_users(call& in) {
  return list_names(in, [](const access_control& x) { return x.users(); });
}

int show_user(call& in) {
  return list_names(in, [&](const access_control& x) { return x.roles_of(operand(in, 0)); });
}

// -- roles ----------------------------------------------------------------------------------------

result<std::vector<permission>> permissions_from(const invocation& given) {
  const auto shards = given.value("shards");
  const auto queue = given.value("queue");
  const bool has_key = given.operands.size() > 1;
  if ((shards ? 1 : 0) + (queue ? 1 : 0) + (has_key ? 1 : 0) != 1
      || (!has_key && (names_range(given) || given.has("read-only") || given.has("write-only"))))
    return make_error(errc::invalid_argument, "give a key, --shards or --queue.");
  if (!has_key)
    return shards ? permissions_for_shards(*shards) : permissions_for_queue(*queue);
  if (given.has("read-only") && given.has("write-only"))
    return make_error(errc::invalid_argument,
                      "--read-only and --write-only are mutually exclusive.");
  auto of_key = given;
  of_key.operands.erase(of_key.operands.begin());
  auto keys = keys_from(of_key);
  if (!keys)
    return keys.error();
  const auto allows = given.has("read-only")    ? access_mode::read
                      : given.has("write-only") ? access_mode::write
                                                : access_mode::read_write;
  return std::vector<permission>{{allows, std::move(*keys)}};
}

int grant_keys(call& in) {
  const auto all = permissions_from(in.given());
  if (!all)
    return in.fail(all.error());
  return change_rights(in, "granted.", [&](const access_control& x) {
    for (const auto& each : *all)
      if (auto done = x.grant(operand(in, 0), each); !done)
        return done;
    return result<void>{};
  });
}

/// The permissions that all shards and queues share are kept.
int revoke_keys(call& in) {
  const auto all = permissions_from(in.given());
  if (!all)
    return in.fail(all.error());
  return change_rights(in, "revoked.", [&](const access_control& x) {
    for (const auto& granted : *all)
      if (auto done = all->size() > 1 && is_shared_permission(granted)
                        ? result<void>{}
                        : x.revoke(operand(in, 0), granted.keys);
          !done)
        return done;
    return result<void>{};
  });
}

std::string keys_in_words(const key_range& x) {
  if (x.to == only(x.from).to)
    return word_of(x.from);
  if (x.to == prefix(x.from).to)
    return word_of(x.from) + " --prefix";
  return word_of(x.from) + " --to " + word_of(x.to);
}

int show_role(call& in) {
  return with_rights(in, [&](const access_control& rights) {
    const auto found = rights.permissions_of(operand(in, 0));
    if (!found)
      return in.fail(found.error());
    json_object body{{"permissions", json_object::array()}};
    std::vector<std::vector<std::string>> rows{{"ALLOWS", "KEYS"}};
    for (const auto& [allows, keys] : *found) {
      const char* word = allows == access_mode::read    ? "read"
                         : allows == access_mode::write ? "write"
                                                        : "read-write";
      auto& object = body["permissions"].emplace_back(json_object{{"allows", word}});
      put_bytes(object, "from", keys.from);
      put_bytes(object, "to", keys.to);
      rows.push_back({word, keys_in_words(keys)});
    }
    return in.answer("cli-auth-role", std::move(body), table_text(rows));
  });
}

int add_role(call& in) {
  return change_rights(in, "added.",
                       [&](const access_control& x) { return x.add_role(operand(in, 0)); });
}

int remove_role(call& in) {
  return change_rights(in, "removed.",
                       [&](const access_control& x) { return x.remove_role(operand(in, 0)); });
}

int list_roles(call& in) {
  return list_names(in, [](const access_control& x) { return x.roles(); });
}

// -- the table ------------------------------------------------------------------------------------

void add_auth_verbs(verb_table& to) {
  to.push_back(
    {"auth status",
     "",
     0,
     0,
     "show whether authentication and RBAC are enabled",
     "While auth is disabled, every certificate of the cluster may read and write all keys. Also "
     "lists the roles that may change the presence entries of other users.\n",
     {{"auth status", "enabled or disabled"}},
     with_connection(),
     show_auth});
  to.push_back(
    {"auth enable",
     "",
     0,
     0,
     "enable authentication and role-based access control (RBAC)",
     "Needs a user root with the role root, feature level 4, and TLS unless all nodes listen on "
     "loopback only. Afterwards a client is authenticated by its certificate or token; nodes and "
     "operators keep full access. See docs/security.md.\n",
     {{"auth enable", "after adding the users of all services"}},
     with_connection(),
     enable_auth});
  to.push_back({"auth disable",
                "",
                0,
                0,
                "disable authentication and RBAC",
                "Users and roles are kept. All simple tokens are revoked.\n",
                {{"auth disable", "give every certificate full access to keys again"}},
                with_connection(),
                disable_auth});
}

void add_credential_verbs(verb_table& to) {
  const std::vector<option> secrets{
    with_value("password-stdin", "", "read the password from standard input"),
    with_value("hash-stdin", "",
               "read a bcrypt hash, as from etcd or htpasswd -B, from standard input")};
  to.push_back(
    {"user add",
     "NAME",
     1,
     1,
     "add a user",
     "A user without a password authenticates with the client certificate of the same name. "
     "Passwords are for etcd clients and the HTTP endpoints; the cluster stores only their "
     "hashes.\n",
     {{"user add web", "for the certificate of 'cert client web'"},
      {"user add ann --password-stdin", "with a password"}},
     with_connection(joined(
       secrets,
       {with_value("literal-name", "", "accept ':' in the name of a user without a password")})),
     add_user});
  to.push_back({"user password",
                "NAME",
                1,
                1,
                "change a user's password",
                "The user's tokens are revoked.\n",
                {{"user password ann --password-stdin", "another one"}},
                with_connection(joined(secrets, {with_value("none", "", "remove the password")})),
                set_password});
}

void add_user_verbs(verb_table& to) {
  to.push_back({"user grant",
                "NAME ROLE",
                2,
                2,
                "grant a role to a user",
                "The role root allows everything.\n",
                {{"user grant web shop", "give web the permissions of shop"}},
                with_connection(),
                grant_role});
  to.push_back({"user revoke",
                "NAME ROLE",
                2,
                2,
                "revoke a role from a user",
                "Watches that needed the role are cancelled.\n",
                {{"user revoke web shop", "take the role away"}},
                with_connection(),
                revoke_role});
  to.push_back({"user rm",
                "NAME",
                1,
                1,
                "remove a user",
                "The user's tokens are revoked, and its watches cancelled.\n",
                {{"user rm ann", "delete the user ann"}},
                with_connection(),
                remove_user});
  to.push_back({"user ls",
                "",
                0,
                0,
                "the users",
                "Prints one name per line.\n",
                {{"user ls", "list them"}},
                with_connection(),
                list_users});
  to.push_back({"user show",
                "NAME",
                1,
                1,
                "show a user's roles",
                "Prints one name per line.\n",
                {{"user show web", "its roles"}},
                with_connection(),
                show_user});
}

void add_role_verbs(verb_table& to) {
  const auto which = joined(
    range_options_of_keys(),
    {with_value("shards", "NAME",
                "instead of a key: everything that this shard set and its calls need"),
     with_value("queue", "NAME", "instead of a key: everything that this queue needs")});
  to.push_back({"role add",
                "NAME",
                1,
                1,
                "add a role",
                "A new role has no permissions.\n",
                {{"role add shop", "one role per service"}},
                with_connection(),
                add_role});
  to.push_back(
    {"role grant",
     "NAME [KEY]",
     1,
     2,
     "grant a role access to keys",
     "Replaces the role's permission for the same range. A lock or an election needs the prefix "
     "of its name.\n",
     {{"role grant shop shop/ --prefix", "all keys with this prefix"},
      {"role grant shop prices --read-only", "one key, read-only"},
      {"role grant shop --queue mails", "enqueue and run jobs"}},
     with_connection(joined(which, {with_value("read-only", "", "allow reads and watches only"),
                                    with_value("write-only", "", "allow puts and deletes only")})),
     grant_keys});
  to.push_back({"role revoke",
                "NAME [KEY]",
                1,
                2,
                "revoke a role's access to keys",
                "Name the range exactly as it was granted.\n",
                {{"role revoke shop shop/ --prefix", "as 'role show' prints it"}},
                with_connection(which),
                revoke_keys});
  to.push_back({"role rm",
                "NAME",
                1,
                1,
                "remove a role",
                "The role is revoked from all its users.\n",
                {{"role rm shop", "with its permissions"}},
                with_connection(),
                remove_role});
  to.push_back({"role ls",
                "",
                0,
                0,
                "the roles",
                "Prints one name per line.\n",
                {{"role ls", "list them"}},
                with_connection(),
                list_roles});
  to.push_back({"role show",
                "NAME",
                1,
                1,
                "show a role's permissions",
                "Prints one key range per line.\n",
                {{"role show shop", "its permissions"}},
                with_connection(),
                show_role});
}

} // namespace

void add_rights_verbs(verb_table& to) {
  add_auth_verbs(to);
  add_credential_verbs(to);
  add_user_verbs(to);
  add_role_verbs(to);
}

} // namespace quorate::app
