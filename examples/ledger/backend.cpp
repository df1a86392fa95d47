// A process of the ledger's backend (docs/backend.md). It takes `--api`, `--postgres` and all
// options of a node.
#include "examples/ledger/backend.hpp"

#include <quorate/postgres.hpp>

int main(int argc, char** argv) {
  return ledger::make_backend().database("postgres", quorate::postgres::open).run(argc, argv);
}
