// Sets options with C++20 designated initializers, in a service that treats warnings as errors.
#include <quorate/quorate.hpp>

#include <chrono>
#include <iostream>

int main() {
  using namespace std::chrono_literals;
  auto cluster = quorate::local_cluster::start({.nodes = 1, .tick = 10ms});
  if (!cluster)
    return std::cerr << to_string(cluster.error()) << '\n', 1;

  quorate::txn claim{.when = {quorate::is_absent("job/7")},
                     .then = {quorate::put_request{"job/7", "n1"}}};
  claim.otherwise = {quorate::range_request{quorate::only("job/7")}};
  auto claimed = cluster->client().run(claim);
  if (!claimed)
    return std::cerr << to_string(claimed.error()) << '\n', 1;
  std::cout << (claimed->succeeded ? "claimed" : "taken") << '\n';
}
