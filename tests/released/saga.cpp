// examples/saga with the stock of 0.7.0, which has no rows. Unlike the example, it can go back to
// that release.
#include "examples/saga/saga.hpp"

#include <quorate/application.hpp>
#include <quorate/postgres.hpp>

namespace saga {
namespace {

using released_entity = quorate::durable_entity<stock_v1>;

constexpr quorate::entity_set<stock_v1, restock, reserve, settle> released_stocks{"stock"};

quorate::durable_behavior<stock_v1> released_behavior() {
  return quorate::durable_behavior<stock_v1>{}
    .on<restock>([](released_entity& self, const restock& delivery) {
      self->available += delivery.count;
      return self.state();
    })
    .on<reserve>([](released_entity& self, const reserve& request) -> quorate::result<void> {
      auto& held = self->held[self.sender()];
      self->available += held;
      if (request.count > self->available)
        return quorate::refuse("sold_out");
      held = request.count;
      self->available -= request.count;
      return {};
    })
    .on<settle>([](released_entity& self, const settle& request) {
      if (!self.exists())
        return;
      if (const auto hold = self->held.extract(self.sender()))
        (request.is_sold ? self->sold : self->available) += hold.mapped();
    })
    .expose<restock>();
}

} // namespace
} // namespace saga

int main(int argc, char** argv) {
  return quorate::service::durable_service{}
    .host(saga::orders, saga::order_behavior())
    .host(saga::released_stocks, saga::released_behavior())
    .database("postgres", quorate::postgres::open)
    .run(argc, argv);
}
