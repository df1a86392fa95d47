// etcd's Auth service: user management.
#include "runtime/base/text/base64.hpp"
#include "service/etcd/rpc/auth/auth_rpc.hpp"

namespace quorate::etcd {

namespace {

template <class Request>
result<password_hash> password_hash_of(const Request& request) {
  if (request.password().empty() && !request.hashedpassword().empty())
    return password_hash::parse(base::from_base64(request.hashedpassword()));
  // As in etcd, a change to the empty password locks the account.
  return request.password().empty() ? password_hash{} : password_hash::of(request.password());
}

} // namespace

void rpc_service::handle(const pb::AuthUserAddRequest& request, pb::AuthUserAddResponse& response,
                         done_callback on_done) {
  if (request.name().empty())
    return on_done(error_outcome(status_code::invalid_argument, texts::user_name_empty));
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    const auto password = request.options().no_password() ? password_hash{}
                                                          : password_hash_of(request);
    return outcome_of(password ? access.add_user(request.name(), *password)
                               : result<void>{password.error()});
  });
}

void rpc_service::handle(const pb::AuthUserChangePasswordRequest& request,
                         pb::AuthUserChangePasswordResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    const auto password = password_hash_of(request);
    return outcome_of(password ? access.set_password(request.name(), *password)
                               : result<void>{password.error()});
  });
}

void rpc_service::handle(const pb::AuthUserDeleteRequest& request,
                         pb::AuthUserDeleteResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(access.remove_user(request.name()));
  });
}

void rpc_service::handle(const pb::AuthUserGrantRoleRequest& request,
                         pb::AuthUserGrantRoleResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(access.grant_role(request.user(), request.role()));
  });
}

void rpc_service::handle(const pb::AuthUserRevokeRoleRequest& request,
                         pb::AuthUserRevokeRoleResponse& response, done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&request](const access_control& access) {
    return outcome_of(access.revoke_role(request.name(), request.role()), texts::role_not_granted);
  });
}

void rpc_service::handle(const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(
    response, std::move(on_done), [&request, &response](const access_control& access) {
      return copy_names_to_response(access.roles_of(request.name()), *response.mutable_roles());
    });
}

void rpc_service::handle(const pb::AuthUserListRequest&, pb::AuthUserListResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&response](const access_control& access) {
    return copy_names_to_response(access.users(), *response.mutable_users());
  });
}

} // namespace quorate::etcd
