// Tests the Watch service on a single-node cluster.
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/etcd/rpc/stream_reader.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::etcd {
namespace {

using std::chrono::milliseconds;

struct etcd_watch : cluster_fixture {
  stream_reader<pb::WatchRequest, pb::WatchResponse> stream{
    [this](ready_callback on_ready) { return service.watch(std::move(on_ready)); }};

  void watch(const std::string& key, std::int64_t from = 0, std::int64_t id = 0) {
    pb::WatchRequest request;
    auto& wanted = *request.mutable_create_request();
    wanted.set_key(key);
    wanted.set_range_end(std::string(1, '\0'));
    wanted.set_start_revision(from);
    wanted.set_watch_id(id);
    stream.send(request);
  }

  pb::WatchResponse next() {
    auto found = stream.next();
    EXPECT_TRUE(found);
    return found ? *found : pb::WatchResponse{};
  }

  void cancel(std::int64_t id) {
    pb::WatchRequest x;
    x.mutable_cancel_request()->set_watch_id(id);
    stream.send(x);
  }

  void request_progress() {
    pb::WatchRequest x;
    x.mutable_progress_request();
    stream.send(x);
  }
};

TEST_F(etcd_watch, reports_changes_after_its_creation) {
  put("a", "1");
  watch("a");
  const auto first = next();
  EXPECT_TRUE(first.created());
  EXPECT_EQ(first.header().revision(), 2);
  put("a", "2");
  const auto event = next();
  ASSERT_EQ(event.events_size(), 1);
  EXPECT_EQ(event.events(0).kv().value(), "2");
  EXPECT_EQ(event.header().revision(), 3);
}

TEST_F(etcd_watch, delivers_history_in_one_response) {
  for (int i = 0; i < 10; ++i)
    put("a", std::to_string(i));
  watch("a", 2);
  EXPECT_TRUE(next().created());
  EXPECT_EQ(next().events_size(), 10);
}

TEST_F(etcd_watch, answers_requests_for_watches_in_their_order) {
  for (int i = 0; i < 100; ++i)
    watch("a", i % 3 == 0 ? 0 : 1, i % 10 == 5 ? 1 : 0);
  std::int64_t expected = 0;
  for (int i = 0; i < 100; ++i) {
    const auto response = next();
    EXPECT_TRUE(response.created());
    if (i % 10 == 5)
      EXPECT_EQ(response.watch_id(), -1) << "that id is taken";
    else
      EXPECT_EQ(response.watch_id(), expected++);
  }
}

TEST_F(etcd_watch, sends_no_events_after_cancellation) {
  watch("a");
  next();
  cancel(0);
  EXPECT_TRUE(next().canceled());
  put("a", "1");
  EXPECT_FALSE(stream.next(milliseconds{100}));
}

TEST_F(etcd_watch, sends_created_and_canceled_exactly_once) {
  constexpr std::int64_t watches = 200;
  for (std::int64_t id = 1; id <= watches; ++id) {
    watch("a", 0, 2 * id);
    watch("a", 1, 2 * id + 1); // Usually opens before the preceding watch.
    cancel(2 * id + 1);
    cancel(2 * id);
  }
  std::map<std::int64_t, std::string> responses;
  for (std::int64_t i = 0; i < 4 * watches; ++i) {
    const auto response = next();
    responses[response.watch_id()] += response.created()    ? "created "
                                      : response.canceled() ? "canceled"
                                                            : "?";
  }
  for (const auto& [id, all] : responses)
    EXPECT_EQ(all, "created canceled") << id;
  EXPECT_EQ(responses.size(), 2U * watches);
}

TEST_F(etcd_watch, reports_the_compact_revision) {
  for (int i = 0; i < 5; ++i)
    put("a", std::to_string(i));
  pb::CompactionRequest x;
  x.set_revision(4);
  EXPECT_TRUE(call<pb::CompactionResponse>(x).status);
  watch("a", 3);
  EXPECT_TRUE(next().created());
  const auto over = next();
  EXPECT_TRUE(over.canceled());
  EXPECT_EQ(over.compact_revision(), 4);
  watch("a", 4);
  EXPECT_TRUE(next().created());
  EXPECT_EQ(next().events_size(), 3);
}

TEST_F(etcd_watch, reports_progress_when_all_watches_have_caught_up) {
  watch("a");
  watch("q");
  next();
  next();
  for (int i = 0; i < 3; ++i) {
    const auto written = put("0", "1")->header().revision();
    request_progress();
    const auto response = next();
    EXPECT_EQ(response.watch_id(), -1);
    EXPECT_EQ(response.header().revision(), written);
  }
  const auto written = put("b", "1")->header().revision();
  request_progress();
  EXPECT_EQ(next().events_size(), 1) << "first what there is to tell";
  EXPECT_EQ(next().header().revision(), written);
}

TEST_F(etcd_watch, loses_no_events_while_the_client_does_not_read) {
  constexpr std::size_t writes = 40;
  const std::string large(1'000'000, 'v');
  watch("a");
  watch("a");
  next();
  next();
  for (std::size_t i = 0; i < writes; ++i)
    ASSERT_TRUE(put("a", large + std::to_string(i)).status);
  std::size_t received[2]{};
  while (received[0] + received[1] < 2 * writes) {
    const auto response = next();
    ASSERT_GT(response.events_size(), 0) << response.ShortDebugString();
    for (const auto& each : response.events())
      EXPECT_EQ(each.kv().value().substr(large.size()),
                std::to_string(received[response.watch_id()]++));
  }
}

} // namespace
} // namespace quorate::etcd
