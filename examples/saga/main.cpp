// A process of the order saga (docs/durable.md). It takes `--api` and all options of a node.
#include "examples/saga/saga.hpp"

#include <quorate/application.hpp>

int main(int argc, char** argv) {
  return quorate::service::durable_service{}
    .host(saga::orders, saga::order_behavior())
    .host(saga::stocks, saga::stock_behavior())
    .run(argc, argv);
}
