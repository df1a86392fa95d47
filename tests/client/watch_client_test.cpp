// Tests that watches fail over between nodes without gaps or duplicates.
#include "runtime/client/watch_client.hpp"

#include "runtime/kv/key_ranges.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace quorate::client_side {
namespace {

constexpr kv::watch_id first{1};

kv::watch_event event_at(std::uint64_t revision, std::string key) {
  kv::watch_event out;
  out.current.key = std::move(key);
  out.current.mod_revision = quorate::revision{revision};
  return out;
}

class a_watching_client : public testing::Test {
public:
  a_watching_client() : subject({{"n1", "n2"}, "n1"}, base::random{1}) {
    // nop
  }

  void start_watch(std::uint64_t from = 0, bool progress = false) {
    kv::watch_begin request;
    request.id = first;
    request.keys = kv::prefix_range("k");
    request.start_revision = revision{from};
    subject.start(request, progress, now);
    expect_attempt();
  }

  /// Expects a request to start the watch, and records its node and attempt id.
  kv::watch_begin expect_attempt() {
    auto [to, call] = only_call<kv::watch_begin>();
    current_node = to;
    attempt = call.id;
    return call;
  }

  /// Expects exactly one outgoing message, and returns its destination and content.
  template <class Call>
  std::pair<std::string, Call> only_call() {
    const auto effects = subject.take_effects();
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

  void on(kv::watch_notification x) {
    subject.on_node_message(current_node, std::move(x), now);
  }
  void receive_batch(std::vector<kv::watch_event> events, std::uint64_t next, bool whole = true) {
    on(kv::watch_batch{attempt, std::move(events), revision{next}, whole});
  }

  /// Returns the keys of the batches delivered since effects were last taken.
  std::vector<std::string> delivered_keys() {
    const auto all = subject.take_effects();
    std::vector<std::string> out;
    for (const auto& [id, x] : all.notifications)
      if (const auto* batch = std::get_if<kv::watch_batch>(&x))
        for (const auto& each : batch->events)
          out.push_back(each.current.key);
    return out;
  }

  /// Disconnects the node, and returns the revision at which the watch resumes.
  std::uint64_t resumed_from() {
    subject.on_disconnect(current_node, now);
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    const auto from = expect_attempt().start_revision;
    on(kv::watch_begun{attempt, from});
    subject.take_effects();
    return from.value;
  }

  watch_client subject;
  std::uint64_t now = 1'000;
  std::string current_node; ///< The node of the current attempt.
  kv::watch_id attempt;     ///< The watch's id at that node.
  std::vector<std::pair<kv::watch_id, watch_notification>> notifications;
};

using keys = std::vector<std::string>;

TEST_F(a_watching_client, uses_the_start_timeout_given_by_its_user) {
  kv::watch_begin request;
  request.id = first;
  subject.start(request, false, now, 300);
  now += 299;
  subject.tick(now);
  EXPECT_TRUE(subject.take_effects().notifications.empty());
  now += 1;
  subject.tick(now);
  const auto ended = subject.take_effects().notifications;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended[0].second).code, errc::deadline_exceeded);
}

TEST_F(a_watching_client, tries_the_local_node_first) {
  start_watch();
  EXPECT_EQ(current_node, "n1");
}

TEST_F(a_watching_client, forwards_the_users_acknowledgement) {
  start_watch();
  on(kv::watch_begun{attempt, revision{5}});
  receive_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k1"});
  subject.acknowledge(first);
  EXPECT_EQ(only_call<kv::watch_acknowledge>().first, "n1");
}

TEST_F(a_watching_client, resumes_after_the_last_received_batch) {
  start_watch();
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(resumed_from(), 5u);
  receive_batch({event_at(7, "k1")}, 9);
  EXPECT_EQ(resumed_from(), 9u);
}

TEST_F(a_watching_client, resumes_at_the_progress_mark_unless_lagging) {
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  on(kv::watch_mark{revision{20}, {attempt}});
  EXPECT_EQ(resumed_from(), 5u);
  on(kv::watch_mark{revision{30}, {}});
  EXPECT_EQ(resumed_from(), 30u);
}

