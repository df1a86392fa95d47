#include "apps/quorate/kv/child.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::app {

namespace {

TEST(run_child, returns_the_exit_code_or_signal) {
  EXPECT_EQ(*run_child({"exit 7", {}, {}}), 7);
  EXPECT_EQ(*run_child({"kill -TERM $$", {}, {}}), 128 + 15);
  EXPECT_EQ(*run_child({"no-such-command 2>/dev/null", {}, {}}), 127);
}

TEST(run_child, adds_variables_to_the_inherited_environment) {
  EXPECT_EQ(
    *run_child({"test \"$ADDED\" = \"a b=c\" && test -n \"$PATH\"", {{"ADDED", "a b=c"}}, {}}), 0);
  EXPECT_EQ(*run_child({"test \"$HOME\" = other", {{"HOME", "other"}}, {}}), 0);
}

TEST(run_child, passes_binary_input_that_the_child_may_ignore) {
  const std::string zeros(300'000, '\0');
  EXPECT_EQ(*run_child({"test $(wc -c) = 300000", {}, zeros}), 0);
  EXPECT_EQ(*run_child({"true", {}, zeros}), 0);
  EXPECT_EQ(*run_child({"test $(wc -c) = 0", {}, {}}), 0);
}

TEST(run_child, restores_default_signal_handling) {
  EXPECT_EQ(*run_child({"test $(yes | head -n 1) = y", {}, {}}), 0);
}

} // namespace

} // namespace quorate::app
