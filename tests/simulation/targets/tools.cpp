// scripts/package-test builds this program with coverage and UBSan. With an argument, its service
// overflows an integer.
#include <quorate/testing/simulation.hpp>

#include <chrono>
#include <iostream>
#include <limits>
#include <thread>

int main(int argc, char**) {
  const auto outcome = quorate::testing::simulate({3}, [argc](quorate::testing::simulation& world) {
    world.start("app", [argc](const quorate::node_options&) {
      std::cout << std::numeric_limits<int>::max() - 1 + argc; // The service's line.
    });
    std::this_thread::sleep_for(std::chrono::milliseconds{500});
  });
  std::cout << to_string(outcome);
  return outcome.failure ? 1 : 0;
}
