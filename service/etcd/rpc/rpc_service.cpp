#include "service/etcd/rpc/rpc_service.hpp"

#include "service/etcd/rpc/state.hpp"

namespace quorate::etcd {

rpc_service::rpc_service(cluster source)
  : state_(std::make_shared<state>(std::make_shared<rpc_context>(std::move(source)))) {
  // nop
}

rpc_service::rpc_service(std::shared_ptr<state> source, principal requester)
  : state_(std::move(source)),
    requester_(std::move(requester)),
    owns_context_(false) {
  // nop
}

client rpc_service::requester_client() const {
  return requester_client(state_->context->next_client());
}

client rpc_service::requester_client(const client& base) const {
  auto out = requester_.by == proof::trusted ? base : base.on_behalf_of(requester_);
  return call_limits_ ? out.with_limits(*call_limits_) : out;
}

std::size_t rpc_service::request_bytes_max() const noexcept {
  return state_->context->backend().request_bytes_max;
}

cluster_state rpc_service::cached_cluster_state() const {
  const auto& context = *state_->context;
  return {context.has_leader,
          context.is_out_of_space || !context.alarms->cached_alarmed_members().empty(),
          context.leader_changes};
}

rpc_service::~rpc_service() {
  if (!owns_context_)
    return;
  const auto context = state_->context;
  const auto completion = state_->all_rpcs_completed.get_future();
  state_.reset();
  context->fail_waiting_rpcs();
  completion.wait();
  context->stop();
}

} // namespace quorate::etcd
