// etcd's Auth service: roles and their permissions.
#include "service/etcd/rpc/auth/auth_rpc.hpp"
#include "service/etcd/rpc/ranges.hpp"

namespace quorate::etcd {

namespace {

/// Converts a permission to etcd's form, with `key` and `range_end`.
void fill_permission(authpb::Permission& message, const permission& from) {
  const auto& [first, end] = from.keys;
  message.set_permtype(static_cast<authpb::Permission::Type>(static_cast<int>(from.allows) - 1));
  message.set_key(first);
  if (end != first + '\0')
    message.set_range_end(end.empty() ? std::string(1, '\0') : end);
}

/// Converts the `key` and `range_end` of an etcd permission to a key range. The start key is always
/// preserved, even if it is a zero byte.
key_range to_permission_range(const std::string& key, const std::string& end) {
  return {key, to_key_range(key, end).to};
}

} // namespace

void rpc_service::handle(const pb::AuthRoleAddRequest& request, pb::AuthRoleAddResponse& response,
                         done_callback on_done) {
  if (request.name().empty())
    return on_done(error_outcome(status_code::invalid_argument, texts::role_name_empty));
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(access.add_role(request.name()));
  });
}

void rpc_service::handle(const pb::AuthRoleDeleteRequest& request,
                         pb::AuthRoleDeleteResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(access.remove_role(request.role()));
  });
}

void rpc_service::handle(const pb::AuthRoleListRequest&, pb::AuthRoleListResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&response](const access_control& access) {
    return copy_names_to_response(access.roles(), *response.mutable_roles());
  });
}

void rpc_service::handle(const pb::AuthRoleGetRequest& request, pb::AuthRoleGetResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done),
                  [&request, &response](const access_control& access) {
                    auto found = access.permissions_of(request.role());
                    if (!found)
                      return outcome_of(found.error());
                    if (request.role() == "root")
                      *found = {{access_mode::read_write, {}}};
                    for (const auto& each : *found)
                      fill_permission(*response.add_perm(), each);
                    return outcome{};
                  });
}

void rpc_service::handle(const pb::AuthRoleGrantPermissionRequest& request,
                         pb::AuthRoleGrantPermissionResponse& response, done_callback on_done) {
  if (!request.has_perm() || !authpb::Permission::Type_IsValid(request.perm().permtype()))
    return on_done(error_outcome(status_code::invalid_argument, texts::permission_not_given));
  if (request.perm().key().empty() && request.perm().range_end().empty())
    return on_done(error_outcome(status_code::invalid_argument, texts::invalid_auth_management));
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    const auto& requested = request.perm();
    const auto allows = static_cast<access_mode>(requested.permtype() + 1);
    const auto done = access.grant(
      request.name(), {allows, to_permission_range(requested.key(), requested.range_end())});
    return !done && done.error().code == errc::invalid_argument
             ? error_outcome(status_code::invalid_argument, texts::invalid_auth_management)
             : outcome_of(done);
  });
}

void rpc_service::handle(const pb::AuthRoleRevokePermissionRequest& request,
                         pb::AuthRoleRevokePermissionResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(
      access.revoke(request.role(), to_permission_range(request.key(), request.range_end())),
      texts::permission_not_granted);
  });
}

} // namespace quorate::etcd
