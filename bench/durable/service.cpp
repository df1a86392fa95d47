#include "bench/durable/service.hpp"

#include <caf/all.hpp>

#include <optional>

namespace quorate::bench {

namespace {

struct padded_count {
  std::uint64_t count = 0;
  std::string padding = std::string(state_bytes, 'x');
  QUORATE_SCHEMA("count", 1, count, padding)
};

node start_and_join(const node_options& options) {
  auto out = value_or_throw(node::start(options));
  if (const auto joined = out.wait_until_joined(std::chrono::minutes{1}); !joined)
    throw std::runtime_error{to_string(joined.error())};
  return out;
}

entities join_plain(const client& store, caf::actor_system& system, bool writes) {
  const auto actor = [store, writes](caf::event_based_actor*, const entity& me) -> caf::behavior {
    return {[store, writes, me, state = std::make_shared<padded_count>()](std::uint64_t amount) {
      if (writes)
        value_or_throw(client{store}.run(
          txn{{me.owned_shard().still_held}, {put_request{me.key(), state->padding}}}));
      return state->count += amount;
    }};
  };
  entities_options options;
  return value_or_throw(
    entities::join(store, system, writes ? "blocking" : "memory", {}, actor, options));
}

durable_entities join_persistent(const client& store) {
  durable_behavior<padded_count> behavior;
  behavior.on<increment>([](auto& self, const increment& request) {
    if (request.sleeps) {
      self.set_reminder("wake", std::chrono::hours{24}, increment{});
      self.passivate();
    }
    return ++self.state().count;
  });
  return value_or_throw(durable_entities::join(store, "durable", behavior));
}

} // namespace

entity_service::entity_service(const node_options& options)
  : local_node(start_and_join(options)),
    store(local_node.client()),
    system(make_actor_system()),
    in_memory(join_plain(store, *system, false)),
    blocking(join_plain(store, *system, true)),
    persistent(join_persistent(store)) {
  // nop
}

} // namespace quorate::bench
