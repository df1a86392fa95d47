#include "actors/sharding/calls/in_process_calls.hpp"

namespace quorate::api {

namespace {

/// One direction of an in-memory connection.
class in_process_connection final : public network::call_connection {
public:
  in_process_connection(in_process_callee_registry::callee from,
                        in_process_callee_registry::callee to, calls::caller_id sender_id)
    : sender_(std::move(from)),
      receiver_(std::move(to)),
      caller_id_(sender_id) {
    // nop
  }

  /// If the receiver stops before delivery, the sender gets a refusal, which tells it that the
  /// request never ran.
  bool send(const wire::call<calls::request>& request) override {
    if (receiver_.listener.expired())
      return false;
    receiver_.delivery_queue->add_job(
      [from = sender_, events = receiver_.listener, sender_id = caller_id_, request] {
        if (const auto to = events.lock())
          return to->on_requests(sender_id, {request});
        from.delivery_queue->add_job([caller = from.listener, id = request.id] {
          if (const auto back = caller.lock())
            back->on_replies(
              {wire::call_refused{id, make_error(errc::unreachable, "The process has stopped.")}});
        });
      });
    return true;
  }
  bool send(const wire::call<calls::reply>& x) override {
    return deliver([x](network::call_event_listener& to) { to.on_replies({x}); });
  }
  bool send(const wire::call_refused& x) override {
    return deliver([x](network::call_event_listener& to) { to.on_replies({x}); });
  }
  void flush() override {
    // nop
  }
  void flush_soon() override {
    // nop
  }

private:
  template <class Tell>
  bool deliver(Tell event) {
    if (receiver_.listener.expired())
      return false;
    receiver_.delivery_queue->add_job([events = receiver_.listener, pending = std::move(event)] {
      if (const auto to = events.lock())
        pending(*to);
    });
    return true;
  }

  const in_process_callee_registry::callee sender_;
  const in_process_callee_registry::callee receiver_;
  const calls::caller_id caller_id_;
};

} // namespace

void in_process_callee_registry::add(const std::string& process,
                                     std::weak_ptr<network::call_event_listener> events,
                                     std::shared_ptr<callback_queue> queue) {
  const std::lock_guard guard{mutex_};
  for (auto next = callees_.begin(); next != callees_.end();)
    next = next->second.listener.expired() ? callees_.erase(next) : std::next(next);
  callees_[process] = {std::move(events), std::move(queue)};
}

in_process_callee_registry::callee in_process_callee_registry::find(
  const std::string& process) const {
  const std::lock_guard guard{mutex_};
  const auto found = callees_.find(process);
  return found != callees_.end() ? found->second : callee{};
}

void in_process_transport::connect(const std::string& address, const std::string& process) {
  const auto self = callees_->find(process_);
  auto target = callees_->find(process);
  if (self.delivery_queue == nullptr)
    return;
  const auto tell = [&self](const auto& event) {
    self.delivery_queue->add_job([events = self.listener, event] {
      if (const auto mine = events.lock())
        event(*mine);
    });
  };
  if (target.delivery_queue == nullptr || target.listener.expired())
    return tell([address](network::call_event_listener& mine) {
      mine.on_closed(address, make_error(errc::unreachable, "The process has stopped."));
    });
  const auto sender_id = callees_->next_caller_id();
  target.delivery_queue->add_job(
    [events = target.listener, sender_id, name = process_,
     back = std::make_shared<in_process_connection>(target, self, sender_id)] {
      if (const auto other = events.lock())
        other->on_caller_connected(sender_id, name, false, back);
    });
  {
    const std::lock_guard guard{mutex_};
    open_connections_[address] = std::make_shared<in_process_connection>(self, std::move(target),
                                                                         sender_id);
  }
  tell([address](network::call_event_listener& mine) { mine.on_open(address); });
}

std::shared_ptr<network::call_connection> in_process_transport::find(
  const std::string& address) const {
  const std::lock_guard guard{mutex_};
  const auto found = open_connections_.find(address);
  return found != open_connections_.end() ? found->second : nullptr;
}

} // namespace quorate::api
