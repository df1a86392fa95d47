// Tests when a process releases a shard.
#include "runtime/sharding/shard_owner.hpp"

#include "runtime/kv/store.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace quorate::sharding {
namespace {

class shard_owner_test : public ::testing::Test {
protected:
  static constexpr std::uint64_t callback_timeout_ms = 1'000;

  shard_owner_test() {
    store_.enable_history();
    store_.execute(kv::change{kv::lease_grant{lease_id{5}, 100'000}});
    owner_.set_lease(lease_id{5}, name_registration_state::registered, 0);
    serve_requests(0); // Joins the set.
  }

  static shard_options options() {
    shard_options out;
    out.name = "jobs";
    out.callback_timeout_ms = callback_timeout_ms;
    return out;
  }

  /// Executes the next request, and returns its reply without delivering it.
  std::optional<store_response> execute_next_request(std::uint64_t now_ms) {
    auto wanted = owner_.next_request(now_ms);
    if (!wanted)
      return std::nullopt;
    return kv::store_reply{store_.execute(std::get<kv::change>(std::move(wanted->content)))};
  }
  void serve_requests(std::uint64_t now_ms) {
    while (auto said = execute_next_request(now_ms))
      owner_.on_reply(std::move(*said), now_ms);
  }

  void assign(std::uint32_t number, std::uint64_t now_ms) {
    const auto key = keys_.assignment_key("p1", number);
    store_.apply(kv::put{key, {}, {}});
    kv::record added;
    added.key = key;
    added.create_revision = added.mod_revision = store_.current_revision();
    owner_.on_assignments_changed({{key, added}}, store_.current_revision(), now_ms);
  }
  void start_and_drain_shard() {
    assign(0, 0);
    serve_requests(0);
    owner_.on_callback_returned(0, false, 0);
    owner_.drain(0);
  }
  bool is_owned_in_store(std::uint32_t number) const {
    return store_.get(keys_.ownership_key(number)).value.has_value();
  }

  kv::store store_;
  shard_keys keys_{"jobs"};
  shard_owner owner_{options(), "p1"};
};

TEST_F(shard_owner_test, releases_a_shard_whose_callback_times_out) {
  assign(0, 0);
  serve_requests(0);
  ASSERT_EQ(owner_.take_events().size(), 1U);
  serve_requests(callback_timeout_ms - 1);
  EXPECT_TRUE(is_owned_in_store(0));
  serve_requests(callback_timeout_ms);
  EXPECT_FALSE(is_owned_in_store(0));
}

TEST_F(shard_owner_test, keeps_a_shard_while_its_hand_off_is_extended) {
  start_and_drain_shard();
  owner_.extend_hand_off(callback_timeout_ms - 1);
  serve_requests(2 * callback_timeout_ms - 2);
  EXPECT_TRUE(is_owned_in_store(0));
  EXPECT_FALSE(owner_.has_failed_hand_off());
  serve_requests(2 * callback_timeout_ms - 1);
  EXPECT_FALSE(is_owned_in_store(0));
  EXPECT_TRUE(owner_.has_failed_hand_off());
}

TEST_F(shard_owner_test, reports_a_hand_off_that_outlasts_the_lease) {
  start_and_drain_shard();
  owner_.set_lease({}, name_registration_state::unknown, 1);
  owner_.on_callback_returned(0, false, 2);
  EXPECT_TRUE(owner_.has_failed_hand_off());
}

/// After a process pause, the callback's timeout fires before its return is reported.
TEST_F(shard_owner_test, waits_for_on_end_even_if_on_begin_timed_out) {
  assign(0, 0);
  serve_requests(0);
  ASSERT_EQ(owner_.take_events().size(), 1U);
  assign(1, 1);
  auto in_flight = execute_next_request(1);
  ASSERT_TRUE(in_flight);
  EXPECT_FALSE(execute_next_request(callback_timeout_ms + 1));
  owner_.on_callback_returned(0, false, callback_timeout_ms + 1);
  const auto calls = owner_.take_events();
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_FALSE(calls.front().is_start);
  owner_.on_reply(std::move(*in_flight), callback_timeout_ms + 2);
  serve_requests(callback_timeout_ms + 2);
  EXPECT_TRUE(is_owned_in_store(0)) << "its user is still at work";
  owner_.on_callback_returned(0, false, callback_timeout_ms + 3);
  serve_requests(callback_timeout_ms + 3);
  EXPECT_FALSE(is_owned_in_store(0));
}

} // namespace
} // namespace quorate::sharding
