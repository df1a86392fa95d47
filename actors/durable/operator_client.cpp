#include "actors/durable/operator_client.hpp"

#include "actors/durable/durable_entities.hpp"
#include "actors/durable/operator_guard.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/engine.hpp"

namespace quorate {

namespace api {

durable::bulk_endpoints bulk_endpoints_of(const client& store) {
  return {[store](const kv::range_request& request) {
            return request_and_wait<kv::range_reply>(store, kv::store_request{request});
          },
          [store] {
            return request_and_wait<kv::store_state>(store,
                                                     kv::store_request{kv::store_status_request{}});
          },
          real_clock()};
}

result<void> operator_client::connect() {
  auto connected = handle_ != nullptr ? handle_ : connect_durable_caller(store_, set_);
  if (!connected)
    return connected.error();
  handle_ = std::move(*connected);
  return {};
}

/// The calls to a key wait for each other, so the request goes to another key of the same shard.
std::string operator_client::unused_key_beside(const std::string& key) const {
  const durable_entities set{handle_};
  const auto& layout = set.sharding();
  const auto shard = layout.shard_of(key);
  for (std::uint64_t number = 0;; ++number)
    if (auto out = "_quorate/" + std::to_string(number); layout.shard_of(out) == shard)
      return out;
}

void operator_client::start(const std::string& key, std::string message,
                            client::callback<std::string> done) const {
  request_options options;
  options.caller = "operator"; // The owner uses the connection's name instead.
  send_raw_request(*handle_, key, std::move(message), options, std::move(done));
}

} // namespace api

/// The first check covers a client that acts on behalf of a user, which the owner doesn't see.
result<entity_history> read_entity_history(const client& store, const std::string& set,
                                           const std::string& key, std::size_t limit) {
  constexpr std::uint64_t retry_timeout_ms = 5'000;
  const durable::bulk_steps steps{set, api::bulk_endpoints_of(store), retry_timeout_ms};
  auto ready = durable::check_request_keys(key, {});
  if (ready)
    ready = api::check_operator_access(store, set, api::operator_access::read);
  if (ready)
    ready = steps.require_set();
  if (ready)
    ready = steps.require_host();
  if (!ready)
    return ready.error();
  api::operator_client owners{store, set};
  return steps.retry([&] {
    return owners.send_to_owner(key, durable::history_request{key, limit});
  });
}

} // namespace quorate