TEST_F(a_watching_client, reports_progress_on_request) {
  start_watch(5);
  subject.request_progress(first, revision{9});
  EXPECT_EQ(subject.take_effects().requests_by_node.size(), 0u) << "it hasn't begun";
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_request_progress>().second.target_revision, revision{9});
  receive_batch({event_at(7, "k1")}, 10);
  const auto all = subject.take_effects().notifications;
  ASSERT_EQ(all.size(), 2u) << "the batch, and what it means";
  EXPECT_EQ(std::get<watch_progress>(all.at(1).second).next_revision, revision{10});
}

TEST_F(a_watching_client, repeats_a_progress_request_after_failover) {
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  subject.request_progress(first, revision{9});
  subject.take_effects();
  subject.on_disconnect(current_node, now);
  now = *subject.next_due_ms();
  subject.tick(now);
  expect_attempt();
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_request_progress>().second.target_revision, revision{9});
}

TEST_F(a_watching_client, skips_duplicates_of_a_partially_delivered_write) {
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  receive_batch({event_at(5, "k1"), event_at(5, "k2")}, 5, false);
  EXPECT_EQ(delivered_keys(), (keys{"k1", "k2"}));
  EXPECT_EQ(resumed_from(), 5u);
  subject.acknowledge(first);
  receive_batch({event_at(5, "k1")}, 5, false);
  EXPECT_EQ(delivered_keys(), keys{});
  receive_batch({event_at(5, "k2"), event_at(5, "k3")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k3"});
}

TEST_F(a_watching_client, keeps_one_batch_at_most_for_a_slow_user) {
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  receive_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(delivered_keys(), keys{"k1"});
  EXPECT_EQ(resumed_from(), 6u);
  receive_batch({event_at(6, "k2")}, 7);
  EXPECT_EQ(delivered_keys(), keys{}) << "the first isn't taken yet";
  subject.on_disconnect(current_node, now);
  for (int i = 0; i < 10; ++i) {
    now += 1'000;
    subject.tick(now);
    EXPECT_TRUE(subject.take_effects().requests_by_node.empty())
      << "no node is asked for a third one";
  }
  subject.acknowledge(first);
  EXPECT_EQ(delivered_keys(), keys{"k2"});
}

TEST_F(a_watching_client, reports_the_resume_revision_when_compacted) {
  start_watch(5);
  on(kv::watch_ended{attempt, make_error(errc::compacted), revision{40}});
  const auto all = subject.take_effects();
  ASSERT_EQ(all.notifications.size(), 1u);
  const auto& reason = std::get<error>(all.notifications[0].second);
  EXPECT_EQ(reason.code, errc::compacted);
  EXPECT_EQ(reason.at, revision{40});
  EXPECT_FALSE(subject.next_due_ms());
}

TEST_F(a_watching_client, times_out_if_no_node_starts_the_watch) {
  start_watch();
  for (int i = 0; i < 1'000 && subject.next_due_ms(); ++i) {
    now = *subject.next_due_ms();
    subject.tick(now);
    for (const auto& [to, calls] : subject.take_effects().requests_by_node)
      for (const auto& call : calls.requests)
        if (std::holds_alternative<kv::watch_begin>(call))
          subject.on_node_message(
            to,
            kv::watch_ended{std::get<kv::watch_begin>(call).id, make_error(errc::no_leader), {}},
            now);
  }
  EXPECT_FALSE(subject.next_due_ms());
  EXPECT_EQ(now, 11'000u);
}

TEST_F(a_watching_client, cancels_again_when_a_node_confirms_a_cancelled_watch) {
  start_watch();
  subject.cancel(first);
  EXPECT_EQ(only_call<kv::watch_end>().first, "n1");
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_end>().first, "n1");
}

TEST_F(a_watching_client, ignores_messages_for_an_earlier_attempt) {
  start_watch(5);
  const auto given_up = attempt;
  while (attempt == given_up || current_node != "n1") { // Until the client retries the same node.
    now = *subject.next_due_ms();
    subject.tick(now);
    for (const auto& [to, calls] : subject.take_effects().requests_by_node)
      for (const auto& call : calls.requests)
        if (const auto* again = std::get_if<kv::watch_begin>(&call)) {
          current_node = to;
          attempt = again->id;
        }
    ASSERT_LT(now, 11'000u);
  }
  subject.on_node_message(
    "n1", kv::watch_ended{given_up, make_error(errc::compacted), revision{40}}, now);
  EXPECT_TRUE(subject.take_effects().notifications.empty());
  notifications.clear();
  subject.on_node_message("n1", kv::watch_begun{given_up, revision{5}}, now);
  EXPECT_EQ(only_call<kv::watch_end>().second.id, given_up);
  EXPECT_TRUE(notifications.empty());
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_TRUE(
    std::holds_alternative<watch_started>(subject.take_effects().notifications.at(0).second));
}

TEST_F(a_watching_client, tries_the_leader_after_random_nodes_refuse) {
  start_watch();
  for (int attempts = 0; attempts < 5 && current_node != "leader"; ++attempts) {
    auto reason = make_error(errc::not_leader);
    reason.leader_address = "leader";
    on(kv::watch_ended{attempt, reason, {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    expect_attempt();
  }
  EXPECT_EQ(current_node, "leader");
}

TEST_F(a_watching_client, keeps_the_leader_hint_across_refusals_without_one) {
  start_watch();
  auto reason = make_error(errc::not_leader);
  reason.leader_address = "leader";
  for (int attempts = 0; attempts < 5 && current_node != "leader"; ++attempts) {
    on(kv::watch_ended{attempt, std::exchange(reason, make_error(errc::node_halted)), {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    expect_attempt();
  }
  EXPECT_EQ(current_node, "leader");
}

TEST_F(a_watching_client, falls_back_to_the_last_working_node_without_a_leader_hint) {
  start_watch();
  on(kv::watch_begun{attempt, revision{5}});
  subject.cancel(first);
  subject.take_effects();
  subject.set_node_addresses({"n2", "n3"}, {}, now);
  start_watch();
  for (int attempts = 0; attempts < 5 && current_node != "n1"; ++attempts) {
    on(kv::watch_ended{attempt, make_error(errc::unprovisioned), {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    expect_attempt();
  }
  EXPECT_EQ(current_node, "n1");
}

TEST_F(a_watching_client, starts_as_soon_as_it_has_a_node_address) {
  subject = watch_client{{}, base::random{1}};
  kv::watch_begin request;
  request.id = first;
  subject.start(request, false, now);
  EXPECT_TRUE(subject.take_effects().requests_by_node.empty());
  subject.set_node_addresses({}, {}, now);
  EXPECT_TRUE(subject.take_effects().requests_by_node.empty());
  subject.set_node_addresses({"n3"}, {}, now);
  EXPECT_EQ(only_call<kv::watch_begin>().first, "n3");
}

TEST_F(a_watching_client, reports_interruption_and_recovery) {
  const auto ask_next = [this] {
    now = *subject.next_due_ms();
    subject.tick(now);
    expect_attempt();
  };
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  subject.take_effects();
  subject.on_disconnect(current_node, now);
  ask_next();
  on(kv::watch_ended{attempt, make_error(errc::no_leader), {}});
  ask_next();
  ASSERT_EQ(notifications.size(), 1u) << "it is said once";
  EXPECT_FALSE(std::get<watch_availability>(notifications[0].second).is_available);
  on(kv::watch_begun{attempt, revision{5}});
  const auto all = subject.take_effects().notifications;
  ASSERT_EQ(all.size(), 1u);
  EXPECT_TRUE(std::get<watch_availability>(all[0].second).is_available);
}

/// The user acknowledges a batch from the previous node after a failover.
TEST_F(a_watching_client, does_not_acknowledge_an_old_batch_to_the_new_node) {
  start_watch(5);
  on(kv::watch_begun{attempt, revision{5}});
  receive_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(resumed_from(), 6u);
  subject.acknowledge(first);
  EXPECT_TRUE(subject.take_effects().requests_by_node.empty());
  receive_batch({event_at(6, "k2")}, 7);
  EXPECT_EQ(delivered_keys(), keys{"k2"});
  subject.acknowledge(first);
  EXPECT_EQ(only_call<kv::watch_acknowledge>().second.id, attempt);
}

} // namespace
} // namespace quorate::client_side
