// Queues under drawn faults of their processes, with all their shards, on one store. The simulator
// plays them on whole clusters, and finds the planted bugs.
#include "tests/jobs/queue_play.hpp"

#include "tests/base/seeds.hpp"

#include <gtest/gtest.h>

namespace quorate::jobs {
namespace {

class a_played_queue : public ::testing::TestWithParam<std::uint64_t> {};

TEST_P(a_played_queue, keeps_its_promises) {
  for (const auto& each : play_queue(GetParam()))
    ADD_FAILURE() << each;
}

INSTANTIATE_TEST_SUITE_P(with_faults, a_played_queue,
                         ::testing::Range<std::uint64_t>(1, 1 + base::scaled(199)));

} // namespace
} // namespace quorate::jobs
