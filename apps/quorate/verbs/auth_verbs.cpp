// The `auth`, `user` and `role` subcommands: role-based access control.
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

using name_list_result = result<std::vector<std::string>>;

/// Connects to the cluster, and calls `action` with an `access_control` client. Returns the exit
/// code.
template <class Ask>
int with_access_control(call& context, Ask action) {
  auto cluster = context.cluster();
  return cluster ? action(access_control{(*cluster)->client()}) : context.fail(cluster.error());
}

/// Applies `change`, and prints the message `done` if it succeeds.
template <class Change>
int apply_auth_change(call& context, const std::string& done, Change change) {
  return with_access_control(context, [&](const access_control& auth) {
    const result<void> changed = change(auth);
    return changed ? context.answer("cli-auth-change", json_object::object(), done + '\n')
                   : context.fail(changed.error());
  });
}

template <class Ask>
int print_user_or_role_names(call& context, Ask action) {
  return with_access_control(context, [&](const access_control& auth) {
    const name_list_result found = action(auth);
    if (!found)
      return context.fail(found.error());
    json_object body{{"names", json_object::array()}};
    std::string text;
    for (const auto& each : *found) {
      set_bytes_field(body["names"].emplace_back(), "name", each);
      text += quote_last_field(each) + '\n';
    }
    return context.answer("cli-auth-names", std::move(body), text);
  });
}

const std::string& operand(const call& context, std::size_t number) {
  return context.given().operands[number];
}

// -- auth -----------------------------------------------------------------------------------------

/// Returns the permissions of each role. Returns no roles if the current user may not list them.
result<std::map<std::string, std::vector<permission>>> permissions_by_role(
  const access_control& auth) {
  const auto roles = auth.roles();
  std::map<std::string, std::vector<permission>> out;
  if (!roles)
    return roles.error().code == errc::permission_denied ? result<decltype(out)>{out}
                                                         : roles.error();
  for (const auto& role : *roles) {
    auto permissions = auth.permissions_of(role);
    if (!permissions && permissions.error().code != errc::unknown_role)
      return permissions.error();
    if (permissions)
      out.emplace(role, std::move(*permissions));
  }
  return out;
}

int show_auth_status(call& context) {
  return with_access_control(context, [&](const access_control& auth) {
    const auto found = auth.status();
    const auto roles = found ? permissions_by_role(auth) : found.error();
    if (!roles)
      return context.fail(roles.error());
    std::string text = found->enabled ? "auth is enabled.\n" : "auth is disabled.\n";
    json_object body{{"enabled", found->enabled}, {"revision", found->revision}};
    auto& too_wide = body["too_wide_roles"] = json_object::array();
    for (const auto& [role, permissions] : *roles)
      if (may_change_other_processes(permissions)) {
        set_bytes_field(too_wide.emplace_back(), "name", role);
        text += "role " + printable(role)
                + " is too wide: it may change the presence entries of other users. Grant its "
                  "--shards or --queue again.\n";
      }
    return context.answer("cli-auth-status", std::move(body), text);
  });
}

int enable_auth(call& context) {
  return apply_auth_change(context, "auth is enabled.",
                           [](const access_control& x) { return x.enable(); });
}

int disable_auth(call& context) {
  return apply_auth_change(context, "auth is disabled.",
                           [](const access_control& x) { return x.disable(); });
}

// -- users ----------------------------------------------------------------------------------------

