// A process of the ledger (docs/durable.md). It takes `--api` and all options of a node.
#include "examples/ledger/routes.hpp"

int main(int argc, char** argv) {
  const auto run = [](quorate::service::application& app) {
    quorate::durable_behavior<ledger::account> behavior;
    behavior.on<ledger::order>(ledger::book);
    const auto accounts = quorate::durable_entities::join(app.client(), "accounts", behavior);
    return accounts ? ledger::serve(app, *accounts) : accounts.error();
  };
  return quorate::service::run_application(
    argc, argv, {{"api", "127.0.0.1:8080", "The address of the ledger's HTTP API."}}, run);
}
