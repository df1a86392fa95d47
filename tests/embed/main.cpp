#include "tests/embed/program.hpp"

#include <cstdlib>
#include <iostream>

namespace quorate::embed {

namespace {

int run(const std::string& wanted) {
  for (const auto& some :
       {callback_tests(), shutdown_tests(), memory_leak_tests(), object_lifetime_tests(),
        process_environment_tests(), callback_contract_tests(), signal_tests(), startup_tests()})
    if (const auto found = some.find(wanted); found != some.end()) {
      found->second();
      return 0;
    }
  std::cerr << "there is no program " << wanted << '\n';
  return 2;
}

} // namespace

} // namespace quorate::embed

/// Usage: embedder PROGRAM
int main(int argc, char** argv) {
  return argc == 2 ? quorate::embed::run(argv[1]) : 2;
}
