#include "actors/node/join_wait_actor.hpp"

#include <caf/all.hpp>

#include <algorithm>

namespace quorate::actors {

join_wait_actor::join_wait_actor(caf::actor_config& config, join_wait what)
  : event_actor(config),
    what_(std::move(what)),
    missing_(what_.nodes.size()) {
  // nop
}

const char* join_wait_actor::name() const {
  return "join_wait";
}

caf::behavior join_wait_actor::make_behavior() {
  wait();
  for (const auto& [name, node] : std::exchange(what_.nodes, {}))
    request_from(name, node);
  return {
    [this](alarm) {
      if (what_.at_most.count() > 0)
        return wait();
      finish(make_error(errc::deadline_exceeded,
                        std::to_string(missing_) + " of the nodes haven't joined yet."));
    },
  };
}

/// Waits in parts, because CAF keeps an actor that has ended in memory until its last delayed
/// message is due.
void join_wait_actor::wait() {
  constexpr std::chrono::milliseconds longest{1'000};
  const auto next = std::min(what_.at_most, longest);
  what_.at_most -= next;
  delayed_send(this, next, alarm{});
}

void join_wait_actor::request_from(const std::string& name, const caf::actor& node) {
  request(node, caf::infinite, ops::joined_request{})
    .then(
      [this](const ops::joined_reply& x) {
        if (x.refusal.code != errc::none)
          finish(x.refusal);
        else if (--missing_ == 0)
          finish({});
      },
      [this, name](const caf::error&) {
        finish(make_error(errc::unknown_node, "node " + name + " has stopped."));
      });
}

void join_wait_actor::finish(const result<void>& how) {
  if (what_.done)
    std::exchange(what_.done, nullptr)(how);
  quit();
}

void join_wait_actor::on_exit() {
  what_.done = nullptr; // If it wasn't called, its promise answers `shutting_down`.
}

} // namespace quorate::actors
