#include "api/sharding/calls/in_process_calls.hpp"

namespace quorate::api {

namespace {

/// One direction: brings what is said to whoever is there.
class in_process_connection final : public network::call_connection {
public:
  in_process_connection(in_process_callees::callee from, in_process_callees::callee to,
                        calls::caller_id as)
    : from_(std::move(from)),
      to_(std::move(to)),
      as_(as) {
    // nop
  }

  /// Whoever ends before it comes there hasn't seen it.
  bool send(const wire::call<calls::request>& x) override {
    if (to_.events.expired())
      return false;
    to_.queue->add([from = from_, events = to_.events, as = as_, x] {
      if (const auto to = events.lock())
        return to->on_requests(as, {x});
      from.queue->add([caller = from.events, id = x.id] {
        if (const auto back = caller.lock())
          back->on_answers(
            {wire::call_refused{id, make_error(errc::unreachable, "The process has stopped.")}});
      });
    });
    return true;
  }
  bool send(const wire::call<calls::reply>& x) override {
    return tell([x](network::call_events& to) { to.on_answers({x}); });
  }
  bool send(const wire::call_refused& x) override {
    return tell([x](network::call_events& to) { to.on_answers({x}); });
  }
  void flush() override {
    // nop
  }
  void flush_soon() override {
    // nop
  }

private:
  template <class Tell>
  bool tell(Tell what) {
    if (to_.events.expired())
      return false;
    to_.queue->add([events = to_.events, what = std::move(what)] {
      if (const auto to = events.lock())
        what(*to);
    });
    return true;
  }

  const in_process_callees::callee from_;
  const in_process_callees::callee to_;
  const calls::caller_id as_;
};

} // namespace

void in_process_callees::add(const std::string& process, std::weak_ptr<network::call_events> events,
                             std::shared_ptr<call_queue> queue) {
  const std::lock_guard guard{mutex_};
  for (auto next = all_.begin(); next != all_.end();)
    next = next->second.events.expired() ? all_.erase(next) : std::next(next);
  all_[process] = {std::move(events), std::move(queue)};
}

in_process_callees::callee in_process_callees::find(const std::string& process) const {
  const std::lock_guard guard{mutex_};
  const auto found = all_.find(process);
  return found != all_.end() ? found->second : callee{};
}

void in_process_transport::connect(const std::string& address, const std::string& process) {
  const auto self = others_->find(process_);
  auto to = others_->find(process);
  if (self.queue == nullptr)
    return;
  const auto tell = [&self](auto what) {
    self.queue->add([events = self.events, what] {
      if (const auto mine = events.lock())
        what(*mine);
    });
  };
  if (to.queue == nullptr || to.events.expired())
    return tell([address](network::call_events& mine) {
      mine.on_closed(address, make_error(errc::unreachable, "The process has stopped."));
    });
  const auto as = others_->next_caller();
  to.queue->add([events = to.events, as, name = process_,
                 back = std::make_shared<in_process_connection>(to, self, as)] {
    if (const auto other = events.lock())
      other->on_caller(as, name, false, back);
  });
  {
    const std::lock_guard guard{mutex_};
    open_[address] = std::make_shared<in_process_connection>(self, std::move(to), as);
  }
  tell([address](network::call_events& mine) { mine.on_open(address); });
}

std::shared_ptr<network::call_connection> in_process_transport::find(
  const std::string& address) const {
  const std::lock_guard guard{mutex_};
  const auto found = open_.find(address);
  return found != open_.end() ? found->second : nullptr;
}

} // namespace quorate::api
