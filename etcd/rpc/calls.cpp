#include "etcd/rpc/calls.hpp"

#include "etcd/rpc/state.hpp"

namespace quorate::etcd {

calls::calls(cluster of)
  : state_(std::make_shared<state>(std::make_shared<call_context>(std::move(of)))) {
  // nop
}

calls::calls(std::shared_ptr<state> of, principal who)
  : state_(std::move(of)),
    who_(std::move(who)),
    is_first_(false) {
  // nop
}

client calls::store() const {
  auto& next = state_->context->next_client();
  auto out = who_.by == proof::trusted ? next : next.on_behalf_of(who_);
  return limits_ ? out.within(*limits_) : out;
}

cluster_state calls::known_state() const {
  const auto& context = *state_->context;
  return {context.has_leader, context.is_full || !context.alarms->last_read().empty(),
          context.leader_changes};
}

calls::~calls() {
  if (!is_first_)
    return;
  const auto context = state_->context;
  const auto all_answered = state_->all_answered.get_future();
  state_.reset();
  all_answered.wait();
  context->stop();
}

} // namespace quorate::etcd
