#include <quorate/durable.hpp>
#include <quorate/local_cluster.hpp>

#include <iostream>

struct counter {
  int value = 0;
  QUORATE_SCHEMA("counter", 1, value)
};
struct add {
  using reply = int;
  int amount = 0;
  QUORATE_SCHEMA("add", 1, amount)
};

int main() {
  auto cluster = quorate::local_cluster::start();
  if (!cluster)
    return std::cerr << to_string(cluster.error()) << '\n', 1;
  quorate::durable_behavior<counter> behavior;
  behavior.on<add>([](auto& self, const add& x) { return self.state().value += x.amount; });
  auto counters = quorate::durable_entities::join(cluster->client(), "counters", behavior);
  if (!counters)
    return std::cerr << to_string(counters.error()) << '\n', 1;
  for (const char* idempotency_key : {"first", "first", "second"}) {
    auto value = counters->request("visits", add{5}, {idempotency_key});
    std::cout << (value ? std::to_string(*value) : to_string(value.error())) << '\n';
  }
}
