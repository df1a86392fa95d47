// The service Auth: switching rights on and off, and logging in.
#include "etcd/calls/auth/answers.hpp"
#include "etcd/calls/auth/signed_tokens.hpp"

namespace quorate::etcd {

namespace {

/// Passwords that wait to be checked: 15 seconds of work, after which their clients have given up.
constexpr std::size_t logins_waiting_max = 256;

outcome log_in(call_context& context, const pb::AuthenticateRequest& request,
               pb::AuthenticateResponse& response) {
  const auto holder = context.rights.check_password(request.name(), request.password());
  auto token = holder ? context.tokens->issue(*holder) : holder.error();
  if (!token)
    return outcome_of(token.error());
  context.headers.fill(*response.mutable_header());
  response.set_token(std::move(*token));
  return {};
}

} // namespace

void calls::answer(const pb::AuthenticateRequest& request, pb::AuthenticateResponse& response,
                   done_callback on_done) {
  auto& context = *state_->context;
  if (++context.logins_waiting > logins_waiting_max) {
    --context.logins_waiting;
    return on_done(refusal(status_code::resource_exhausted, texts::too_many_requests));
  }
  context.logins.run([self = state_, &request, &response, on_done = std::move(on_done)] {
    auto result = log_in(*self->context, request, response);
    --self->context->logins_waiting;
    on_done(std::move(result));
  });
}

void calls::answer(const pb::AuthStatusRequest&, pb::AuthStatusResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [&response](const access_control& rights) {
    const auto found = rights.status();
    if (!found)
      return outcome_of(found.error());
    response.set_enabled(found->enabled);
    response.set_authrevision(etcd_revision(found->revision));
    return outcome{};
  });
}

void calls::answer(const pb::AuthEnableRequest&, pb::AuthEnableResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done), [](const access_control& rights) {
    const auto done = rights.enable();
    return !done && done.error().code == errc::unknown_user
             ? refusal(status_code::failed_precondition, texts::no_root_user)
             : outcome_of(done, texts::no_root_role);
  });
}

void calls::answer(const pb::AuthDisableRequest&, pb::AuthDisableResponse& response,
                   done_callback on_done) {
  answer_by_rights(response, std::move(on_done),
                   [](const access_control& rights) { return outcome_of(rights.disable()); });
}

} // namespace quorate::etcd
