// A process of the ledger (docs/durable.md). It takes `--api`, `--postgres` and all options of a
// node.
#include "examples/ledger/account.hpp"

#include <quorate/application.hpp>
#include <quorate/postgres.hpp>

int main(int argc, char** argv) {
  return quorate::service::durable_service{}
    .host(ledger::accounts, ledger::account_behavior())
    .database("postgres", quorate::postgres::open)
    .run(argc, argv);
}