/// Reads the password or its hash from standard input, because other local users can see the
/// command line.
result<password_hash> read_password_hash(call& context) {
  const bool is_hash = context.given().has("hash-stdin");
  if (!is_hash && !context.given().has("password-stdin"))
    return password_hash{};
  constexpr std::size_t line_bytes_max = 1'024;
  auto line = read_all(context.around().in, line_bytes_max, "standard input");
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

int add_user(call& context) {
  if (operand(context, 0).find(':') != std::string::npos && !context.given().has("literal-name")
      && !context.given().has("password-stdin") && !context.given().has("hash-stdin"))
    return context.fail(make_error(
      errc::invalid_argument, "the name contains ':', as in etcdctl's NAME:PASSWORD. Give the "
                              "password by --password-stdin, where other users of this machine "
                              "can't see it; or add --literal-name if all of it is the name."));
  const auto password = read_password_hash(context);
  if (!password)
    return context.fail(password.error());
  return apply_auth_change(context, "added.", [&](const access_control& x) {
    return x.add_user(operand(context, 0), *password);
  });
}

int set_password(call& context) {
  const auto password = read_password_hash(context);
  if (!password)
    return context.fail(password.error());
  if (password->text().empty() != context.given().has("none"))
    return context.misuse("give one of --password-stdin, --hash-stdin and --none.");
  return apply_auth_change(context, "changed.", [&](const access_control& x) {
    return x.set_password(operand(context, 0), *password);
  });
}

int remove_user(call& context) {
  return apply_auth_change(context, "removed.", [&](const access_control& x) {
    return x.remove_user(operand(context, 0));
  });
}

int grant_role(call& context) {
  return apply_auth_change(context, "granted.", [&](const access_control& x) {
    return x.grant_role(operand(context, 0), operand(context, 1));
  });
}

int revoke_role(call& context) {
  return apply_auth_change(context, "revoked.", [&](const access_control& x) {
    return x.revoke_role(operand(context, 0), operand(context, 1));
  });
}

int list_users(call& context) {
  return print_user_or_role_names(context, [](const access_control& x) { return x.users(); });
}

int show_user(call& context) {
  return print_user_or_role_names(
    context, [&](const access_control& x) { return x.roles_of(operand(context, 0)); });
}

// -- roles ----------------------------------------------------------------------------------------

result<std::vector<permission>> parse_permissions(const invocation& given) {
  const auto shards = given.value("shards");
  const auto queue = given.value("queue");
  const auto entities = given.value("entities");
  const bool has_key = given.operands.size() > 1;
  if ((shards ? 1 : 0) + (queue ? 1 : 0) + (entities ? 1 : 0) + (has_key ? 1 : 0) != 1
      || (!has_key && has_range_option(given)))
    return make_error(errc::invalid_argument, "give a key, --entities, --shards or --queue.");
  if (!has_key && given.has("write-only"))
    return make_error(errc::invalid_argument, "--write-only needs a key.");
  if (!has_key) {
    auto all = entities ? permissions_for_durable_entities(*entities)
               : shards ? permissions_for_shards(*shards)
                        : permissions_for_queue(*queue);
    return given.has("read-only") ? read_only(std::move(all)) : std::move(all);
  }
  if (given.has("read-only") && given.has("write-only"))
    return make_error(errc::invalid_argument,
                      "--read-only and --write-only are mutually exclusive.");
  auto of_key = given;
  of_key.operands.erase(of_key.operands.begin());
  auto keys = parse_key_range_args(of_key);
  if (!keys)
    return keys.error();
  const auto allows = given.has("read-only")    ? access_mode::read
                      : given.has("write-only") ? access_mode::write
                                                : access_mode::read_write;
  return std::vector<permission>{{allows, std::move(*keys)}};
}

int grant_role_permissions(call& context) {
  const auto permissions = parse_permissions(context.given());
  if (!permissions)
    return context.fail(permissions.error());
  return apply_auth_change(context, "granted.", [&](const access_control& x) {
    for (const auto& each : *permissions)
      if (auto done = x.grant(operand(context, 0), each); !done)
        return done;
    return result<void>{};
  });
}

/// Revokes the requested permissions from a role. With `--shards` or `--queue`, keeps the
/// permissions that other shard sets and queues also need.
int revoke_role_permissions(call& context) {
  const auto permissions = parse_permissions(context.given());
  if (!permissions)
    return context.fail(permissions.error());
  return apply_auth_change(context, "revoked.", [&](const access_control& x) {
    for (const auto& granted : *permissions)
      if (auto done = permissions->size() > 1 && is_shared_permission(granted)
                        ? result<void>{}
                        : x.revoke(operand(context, 0), granted.keys);
          !done)
        return done;
    return result<void>{};
  });
}

std::string format_key_range(const key_range& range) {
  if (range.to == only(range.from).to)
    return quote_token(range.from);
  if (range.to == prefix(range.from).to)
    return quote_token(range.from) + " --prefix";
  return quote_token(range.from) + " --to " + quote_token(range.to);
}

int show_role(call& context) {
  return with_access_control(context, [&](const access_control& auth) {
    const auto found = auth.permissions_of(operand(context, 0));
    if (!found)
      return context.fail(found.error());
    json_object body{{"permissions", json_object::array()}};
    std::vector<std::vector<std::string>> rows{{"ALLOWS", "KEYS"}};
    for (const auto& [allows, keys] : *found) {
      const char* mode = allows == access_mode::read    ? "read"
                         : allows == access_mode::write ? "write"
                                                        : "read-write";
      auto& object = body["permissions"].emplace_back(json_object{{"allows", mode}});
      set_bytes_field(object, "from", keys.from);
      set_bytes_field(object, "to", keys.to);
      rows.push_back({mode, format_key_range(keys)});
    }
    return context.answer("cli-auth-role", std::move(body), table_text(rows));
  });
}

int add_role(call& context) {
  return apply_auth_change(
    context, "added.", [&](const access_control& x) { return x.add_role(operand(context, 0)); });
}

int remove_role(call& context) {
  return apply_auth_change(context, "removed.", [&](const access_control& x) {
    return x.remove_role(operand(context, 0));
  });
}

int list_roles(call& context) {
  return print_user_or_role_names(context, [](const access_control& x) { return x.roles(); });
}

// -- subcommand definitions -----------------------------------------------------------------------

void add_auth_subcommands(verb_table& table) {
  table.push_back(
    {"auth status",
     "",
     0,
     0,
     "show whether authentication and RBAC are enabled",
     "While auth is disabled, every certificate of the cluster may read and write all keys. Also "
     "lists the roles that may change the presence entries of other users.\n",
     {{"auth status", "enabled or disabled"}},
     with_connection(),
     show_auth_status});
  table.push_back(
    {"auth enable",
     "",
     0,
     0,
     "enable authentication and role-based access control (RBAC)",
     "Needs a user root with the role root, and TLS unless all nodes listen on "
     "loopback only. Afterwards a client is authenticated by its certificate or token; nodes and "
     "operators keep full access. See docs/security.md.\n",
     {{"auth enable", "after adding the users of all services"}},
     with_connection(),
     enable_auth});
  table.push_back({"auth disable",
                   "",
                   0,
                   0,
                   "disable authentication and RBAC",
                   "Users and roles are kept. All simple tokens are revoked.\n",
                   {{"auth disable", "give every certificate full access to keys again"}},
                   with_connection(),
                   disable_auth});
}

void add_credential_subcommands(verb_table& table) {
  const std::vector<option> secrets{
    with_value("password-stdin", "", "read the password from standard input"),
    with_value("hash-stdin", "",
               "read a bcrypt hash, as from etcd or htpasswd -B, from standard input")};
  table.push_back(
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
     with_connection(concat_options(
       secrets,
       {with_value("literal-name", "", "accept ':' in the name of a user without a password")})),
     add_user});
  table.push_back(
    {"user password",
     "NAME",
     1,
     1,
     "change a user's password",
     "The user's tokens are revoked.\n",
     {{"user password ann --password-stdin", "another one"}},
     with_connection(concat_options(secrets, {with_value("none", "", "remove the password")})),
     set_password});
}

