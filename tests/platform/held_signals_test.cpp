#include "platform/held_signals.hpp"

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

TEST(held_signals, stay_away_from_threads_that_are_started_meanwhile) {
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

TEST(held_signals, reach_this_thread_again_afterwards) {
  { const signal_blocker held; }
  EXPECT_FALSE(is_blocked(SIGTERM));
}

TEST(held_signals, leave_out_a_threads_own_faults_and_profilers) {
  const signal_blocker held;
  EXPECT_FALSE(is_blocked(SIGSEGV));
  EXPECT_FALSE(is_blocked(SIGABRT));
  EXPECT_FALSE(is_blocked(SIGPROF));
}

} // namespace

} // namespace quorate::platform
