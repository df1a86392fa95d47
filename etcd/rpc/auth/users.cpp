// The service Auth: users.
#include "etcd/rpc/auth/answers.hpp"
#include "web/base64.hpp"

namespace quorate::etcd {

namespace {

template <class Request>
result<password_hash> password_in(const Request& request) {
  if (request.password().empty() && !request.hashedpassword().empty())
    return password_hash::parse(web::from_base64(request.hashedpassword()));
  // As in etcd, a change to the empty password locks the account.
  return request.password().empty() ? password_hash{} : password_hash::of(request.password());
}

} // namespace

void calls::answer(const pb::AuthUserAddRequest& request, pb::AuthUserAddResponse& response,
                   done_callback on_done) {
  if (request.name().empty())
    return on_done(refusal(status_code::invalid_argument, texts::no_user));
  answer_by_rights(response, std::move(on_done), [&request](const access_control& rights) {
    const auto password = request.options().no_password() ? password_hash{} : password_in(request);
    return outcome_of(password ? rights.add_user(request.name(), *password)
                               : result<void>{password.error()});
  });
}

void calls::answer(const pb::AuthUserChangePasswordRequest& request,
                   pb::AuthUserChangePasswordResponse& response, done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&request](const access_control& rights) {
    const auto password = password_in(request);
    return outcome_of(password ? rights.set_password(request.name(), *password)
                               : result<void>{password.error()});
  });
}

void calls::answer(const pb::AuthUserDeleteRequest& request, pb::AuthUserDeleteResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&request](const access_control& rights) {
    return outcome_of(rights.remove_user(request.name()));
  });
}

void calls::answer(const pb::AuthUserGrantRoleRequest& request,
                   pb::AuthUserGrantRoleResponse& response, done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&request](const access_control& rights) {
    return outcome_of(rights.grant_role(request.user(), request.role()));
  });
}

void calls::answer(const pb::AuthUserRevokeRoleRequest& request,
                   pb::AuthUserRevokeRoleResponse& response, done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&request](const access_control& rights) {
    return outcome_of(rights.revoke_role(request.name(), request.role()), texts::role_not_granted);
  });
}

void calls::answer(const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done),
                   [&request, &response](const access_control& rights) {
                     return list_names(rights.roles_of(request.name()), *response.mutable_roles());
                   });
}

void calls::answer(const pb::AuthUserListRequest&, pb::AuthUserListResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&response](const access_control& rights) {
    return list_names(rights.users(), *response.mutable_users());
  });
}

} // namespace quorate::etcd
