#include "platform/file_limit.hpp"

#include <pthread.h>
#include <sys/resource.h>

namespace quorate::platform {

namespace {

rlimit original_file_limit{};

void restore_file_limit() {
  static_cast<void>(::setrlimit(RLIMIT_NOFILE, &original_file_limit));
}

} // namespace

void raise_file_limit() {
  if (::getrlimit(RLIMIT_NOFILE, &original_file_limit) != 0)
    return;
  auto raised = original_file_limit;
  raised.rlim_cur = raised.rlim_max;
  if (::setrlimit(RLIMIT_NOFILE, &raised) == 0)
    static_cast<void>(::pthread_atfork(nullptr, nullptr, restore_file_limit));
}

} // namespace quorate::platform
