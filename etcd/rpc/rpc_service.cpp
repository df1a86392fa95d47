#include "etcd/rpc/rpc_service.hpp"

#include "etcd/rpc/state.hpp"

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

client rpc_service::store() const {
  auto& next = state_->context->next_client();
  auto out = requester_.by == proof::trusted ? next : next.on_behalf_of(requester_);
  return limits_ ? out.within(*limits_) : out;
}

cluster_state rpc_service::cached_state() const {
  const auto& context = *state_->context;
  return {context.has_leader, context.is_full || !context.alarms->last_read().empty(),
          context.leader_changes};
}

rpc_service::~rpc_service() {
  if (!owns_context_)
    return;
  const auto context = state_->context;
  const auto all_answered = state_->all_completed.get_future();
  state_.reset();
  all_answered.wait();
  context->stop();
}

} // namespace quorate::etcd
