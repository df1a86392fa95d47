// Tests that `stream_sender` delivers responses one at a time.
#include "service/etcd/stream_sender.hpp"

#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::etcd {
namespace {

/// A stream whose responses the test supplies.
class scripted_stream final : public stream<int, int> {
public:
  explicit scripted_stream(ready_callback on_ready) : on_ready_(std::move(on_ready)) {
    // nop
  }

  void respond(int x) {
    {
      const std::lock_guard guard{mutex_};
      responses_.push_back(x);
    }
    on_ready_();
  }
  void finish(outcome x) {
    {
      const std::lock_guard guard{mutex_};
      final_status_ = std::move(x);
    }
    on_ready_();
  }

  void on_request(const int&) override {
    // nop
  }
  void on_half_close() override {
    // nop
  }
  std::optional<int> take() override {
    const std::lock_guard guard{mutex_};
    if (responses_.empty())
      return std::nullopt;
    const int next = responses_.front();
    responses_.pop_front();
    return next;
  }
  std::optional<outcome> final_outcome() const override {
    const std::lock_guard guard{mutex_};
    return responses_.empty() ? final_status_ : std::nullopt;
  }
  void on_disconnect() override {
    // nop
  }

private:
  const ready_callback on_ready_;
  mutable std::mutex mutex_;
  std::deque<int> responses_;
  std::optional<outcome> final_status_;
};

class manually_acked_sender final : public stream_sender<int, int> {
public:
  manually_acked_sender() {
    open([this](ready_callback on_ready) {
      return stream = std::make_shared<scripted_stream>(std::move(on_ready));
    });
  }

  void complete_write(bool arrived = true) {
    on_sent(arrived);
  }

  std::shared_ptr<scripted_stream> stream;
  std::vector<int> sent_responses;
  std::vector<outcome> final_statuses;

private:
  void write(int x) override {
    sent_responses.push_back(x);
  }
  void finish(outcome x) override {
    final_statuses.push_back(std::move(x));
  }
};

TEST(stream_sender, sends_the_next_response_after_the_previous_one_completes) {
  manually_acked_sender client;
  EXPECT_TRUE(client.sent_responses.empty());
  for (int i = 1; i <= 3; ++i)
    client.stream->respond(i);
  EXPECT_EQ(client.sent_responses, (std::vector{1}));
  client.complete_write();
  client.complete_write();
  EXPECT_EQ(client.sent_responses, (std::vector{1, 2, 3}));
  client.complete_write();
  client.stream->respond(4);
  EXPECT_EQ(client.sent_responses, (std::vector{1, 2, 3, 4}));
  EXPECT_TRUE(client.final_statuses.empty());
}

TEST(stream_sender, finishes_after_the_last_response) {
  manually_acked_sender client;
  client.stream->respond(1);
  client.stream->finish({});
  EXPECT_TRUE(client.final_statuses.empty());
  client.complete_write();
  ASSERT_EQ(client.final_statuses.size(), 1U);
  EXPECT_TRUE(client.final_statuses[0]);
  client.stream->respond(2);
  client.cancel({status_code::unavailable, ""});
  EXPECT_EQ(client.sent_responses, (std::vector{1}));
  EXPECT_EQ(client.final_statuses.size(), 1U);
}

TEST(stream_sender, cancellation_waits_for_the_response_in_flight) {
  manually_acked_sender client;
  client.stream->respond(1);
  client.stream->respond(2);
  client.cancel({status_code::unavailable, "stopped"});
  client.cancel({status_code::cancelled, "gone"});
  EXPECT_TRUE(client.final_statuses.empty());
  client.complete_write();
  EXPECT_EQ(client.sent_responses, (std::vector{1}));
  ASSERT_EQ(client.final_statuses.size(), 1U);
  EXPECT_EQ(client.final_statuses[0].message, "stopped");

  manually_acked_sender idle;
  idle.cancel({status_code::unavailable, "stopped"});
  EXPECT_EQ(idle.final_statuses.size(), 1U);
}

TEST(stream_sender, finishes_when_the_client_disconnects) {
  manually_acked_sender client;
  client.stream->respond(1);
  client.stream->respond(2);
  client.complete_write(false);
  EXPECT_EQ(client.sent_responses, (std::vector{1}));
  ASSERT_EQ(client.final_statuses.size(), 1U);
  EXPECT_EQ(client.final_statuses[0].code, status_code::cancelled);
}

/// Completes each write on a separate thread, as a server does.
class auto_acked_sender final : public stream_sender<int, int> {
public:
  auto_acked_sender() {
    open([this](ready_callback on_ready) {
      return stream = std::make_shared<scripted_stream>(std::move(on_ready));
    });
    thread_ = std::thread{[this] {
      while (!is_finished)
        if (write_pending_.exchange(false))
          on_sent(true);
        else
          std::this_thread::yield();
    }};
  }
  ~auto_acked_sender() override {
    thread_.join();
  }

  std::shared_ptr<scripted_stream> stream;
  std::vector<int> sent_responses; ///< Written by whichever thread is sending.
  std::atomic<bool> is_finished{false};

private:
  void write(int x) override {
    sent_responses.push_back(x);
    write_pending_ = true;
  }
  void finish(outcome) override {
    is_finished = true;
  }

  std::atomic<bool> write_pending_{false};
  std::thread thread_;
};

TEST(stream_sender, neither_loses_nor_duplicates_responses_under_concurrency) {
  constexpr int count = 20'000;
  auto_acked_sender client;
  for (int i = 0; i < count; ++i)
    client.stream->respond(i);
  client.stream->finish({});
  EXPECT_TRUE(wait_until([&] { return bool{client.is_finished}; }));
  client.cancel({});
  ASSERT_EQ(client.sent_responses.size(), static_cast<std::size_t>(count));
  for (int i = 0; i < count; ++i)
    ASSERT_EQ(client.sent_responses[static_cast<std::size_t>(i)], i);
}

} // namespace
} // namespace quorate::etcd
