// Tests that watches fail over between nodes without gaps or duplicates.
#include "runtime/client/watch_client.hpp"

#include "runtime/kv/key_ranges.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace quorate::client_side {
namespace {

constexpr kv::watch_id first_watch_id{1};

kv::watch_event make_event_at_revision(std::uint64_t revision, std::string key) {
  kv::watch_event out;
  out.current.key = std::move(key);
  out.current.mod_revision = quorate::revision{revision};
  return out;
}

class watch_client_test : public testing::Test {
public:
  watch_client_test() : client_under_test({{"n1", "n2"}, "n1"}, base::random{1}) {
    // nop
  }

  void start_watch(std::uint64_t from = 0, bool progress = false) {
    kv::watch_begin request;
    request.id = first_watch_id;
    request.keys = kv::prefix_range("k");
    request.start_revision = revision{from};
    client_under_test.start(request, progress, now);
    expect_watch_start_request();
  }

  /// Expects a request to start the watch, and records its node and attempt id.
  kv::watch_begin expect_watch_start_request() {
    auto [to, call] = expect_single_request<kv::watch_begin>();
    current_node = to;
    current_attempt_id = call.id;
    return call;
  }

  /// Expects exactly one outgoing message, and returns its destination and content.
  template <class Call>
  std::pair<std::string, Call> expect_single_request() {
    const auto effects = client_under_test.take_effects();
    notifications.insert(notifications.end(), effects.notifications.begin(),
                         effects.notifications.end());
    EXPECT_EQ(effects.requests_by_node.size(), 1u);
    if (effects.requests_by_node.empty())
      return {};
    const auto& [to, calls] = *effects.requests_by_node.begin();
    const auto* call = std::get_if<Call>(&calls.requests.at(0));
    EXPECT_TRUE(calls.requests.size() == 1 && call != nullptr);
    return call != nullptr ? std::pair{to, *call} : std::pair<std::string, Call>{};
  }

  void receive_from_node(kv::watch_notification x) {
    client_under_test.on_node_message(current_node, std::move(x), now);
  }
  void receive_batch(std::vector<kv::watch_event> events, std::uint64_t next, bool whole = true) {
    receive_from_node(
      kv::watch_batch{current_attempt_id, std::move(events), revision{next}, whole});
  }

  /// Returns the keys of the batches delivered since effects were last taken.
  std::vector<std::string> delivered_keys() {
    const auto all = client_under_test.take_effects();
    std::vector<std::string> out;
    for (const auto& [id, x] : all.notifications)
      if (const auto* batch = std::get_if<kv::watch_batch>(&x))
        for (const auto& each : batch->events)
          out.push_back(each.current.key);
    return out;
  }

  /// Disconnects the node, and returns the revision at which the watch resumes.
  std::uint64_t fail_over_and_get_revision() {
    client_under_test.on_disconnect(current_node, now);
    client_under_test.take_effects();
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    const auto from = expect_watch_start_request().start_revision;
    receive_from_node(kv::watch_begun{current_attempt_id, from});
    client_under_test.take_effects();
    return from.value;
  }

  watch_client client_under_test;
  std::uint64_t now = 1'000;
  std::string current_node;        ///< The node of the current attempt.
  kv::watch_id current_attempt_id; ///< The watch's id at that node.
  std::vector<std::pair<kv::watch_id, watch_notification>> notifications;
};

using keys = std::vector<std::string>;

TEST_F(watch_client_test, uses_the_start_timeout_given_by_its_user) {
  kv::watch_begin request;
  request.id = first_watch_id;
  client_under_test.start(request, false, now, 300);
  now += 299;
  client_under_test.tick(now);
  EXPECT_TRUE(client_under_test.take_effects().notifications.empty());
  now += 1;
  client_under_test.tick(now);
  const auto ended = client_under_test.take_effects().notifications;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended[0].second).code, errc::deadline_exceeded);
}

TEST_F(watch_client_test, tries_the_local_node_first) {
  start_watch();
  EXPECT_EQ(current_node, "n1");
}

