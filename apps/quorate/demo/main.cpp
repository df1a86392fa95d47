// A standalone `quorate demo`, which builds faster than the whole command.
#include "apps/quorate/local_commands.hpp"

int main(int argc, char** argv) {
  return quorate::app::demo_command(argc, argv);
}
