#include "platform/signal_blocker.hpp"

#include <initializer_list>

namespace quorate::platform {

signal_blocker::signal_blocker() {
  sigset_t blocked;
  sigfillset(&blocked);
  for (const auto exempt : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGSYS, SIGPROF})
    sigdelset(&blocked, exempt);
  pthread_sigmask(SIG_BLOCK, &blocked, &previous_mask_);
}

signal_blocker::~signal_blocker() {
  pthread_sigmask(SIG_SETMASK, &previous_mask_, nullptr);
}

} // namespace quorate::platform
