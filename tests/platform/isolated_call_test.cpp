#include "platform/isolated_call.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <ctime>
#include <functional>
#include <new>
#include <stdexcept>

namespace quorate::platform {
namespace {

using ending = call_outcome::kind;

/// Calls `action` in a child, and checks that the progress before the action survives.
call_outcome outcome_of_isolated(const std::function<void()>& action) {
  int progress = 1;
  const auto out = call_isolated(progress, [&action](int& shared) {
    shared += 41;
    action();
  });
  EXPECT_EQ(progress, 42);
  return out.value();
}

ending ending_by_signal(int number) {
  return outcome_of_isolated([number] {
           static_cast<void>(std::signal(number, SIG_DFL)); // Sanitizers install handlers.
           static_cast<void>(std::raise(number));
         })
    .ending;
}

TEST(an_isolated_call, returns_without_changing_the_memory_of_the_caller) {
  int unshared = 0;
  EXPECT_EQ(outcome_of_isolated([&unshared] { unshared = 1; }).ending, ending::returned);
  EXPECT_EQ(unshared, 0);
}

TEST(an_isolated_call, reports_an_exception_with_its_text) {
  const auto thrown = outcome_of_isolated([] { throw std::runtime_error{"too long"}; });
  EXPECT_EQ(thrown.ending, ending::exception);
  EXPECT_EQ(thrown.detail, "an exception was thrown (too long)");
  EXPECT_EQ(outcome_of_isolated([] { throw std::bad_alloc{}; }).ending, ending::out_of_memory);
}

TEST(an_isolated_call, distinguishes_aborts_crashes_and_kills) {
  EXPECT_EQ(ending_by_signal(SIGABRT), ending::aborted);
  EXPECT_EQ(ending_by_signal(SIGSEGV), ending::crashed);
  EXPECT_EQ(ending_by_signal(SIGKILL), ending::killed);
  EXPECT_EQ(outcome_of_isolated([] { std::_Exit(0); }).ending, ending::crashed);
}

TEST(an_isolated_call, ends_an_endless_loop_at_its_limit) {
  const auto looped = outcome_of_isolated([] {
    limit_isolated_call(std::chrono::milliseconds{10});
    while (std::clock() >= 0) {}
  });
  EXPECT_EQ(looped.ending, ending::timeout);
}

} // namespace
} // namespace quorate::platform
