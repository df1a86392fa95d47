// A process of the service of docs/tutorial.md.
#include "tickets.hpp"

#include <quorate/application.hpp>

int main(int argc, char** argv) {
  return quorate::service::durable_service{}.host(concerts, concert_behavior()).run(argc, argv);
}
