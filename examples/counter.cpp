#include <quorate/application.hpp>

struct counter {
  int value = 0;
  QUORATE_SCHEMA("counter", 1, value)
};
struct add {
  using reply = int;
  int amount = 0;
  QUORATE_SCHEMA("add", 1, amount)
};
constexpr quorate::entity_set<counter, add> counters{"counters"};

int main(int argc, char** argv) {
  quorate::durable_behavior<counter> behavior;
  behavior.on<add>([](auto& self, const add& x) { return self->value += x.amount; }).expose<add>();
  quorate::service::durable_service service;
  return service.host(counters, behavior).run(argc, argv);
}