void add_user_subcommands(verb_table& table) {
  table.push_back({"user grant",
                   "NAME ROLE",
                   2,
                   2,
                   "grant a role to a user",
                   "The role root allows everything.\n",
                   {{"user grant web shop", "give web the permissions of shop"}},
                   with_connection(),
                   grant_role});
  table.push_back({"user revoke",
                   "NAME ROLE",
                   2,
                   2,
                   "revoke a role from a user",
                   "Watches that needed the role are cancelled.\n",
                   {{"user revoke web shop", "take the role away"}},
                   with_connection(),
                   revoke_role});
  table.push_back({"user rm",
                   "NAME",
                   1,
                   1,
                   "remove a user",
                   "The user's tokens are revoked, and its watches cancelled.\n",
                   {{"user rm ann", "delete the user ann"}},
                   with_connection(),
                   remove_user});
  table.push_back({"user ls",
                   "",
                   0,
                   0,
                   "the users",
                   "Prints one name per line.\n",
                   {{"user ls", "list them"}},
                   with_connection(),
                   list_users});
  table.push_back({"user show",
                   "NAME",
                   1,
                   1,
                   "show a user's roles",
                   "Prints one name per line.\n",
                   {{"user show web", "its roles"}},
                   with_connection(),
                   show_user});
}

void add_role_subcommands(verb_table& table) {
  const auto scope_options = concat_options(
    key_range_flags(),
    {with_value("shards", "NAME",
                "instead of a key: everything that this shard set and its calls need"),
     with_value("entities", "SET",
                "instead of a key: the data and shards of these durable entities"),
     with_value("queue", "NAME", "instead of a key: everything that this queue needs")});
  table.push_back({"role add",
                   "NAME",
                   1,
                   1,
                   "add a role",
                   "A new role has no permissions.\n",
                   {{"role add shop", "one role per service"}},
                   with_connection(),
                   add_role});
  table.push_back(
    {"role grant",
     "NAME [KEY]",
     1,
     2,
     "grant a role access to keys",
     "Replaces the role's permission for the same range. A lock or an election needs the prefix "
     "of its name.\n",
     {{"role grant shop shop/ --prefix", "all keys with this prefix"},
      {"role grant shop prices --read-only", "one key, read-only"},
      {"role grant shop --queue mails", "enqueue and run jobs"},
      {"role grant support --entities orders --read-only", "inspect, but neither call nor change"}},
     with_connection(concat_options(scope_options,
                                    {with_value("read-only", "", "allow reads and watches only"),
                                     with_value("write-only", "", "allow puts and deletes only")})),
     grant_role_permissions});
  table.push_back({"role revoke",
                   "NAME [KEY]",
                   1,
                   2,
                   "revoke a role's access to keys",
                   "Name the range exactly as it was granted.\n",
                   {{"role revoke shop shop/ --prefix", "as 'role show' prints it"}},
                   with_connection(scope_options),
                   revoke_role_permissions});
  table.push_back({"role rm",
                   "NAME",
                   1,
                   1,
                   "remove a role",
                   "The role is revoked from all its users.\n",
                   {{"role rm shop", "with its permissions"}},
                   with_connection(),
                   remove_role});
  table.push_back({"role ls",
                   "",
                   0,
                   0,
                   "the roles",
                   "Prints one name per line.\n",
                   {{"role ls", "list them"}},
                   with_connection(),
                   list_roles});
  table.push_back({"role show",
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

void add_access_control_subcommands(verb_table& to) {
  add_auth_subcommands(to);
  add_credential_subcommands(to);
  add_user_subcommands(to);
  add_role_subcommands(to);
}

} // namespace quorate::app
