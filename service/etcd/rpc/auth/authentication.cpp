// etcd's Auth service: enabling and disabling auth, and logging in.
#include "service/etcd/rpc/auth/auth_rpc.hpp"
#include "service/etcd/rpc/auth/signed_tokens.hpp"

#include <quorate/error_kind.hpp>

namespace quorate::etcd {

namespace {

/// Limits queued password checks to about 15 seconds of work, after which clients have timed out.
constexpr std::size_t queued_logins_max = 256;

/// Returns a login error that clients retry. etcd's Go client logs in before it opens a stream, and
/// retries only on `unavailable`. The message must differ from etcd's own messages, for which the
/// client discards the status code.
outcome retryable_login_error(const std::string& reason) {
  return {status_code::unavailable, "etcdserver: login failed, try again: " + reason};
}

bool has_client_given_up(const std::optional<call_limits>& client) {
  return client
         && ((client->abandoned != nullptr && *client->abandoned)
             || client->until <= std::chrono::steady_clock::now());
}

outcome log_in(rpc_context& context, const pb::AuthenticateRequest& request,
               pb::AuthenticateResponse& response) {
  const auto holder = context.auth.check_password(request.name(), request.password());
  auto token = holder ? context.tokens->issue(*holder) : holder.error();
  if (!token) {
    const auto kind = kind_of(token.error().code);
    return kind == error_kind::unreachable || kind == error_kind::outcome_unknown
             ? retryable_login_error(std::string{to_string(token.error().code)})
             : outcome_of(token.error());
  }
  context.headers.fill(*response.mutable_header());
  response.set_token(std::move(*token));
  return {};
}

} // namespace

void rpc_service::handle(const pb::AuthenticateRequest& request, pb::AuthenticateResponse& response,
                         done_callback on_done) {
  auto& context = *state_->context;
  if (++context.queued_login_count > queued_logins_max) {
    --context.queued_login_count;
    return on_done(retryable_login_error("too many logins are waiting"));
  }
  context.login_thread.run(
    [self = state_, client = call_limits_, &request, &response, on_done = std::move(on_done)] {
      auto result = has_client_given_up(client)
                      ? retryable_login_error("the client has stopped waiting")
                      : log_in(*self->context, request, response);
      --self->context->queued_login_count;
      on_done(std::move(result));
    });
}

void rpc_service::handle(const pb::AuthStatusRequest&, pb::AuthStatusResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [&response](const access_control& access) {
    const auto found = access.status();
    if (!found)
      return outcome_of(found.error());
    response.set_enabled(found->enabled);
    response.set_authrevision(to_etcd_auth_revision(found->revision));
    return outcome{};
  });
}

void rpc_service::handle(const pb::AuthEnableRequest&, pb::AuthEnableResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done), [](const access_control& access) {
    const auto done = access.enable();
    return !done && done.error().code == errc::unknown_user
             ? error_outcome(status_code::failed_precondition, texts::no_root_user)
             : outcome_of(done, texts::no_root_role);
  });
}

void rpc_service::handle(const pb::AuthDisableRequest&, pb::AuthDisableResponse& response,
                         done_callback on_done) {
  handle_auth_rpc(response, std::move(on_done),
                  [](const access_control& access) { return outcome_of(access.disable()); });
}

} // namespace quorate::etcd
