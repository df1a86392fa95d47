#include "quorate/service/service_client.hpp"

#include "service/durable/client_state.hpp"

namespace quorate::service {

error unordered_events_error() {
  return make_error(errc::handler_failed,
                    "A stream's handler must return events in ascending order, after the cursor.");
}

service_client::state::state(quorate::client node_client, const std::set<std::string>& set_names)
  : store(std::move(node_client)) {
  for (const auto& name : set_names)
    sets_.emplace(name, std::nullopt);
}

result<void> service_client::state::connect() {
  for (auto& [name, handle] : sets_) {
    if (handle)
      continue;
    auto connected = durable_entities::connect(store, name);
    if (!connected)
      return connected.error();
    handle = std::move(*connected);
  }
  is_connected_ = true;
  return {};
}

result<const durable_entities*> service_client::state::find(std::string_view set) const {
  const auto found = sets_.find(set);
  if (found == sets_.end())
    return make_error(errc::invalid_argument,
                      "The service doesn't use the set '" + std::string{set}
                        + "'. Add it with durable_service::host or connect.");
  if (!is_connected_)
    return make_error(errc::unreachable, "The service hasn't joined its sets.");
  return &*found->second;
}

quorate::client service_client::client() const {
  return state_->store;
}

result<const durable_entities*> service_client::find(std::string_view set) const {
  return state_->find(set);
}

service_client::wait_control service_client::open_wait() const {
  const auto slot = state_->waits->open();
  return {[slot](std::function<void()> stop_waiting) { slot->on_wait(std::move(stop_waiting)); },
          [slot] { slot->stop(); },
          [slot]() -> result<void> {
            if (!slot->is_stopped())
              return {};
            return make_error(errc::shutting_down,
                              "The service is draining, or the reader was cancelled.");
          }};
}

} // namespace quorate::service
