#include "platform/signal_blocker.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <thread>

namespace quorate::platform {

namespace {

bool is_blocked(int signal) {
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  return sigismember(&blocked, signal) == 1;
}

TEST(signal_blocker, is_inherited_by_new_threads) {
  bool interrupt = false;
  bool terminate = false;
  std::thread thread;
  {
    const signal_blocker held;
    thread = std::thread{[&] {
      interrupt = is_blocked(SIGINT);
      terminate = is_blocked(SIGTERM);
    }};
  }
  thread.join();
  EXPECT_TRUE(interrupt);
  EXPECT_TRUE(terminate);
}

TEST(signal_blocker, restores_the_mask_on_destruction) {
  { const signal_blocker held; }
  EXPECT_FALSE(is_blocked(SIGTERM));
}

TEST(signal_blocker, exempts_fault_and_profiler_signals) {
  const signal_blocker held;
  EXPECT_FALSE(is_blocked(SIGSEGV));
  EXPECT_FALSE(is_blocked(SIGABRT));
  EXPECT_FALSE(is_blocked(SIGPROF));
}

} // namespace

} // namespace quorate::platform