TEST_F(watch_client_test, forwards_the_users_acknowledgement) {
  start_watch();
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  receive_batch({make_event_at_revision(5, "k1")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k1"});
  client_under_test.acknowledge(first_watch_id);
  EXPECT_EQ(expect_single_request<kv::watch_acknowledge>().first, "n1");
}

TEST_F(watch_client_test, resumes_after_the_last_received_batch) {
  start_watch();
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  EXPECT_EQ(fail_over_and_get_revision(), 5u);
  receive_batch({make_event_at_revision(7, "k1")}, 9);
  EXPECT_EQ(fail_over_and_get_revision(), 9u);
}

TEST_F(watch_client_test, resumes_at_the_progress_mark_unless_lagging) {
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  receive_from_node(kv::watch_mark{revision{20}, {current_attempt_id}});
  EXPECT_EQ(fail_over_and_get_revision(), 5u);
  receive_from_node(kv::watch_mark{revision{30}, {}});
  EXPECT_EQ(fail_over_and_get_revision(), 30u);
}

TEST_F(watch_client_test, reports_progress_on_request) {
  start_watch(5);
  client_under_test.request_progress(first_watch_id, revision{9});
  EXPECT_EQ(client_under_test.take_effects().requests_by_node.size(), 0u) << "it hasn't begun";
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  EXPECT_EQ(expect_single_request<kv::watch_request_progress>().second.target_revision,
            revision{9});
  receive_batch({make_event_at_revision(7, "k1")}, 10);
  const auto all = client_under_test.take_effects().notifications;
  ASSERT_EQ(all.size(), 2u) << "the batch, and what it means";
  EXPECT_EQ(std::get<watch_progress>(all.at(1).second).next_revision, revision{10});
}

TEST_F(watch_client_test, repeats_a_progress_request_after_failover) {
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  client_under_test.request_progress(first_watch_id, revision{9});
  client_under_test.take_effects();
  client_under_test.on_disconnect(current_node, now);
  now = *client_under_test.next_due_ms();
  client_under_test.tick(now);
  expect_watch_start_request();
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  EXPECT_EQ(expect_single_request<kv::watch_request_progress>().second.target_revision,
            revision{9});
}

TEST_F(watch_client_test, skips_duplicates_of_a_partially_delivered_write) {
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  receive_batch({make_event_at_revision(5, "k1"), make_event_at_revision(5, "k2")}, 5, false);
  EXPECT_EQ(delivered_keys(), (keys{"k1", "k2"}));
  EXPECT_EQ(fail_over_and_get_revision(), 5u);
  client_under_test.acknowledge(first_watch_id);
  receive_batch({make_event_at_revision(5, "k1")}, 5, false);
  EXPECT_EQ(delivered_keys(), keys{});
  receive_batch({make_event_at_revision(5, "k2"), make_event_at_revision(5, "k3")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k3"});
}

TEST_F(watch_client_test, keeps_one_batch_at_most_for_a_slow_user) {
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  receive_batch({make_event_at_revision(5, "k1")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k1"});
  EXPECT_EQ(fail_over_and_get_revision(), 6u);
  receive_batch({make_event_at_revision(6, "k2")}, 7);
  EXPECT_EQ(delivered_keys(), keys{}) << "the first isn't taken yet";
  client_under_test.on_disconnect(current_node, now);
  for (int i = 0; i < 10; ++i) {
    now += 1'000;
    client_under_test.tick(now);
    EXPECT_TRUE(client_under_test.take_effects().requests_by_node.empty())
      << "no node is asked for a third one";
  }
  client_under_test.acknowledge(first_watch_id);
  EXPECT_EQ(delivered_keys(), keys{"k2"});
}

TEST_F(watch_client_test, reports_the_resume_revision_when_compacted) {
  start_watch(5);
  receive_from_node(kv::watch_ended{current_attempt_id, make_error(errc::compacted), revision{40}});
  const auto all = client_under_test.take_effects();
  ASSERT_EQ(all.notifications.size(), 1u);
  const auto& reason = std::get<error>(all.notifications[0].second);
  EXPECT_EQ(reason.code, errc::compacted);
  EXPECT_EQ(reason.at, revision{40});
  EXPECT_FALSE(client_under_test.next_due_ms());
}

TEST_F(watch_client_test, times_out_if_no_node_starts_the_watch) {
  start_watch();
  for (int i = 0; i < 1'000 && client_under_test.next_due_ms(); ++i) {
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    for (const auto& [to, calls] : client_under_test.take_effects().requests_by_node)
      for (const auto& call : calls.requests)
        if (std::holds_alternative<kv::watch_begin>(call))
          client_under_test.on_node_message(
            to,
            kv::watch_ended{std::get<kv::watch_begin>(call).id, make_error(errc::no_leader), {}},
            now);
  }
  EXPECT_FALSE(client_under_test.next_due_ms());
  EXPECT_EQ(now, 11'000u);
}

TEST_F(watch_client_test, cancels_again_when_a_node_confirms_a_cancelled_watch) {
  start_watch();
  client_under_test.cancel(first_watch_id);
  EXPECT_EQ(expect_single_request<kv::watch_end>().first, "n1");
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  EXPECT_EQ(expect_single_request<kv::watch_end>().first, "n1");
}

TEST_F(watch_client_test, ignores_messages_for_an_earlier_attempt) {
  start_watch(5);
  const auto given_up = current_attempt_id;
  while (current_attempt_id == given_up || current_node != "n1") { // Until the client retries the
                                                                   // same node.
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    for (const auto& [to, calls] : client_under_test.take_effects().requests_by_node)
      for (const auto& call : calls.requests)
        if (const auto* again = std::get_if<kv::watch_begin>(&call)) {
          current_node = to;
          current_attempt_id = again->id;
        }
    ASSERT_LT(now, 11'000u);
  }
  client_under_test.on_node_message(
    "n1", kv::watch_ended{given_up, make_error(errc::compacted), revision{40}}, now);
  EXPECT_TRUE(client_under_test.take_effects().notifications.empty());
  notifications.clear();
  client_under_test.on_node_message("n1", kv::watch_begun{given_up, revision{5}}, now);
  EXPECT_EQ(expect_single_request<kv::watch_end>().second.id, given_up);
  EXPECT_TRUE(notifications.empty());
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  EXPECT_TRUE(std::holds_alternative<watch_started>(
    client_under_test.take_effects().notifications.at(0).second));
}

TEST_F(watch_client_test, tries_the_leader_after_random_nodes_refuse) {
  start_watch();
  for (int attempts = 0; attempts < 5 && current_node != "leader"; ++attempts) {
    auto reason = make_error(errc::not_leader);
    reason.leader_address = "leader";
    receive_from_node(kv::watch_ended{current_attempt_id, reason, {}});
    client_under_test.take_effects();
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    expect_watch_start_request();
  }
  EXPECT_EQ(current_node, "leader");
}

TEST_F(watch_client_test, keeps_the_leader_hint_across_refusals_without_one) {
  start_watch();
  auto reason = make_error(errc::not_leader);
  reason.leader_address = "leader";
  for (int attempts = 0; attempts < 5 && current_node != "leader"; ++attempts) {
    receive_from_node(kv::watch_ended{
      current_attempt_id, std::exchange(reason, make_error(errc::node_halted)), {}});
    client_under_test.take_effects();
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    expect_watch_start_request();
  }
  EXPECT_EQ(current_node, "leader");
}

TEST_F(watch_client_test, falls_back_to_the_last_working_node_without_a_leader_hint) {
  start_watch();
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  client_under_test.cancel(first_watch_id);
  client_under_test.take_effects();
  client_under_test.set_node_addresses({"n2", "n3"}, {}, now);
  start_watch();
  for (int attempts = 0; attempts < 5 && current_node != "n1"; ++attempts) {
    receive_from_node(kv::watch_ended{current_attempt_id, make_error(errc::unprovisioned), {}});
    client_under_test.take_effects();
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    expect_watch_start_request();
  }
  EXPECT_EQ(current_node, "n1");
}

TEST_F(watch_client_test, starts_as_soon_as_it_has_a_node_address) {
  client_under_test = watch_client{{}, base::random{1}};
  kv::watch_begin request;
  request.id = first_watch_id;
  client_under_test.start(request, false, now);
  EXPECT_TRUE(client_under_test.take_effects().requests_by_node.empty());
  client_under_test.set_node_addresses({}, {}, now);
  EXPECT_TRUE(client_under_test.take_effects().requests_by_node.empty());
  client_under_test.set_node_addresses({"n3"}, {}, now);
  EXPECT_EQ(expect_single_request<kv::watch_begin>().first, "n3");
}

TEST_F(watch_client_test, reports_no_interruption_before_a_watch_from_now_has_started) {
  start_watch(0);
  receive_from_node(kv::watch_ended{current_attempt_id, make_error(errc::not_leader), {}});
  EXPECT_TRUE(client_under_test.take_effects().notifications.empty());
}

TEST_F(watch_client_test, reports_interruption_and_recovery) {
  const auto ask_next = [this] {
    now = *client_under_test.next_due_ms();
    client_under_test.tick(now);
    expect_watch_start_request();
  };
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  client_under_test.take_effects();
  client_under_test.on_disconnect(current_node, now);
  ask_next();
  receive_from_node(kv::watch_ended{current_attempt_id, make_error(errc::no_leader), {}});
  ask_next();
  ASSERT_EQ(notifications.size(), 1u) << "it is said once";
  EXPECT_FALSE(std::get<watch_availability>(notifications[0].second).is_available);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  const auto all = client_under_test.take_effects().notifications;
  ASSERT_EQ(all.size(), 1u);
  EXPECT_TRUE(std::get<watch_availability>(all[0].second).is_available);
}

/// The user acknowledges a batch from the previous node after a failover.
TEST_F(watch_client_test, does_not_acknowledge_an_old_batch_to_the_new_node) {
  start_watch(5);
  receive_from_node(kv::watch_begun{current_attempt_id, revision{5}});
  receive_batch({make_event_at_revision(5, "k1")}, 6);
  EXPECT_EQ(fail_over_and_get_revision(), 6u);
  client_under_test.acknowledge(first_watch_id);
  EXPECT_TRUE(client_under_test.take_effects().requests_by_node.empty());
  receive_batch({make_event_at_revision(6, "k2")}, 7);
  EXPECT_EQ(delivered_keys(), keys{"k2"});
  client_under_test.acknowledge(first_watch_id);
  EXPECT_EQ(expect_single_request<kv::watch_acknowledge>().second.id, current_attempt_id);
}

} // namespace
} // namespace quorate::client_side
