// The callback API of watches, for callers that can't block a thread.
#include "quorate/local_cluster.hpp"
#include "quorate/watched_map.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate {
namespace {

using updates = result<std::vector<watch_update>>;

class callback_based_watch : public testing::Test {
public:
  callback_based_watch() {
    local_cluster_options options;
    options.nodes = 1;
    auto started = local_cluster::start(options);
    EXPECT_TRUE(started && started->wait_for_members(1, std::chrono::seconds{30}));
    cluster.emplace(std::move(*started));
    client.emplace(cluster->client());
  }

  watch start_watch(const std::string& prefix) {
    std::promise<result<watch>> begun;
    client->watch(quorate::prefix(prefix), {},
                  [&](result<watch> x) { begun.set_value(std::move(x)); });
    return begun.get_future().get().value();
  }

  std::optional<local_cluster> cluster;
  std::optional<quorate::client> client;
};

std::future<updates> request_next_updates(watch& x) {
  auto promise = std::make_shared<std::promise<updates>>();
  auto out = promise->get_future();
  x.next([promise](updates all) { promise->set_value(std::move(all)); });
  return out;
}

TEST_F(callback_based_watch, delivers_available_updates) {
  auto jobs = start_watch("job/");
  auto pending_updates = request_next_updates(jobs);
  EXPECT_EQ(pending_updates.wait_for(std::chrono::milliseconds{50}), std::future_status::timeout);
  ASSERT_TRUE(client->put("job/1", "a"));
  const auto first = pending_updates.get();
  ASSERT_TRUE(first && first->size() == 1);
  EXPECT_EQ(first->front().events.at(0).now.value, "a");
}

TEST_F(callback_based_watch, reports_progress_up_to_a_requested_revision) {
  auto jobs = start_watch("job/");
  const auto written = client->put("other", "a");
  ASSERT_TRUE(written);
  auto pending_updates = request_next_updates(jobs);
  jobs.request_progress(*written);
  const auto progress = pending_updates.get();
  ASSERT_TRUE(progress && progress->size() == 1);
  EXPECT_TRUE(progress->front().events.empty());
  EXPECT_GE(progress->front().at, *written);
}

TEST_F(callback_based_watch, rejects_a_second_next_while_one_is_pending) {
  auto jobs = start_watch("job/");
  auto first = request_next_updates(jobs);
  EXPECT_EQ(request_next_updates(jobs).get().error().code, errc::invalid_argument);
  ASSERT_TRUE(client->put("job/1", "a"));
  EXPECT_TRUE(first.get());
}

TEST_F(callback_based_watch, watched_map_reports_staleness_and_resumes_after_an_outage) {
  auto copy = watched_map::start(*client, prefix("flag/"));
  ASSERT_TRUE(copy);
  ASSERT_TRUE(cluster->kill("n1"));
  EXPECT_TRUE(wait_until([&] { return !copy->is_current(); }));
  EXPECT_EQ(copy->is_current().error().code, errc::unreachable);
  ASSERT_TRUE(cluster->restart("n1"));
  const auto written = client->put("flag/dark", "on");
  ASSERT_TRUE(written);
  ASSERT_TRUE(copy->wait_for(*written, std::chrono::seconds{30}));
  EXPECT_TRUE(copy->is_current());
  EXPECT_EQ(copy->get("flag/dark")->value, "on");
}

TEST_F(callback_based_watch, watched_map_supports_waiting_for_changes_and_prefix_reads) {
  ASSERT_TRUE(client->put("flag/a/1", "x"));
  const auto copy = watched_map::start(*client, prefix("flag/"));
  ASSERT_TRUE(copy);
  const auto seen = copy->at();
  EXPECT_FALSE(copy->wait_for_change(seen, std::chrono::milliseconds{10}));
  const auto written = client->put("flag/b/1", "y");
  ASSERT_TRUE(written);
  const auto changed = copy->wait_for_change(seen, std::chrono::seconds{30});
  ASSERT_TRUE(changed);
  EXPECT_EQ(*changed, *written);
  EXPECT_EQ(copy->all("flag/b/").size(), 1U);
  EXPECT_EQ(copy->all().size(), 2U);
}

TEST_F(callback_based_watch, reports_cluster_shutdown) {
  auto jobs = start_watch("job/");
  auto pending_updates = request_next_updates(jobs);
  cluster.reset();
  EXPECT_EQ(pending_updates.get().error().code, errc::shutting_down);
}

} // namespace
} // namespace quorate
