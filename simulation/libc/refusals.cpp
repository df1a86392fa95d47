// The functions that can't be simulated. Each fails the seed with its name, instead of acting on
// the real machine.
#include "simulation/libc/interpose.hpp"

namespace quorate::simulated {

void link_refusals() {
  // nop
}

} // namespace quorate::simulated

/// Defines `function` without its declaration, which works for up to six integer or pointer
/// parameters.
#define QUORATE_REFUSE(function, remark)                                                           \
  QUORATE_INTERPOSE long quorate_refuse_##function(long, long, long, long, long,                   \
                                                   long) __asm__(#function);                       \
  long quorate_refuse_##function(long a, long b, long c, long d, long e, long f) {                 \
    if (const quorate::simulated::system_call call{})                                              \
      quorate::simulated::os().unsupported("calls " #function remark);                             \
    auto* real = QUORATE_REAL_SYMBOL(#function);                                                   \
    return reinterpret_cast<decltype(&quorate_refuse_##function)>(real)(a, b, c, d, e, f);         \
  }

QUORATE_REFUSE(daemon, "")
QUORATE_REFUSE(execv, "")
QUORATE_REFUSE(execve, "")
QUORATE_REFUSE(execvp, "")
QUORATE_REFUSE(posix_spawn, "")
QUORATE_REFUSE(posix_spawnp, "")
QUORATE_REFUSE(system, "")

QUORATE_REFUSE(killpg, "")
QUORATE_REFUSE(sigqueue, "")
QUORATE_REFUSE(timer_create, " instead of timerfd_create")

QUORATE_REFUSE(pthread_barrier_wait, "")
QUORATE_REFUSE(pthread_cancel, "")
QUORATE_REFUSE(thrd_create, " instead of pthread_create")

QUORATE_REFUSE(epoll_pwait2, " instead of epoll_pwait")
QUORATE_REFUSE(recvmmsg, "")
QUORATE_REFUSE(sendmmsg, "")

QUORATE_REFUSE(getaddrinfo_a, " instead of getaddrinfo")
QUORATE_REFUSE(gethostbyname, " instead of getaddrinfo")
QUORATE_REFUSE(gethostbyname2, " instead of getaddrinfo")
QUORATE_REFUSE(gethostbyname_r, " instead of getaddrinfo")
