// examples/ledger with the message `order`, which the data of 0.4.0 contains and which several
// tests send.
#include "examples/ledger/account.hpp"
#include "tests/released/released_orders.hpp"

#include <quorate/application.hpp>
#include <quorate/postgres.hpp>

int main(int argc, char** argv) {
  return quorate::service::durable_service{}
    .host(ledger::accounts, ledger::with_released_orders(ledger::account_behavior()))
    .serve_sets(ledger::accounts)
    .database("postgres", quorate::postgres::open)
    .run(argc, argv);
}
