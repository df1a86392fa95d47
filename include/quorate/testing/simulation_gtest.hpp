// Simulation tests with GoogleTest. A failed EXPECT or ASSERT inside a simulation fails the seed,
// and the replay command selects the current test.
//
//   TEST(counter, loses_no_update) {
//     EXPECT_TRUE(quorate::testing::passes_simulation({}, scenario));
//   }
#pragma once

#include <gtest/gtest.h>
#include <quorate/testing/simulation.hpp>

#include <functional>
#include <iostream>
#include <string>

namespace quorate::testing {

/// Calls `simulate`. Returns the report of a failed seed as the failure message, or prints the
/// totals.
[[nodiscard]] inline ::testing::AssertionResult passes_simulation(
  const simulation_options& options, const std::function<void(simulation&)>& scenario) {
  const auto outcome = simulate(options, scenario);
  if (outcome.failure)
    return ::testing::AssertionFailure() << '\n' << to_string(*outcome.failure);
  std::cout << to_string(outcome);
  return ::testing::AssertionSuccess();
}

namespace detail {

class gtest_adapter final : public ::testing::EmptyTestEventListener {
public:
  explicit gtest_adapter(simulation& world) : world_(world) {
    // nop
  }

  void OnTestPartResult(const ::testing::TestPartResult& part) override {
    const std::string file = part.file_name() != nullptr ? part.file_name() : "unknown file";
    world_.require(!part.failed(),
                   file + ':' + std::to_string(part.line_number()) + ": " + part.summary());
  }

  static void forward_failures(simulation& world) {
    auto& listeners = ::testing::UnitTest::GetInstance()->listeners();
    delete listeners.Release(listeners.default_result_printer());
    listeners.Append(new gtest_adapter{world});
  }

  static std::string current_test_argument() {
    const auto* test = ::testing::UnitTest::GetInstance()->current_test_info();
    if (test == nullptr)
      return {};
    return std::string{"--gtest_filter="} + test->test_suite_name() + '.' + test->name();
  }

private:
  simulation& world_;
};

inline const bool is_gtest_connected = [] {
  set_test_framework({gtest_adapter::forward_failures, gtest_adapter::current_test_argument});
  return true;
}();

} // namespace detail
} // namespace quorate::testing
