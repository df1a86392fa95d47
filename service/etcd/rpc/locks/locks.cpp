// etcd's Lock service. Most clients build locks from transactions and watches instead.
#include "service/etcd/rpc/locks/lock_rpc.hpp"
#include "service/etcd/rpc/state.hpp"

namespace quorate::etcd {

namespace {

lock_request to_lock_request(const locks::LockRequest& request) {
  return {request.name(), {}, lease_id{static_cast<std::uint64_t>(request.lease())}};
}

locks::LockResponse make_lock_response(rpc_context& context, const locks::LockRequest&,
                                       const lock_grant& grant) {
  locks::LockResponse out;
  context.headers.fill_and_record_revision(*out.mutable_header(), grant.store_revision);
  out.set_key(grant.key);
  return out;
}

} // namespace

std::shared_ptr<lock_stream> rpc_service::lock(ready_callback on_ready, bool needs_leader) {
  using call = lock_rpc<locks::LockRequest, locks::LockResponse>;
  const auto out = std::make_shared<call>(state_->context, requester_client(), std::move(on_ready),
                                          to_lock_request, make_lock_response);
  state_->context->add_stream(out, needs_leader);
  return out;
}

void rpc_service::handle(const locks::UnlockRequest& request, locks::UnlockResponse& response,
                         done_callback on_done) {
  if (request.key().empty())
    return on_done(error_outcome(status_code::invalid_argument, texts::key_not_provided));
  requester_client().erase(erase_request{only(request.key())},
                           make_response_callback<erase_result>(
                             state_, std::move(on_done), [&response](auto& context, const auto& x) {
                               context.headers.fill_and_record_revision(*response.mutable_header(),
                                                                        x.at);
                             }));
}

} // namespace quorate::etcd
