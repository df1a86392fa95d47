#include "apps/quorate/standard_streams.hpp"

#include "apps/quorate/command/exit_codes.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <iostream>
#include <system_error>

namespace quorate::app {

void reserve_standard_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
    if (::fcntl(stream, F_GETFD) < 0)
      static_cast<void>(::open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY));
}

int exit_code_after_flush(int code) {
  errno = 0;
  const bool flushed = std::fflush(stdout) == 0;
  const auto error_number = errno;
  if ((flushed && std::cout.flush()) || (code != exit_ok && code != exit_failed))
    return code;
  std::cerr << "quorate: standard output can't be written"
            << (error_number != 0 ? ": " + std::generic_category().message(error_number) : "")
            << ".\n";
  return exit_unwritten;
}

} // namespace quorate::app
