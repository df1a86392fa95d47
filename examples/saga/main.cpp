// A process of the order saga (docs/durable.md). It takes `--api`, `--postgres` and all options of
// a node.
#include "examples/saga/saga.hpp"

#include <quorate/application.hpp>
#include <quorate/postgres.hpp>

int main(int argc, char** argv) {
  return quorate::service::durable_service{}
    .host(saga::orders, saga::order_behavior())
    .host(saga::stocks, saga::stock_behavior())
    .database("postgres", quorate::postgres::open)
    .run(argc, argv);
}
