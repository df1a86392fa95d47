#include "quorate/service/service_client.hpp"

#include "service/durable/client_state.hpp"

namespace quorate::service {

error unordered_events_error() {
  return make_error(errc::handler_failed,
                    "A stream's handler must return events in ascending order, after the cursor.");
}

connected_sets::connected_sets(quorate::client node_client, const std::set<std::string>& set_names)
  : store_(std::move(node_client)) {
  for (const auto& name : set_names)
    sets_.emplace(name, std::nullopt);
}

result<void> connected_sets::connect() {
  for (auto& [name, handle] : sets_) {
    if (handle)
      continue;
    auto connected = durable_entities::connect(store_, name);
    if (!connected)
      return connected.error();
    handle = std::move(*connected);
  }
  is_connected_ = true;
  return {};
}

result<const durable_entities*> connected_sets::find(std::string_view set) const {
  const auto found = sets_.find(set);
  if (found == sets_.end())
    return make_error(errc::invalid_argument,
                      "The service doesn't use the set '" + std::string{set}
                        + "'. Add it with durable_service::host or connect.");
  if (!is_connected_)
    return make_error(errc::unreachable, "The service hasn't joined its sets.");
  return &*found->second;
}

void connected_sets::send(std::string_view set, std::string key, const detail::request_type& type,
                          result<std::string> message, const request_options& options,
                          quorate::client::callback<std::string> done) const {
  if (const auto found = find(set))
    (*found)->send(std::move(key), type, std::move(message), options, std::move(done));
  else
    post_failure(found.error(), std::move(done));
}

std::vector<result<std::string>> connected_sets::send_to_all(std::string_view set,
                                                             const std::vector<std::string>& keys,
                                                             const detail::request_type& type,
                                                             const result<std::string>& message,
                                                             const request_options& options) const {
  const auto found = find(set);
  if (!found)
    return {keys.size(), found.error()};
  return (*found)->send_to_all(keys, type, message, options);
}

result<detail::index_entries> connected_sets::list_entries(const detail::index_bounds& range,
                                                           const page_options& options) const {
  const auto found = find(range.set);
  return found ? (*found)->list_entries(range, options) : found.error();
}

void connected_sets::post_failure(error failure, std::function<void(error)> done) const {
  detail::post_failure(store_, std::move(failure), std::move(done));
}

quorate::client service_client::client() const {
  return state_->client();
}

void service_client::send(std::string_view set, std::string key, const detail::request_type& type,
                          result<std::string> message, const request_options& options,
                          quorate::client::callback<std::string> done) const {
  state_->send(set, std::move(key), type, std::move(message), options, std::move(done));
}

std::vector<result<std::string>> service_client::send_to_all(std::string_view set,
                                                             const std::vector<std::string>& keys,
                                                             const detail::request_type& type,
                                                             const result<std::string>& message,
                                                             const request_options& options) const {
  return state_->send_to_all(set, keys, type, message, options);
}

result<detail::index_entries> service_client::list_entries(const detail::index_bounds& range,
                                                           const page_options& options) const {
  return state_->list_entries(range, options);
}

void service_client::post_failure(error failure, std::function<void(error)> done) const {
  if (done)
    state_->post_failure(std::move(failure), std::move(done));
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
