// A client's watches: where they go on when a node can't serve them, without a gap or a repeat.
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
  out.current.modified = quorate::revision{revision};
  return out;
}

class a_watching_client : public testing::Test {
public:
  a_watching_client() : subject({{"n1", "n2"}, "n1"}, base::random{1}) {
    // nop
  }

  void begin(std::uint64_t from = 0, bool progress = false) {
    kv::watch_begin what;
    what.id = first;
    what.keys = kv::prefix_range("k");
    what.from = revision{from};
    subject.start(what, progress, now);
    note_attempt();
  }

  /// It asks a node to begin the watch.
  kv::watch_begin note_attempt() {
    auto [to, call] = only_call<kv::watch_begin>();
    at = to;
    attempt = call.id;
    return call;
  }

  /// To whom it says that, and what, if it says nothing else.
  template <class Call>
  std::pair<std::string, Call> only_call() {
    const auto all = subject.take_effects();
    news.insert(news.end(), all.notifications.begin(), all.notifications.end());
    EXPECT_EQ(all.calls.size(), 1u);
    if (all.calls.empty())
      return {};
    const auto& [to, calls] = *all.calls.begin();
    const auto* call = std::get_if<Call>(&calls.requests.at(0));
    EXPECT_TRUE(calls.requests.size() == 1 && call != nullptr);
    return call != nullptr ? std::pair{to, *call} : std::pair<std::string, Call>{};
  }

  void on(kv::watch_notification x) {
    subject.received(at, std::move(x), now);
  }
  void hear_batch(std::vector<kv::watch_event> events, std::uint64_t next, bool whole = true) {
    on(kv::watch_batch{attempt, std::move(events), revision{next}, whole});
  }

  /// The keys of the newest news, which is a batch.
  std::vector<std::string> announced() {
    const auto all = subject.take_effects();
    std::vector<std::string> out;
    for (const auto& [id, x] : all.notifications)
      if (const auto* batch = std::get_if<kv::watch_batch>(&x))
        for (const auto& each : batch->events)
          out.push_back(each.current.key);
    return out;
  }

  /// The node dies, and another one is asked: from where on?
  std::uint64_t resumed_from() {
    subject.on_disconnect(at, now);
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    const auto from = note_attempt().from;
    on(kv::watch_begun{attempt, from});
    subject.take_effects();
    return from.value;
  }

  watch_client subject;
  std::uint64_t now = 1'000;
  std::string at;       ///< The node that is asked,
  kv::watch_id attempt; ///< and by what id it knows the watch.
  std::vector<std::pair<kv::watch_id, watch_notification>> news;
};

using keys = std::vector<std::string>;

TEST_F(a_watching_client, waits_for_its_begin_as_long_as_its_user) {
  kv::watch_begin what;
  what.id = first;
  subject.start(what, false, now, 300);
  now += 299;
  subject.tick(now);
  EXPECT_TRUE(subject.take_effects().notifications.empty());
  now += 1;
  subject.tick(now);
  const auto ended = subject.take_effects().notifications;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended[0].second).code, errc::deadline_exceeded);
}

TEST_F(a_watching_client, asks_the_node_of_its_own_process_first) {
  begin();
  EXPECT_EQ(at, "n1");
}

TEST_F(a_watching_client, asks_for_the_next_batch_when_its_user_has_taken_the_last) {
  begin();
  on(kv::watch_begun{attempt, revision{5}});
  hear_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(announced(), keys{"k1"});
  subject.acknowledge(first);
  EXPECT_EQ(only_call<kv::watch_acknowledge>().first, "n1");
}

TEST_F(a_watching_client, goes_on_behind_what_it_has_heard) {
  begin();
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(resumed_from(), 5u);
  hear_batch({event_at(7, "k1")}, 9);
  EXPECT_EQ(resumed_from(), 9u);
}

TEST_F(a_watching_client, goes_on_behind_the_mark_of_its_node_unless_it_is_behind) {
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  on(kv::watch_mark{revision{20}, {attempt}});
  EXPECT_EQ(resumed_from(), 5u);
  on(kv::watch_mark{revision{30}, {}});
  EXPECT_EQ(resumed_from(), 30u);
}

TEST_F(a_watching_client, tells_how_far_it_has_come_when_it_is_asked) {
  begin(5);
  subject.request_progress(first, revision{9});
  EXPECT_EQ(subject.take_effects().calls.size(), 0u) << "it hasn't begun";
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_request_progress>().second.reached, revision{9});
  hear_batch({event_at(7, "k1")}, 10);
  const auto all = subject.take_effects().notifications;
  ASSERT_EQ(all.size(), 2u) << "the batch, and what it means";
  EXPECT_EQ(std::get<watch_progress>(all.at(1).second).next, revision{10});
}

TEST_F(a_watching_client, asks_the_next_node_how_far_it_has_come) {
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  subject.request_progress(first, revision{9});
  subject.take_effects();
  subject.on_disconnect(at, now);
  now = *subject.next_due_ms();
  subject.tick(now);
  note_attempt();
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_request_progress>().second.reached, revision{9});
}

TEST_F(a_watching_client, tells_nothing_twice_of_a_write_that_came_in_parts) {
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  hear_batch({event_at(5, "k1"), event_at(5, "k2")}, 5, false);
  EXPECT_EQ(announced(), (keys{"k1", "k2"}));
  EXPECT_EQ(resumed_from(), 5u);
  subject.acknowledge(first);
  hear_batch({event_at(5, "k1")}, 5, false);
  EXPECT_EQ(announced(), keys{});
  hear_batch({event_at(5, "k2"), event_at(5, "k3")}, 6);
  EXPECT_EQ(announced(), keys{"k3"});
}

TEST_F(a_watching_client, keeps_one_batch_at_most_for_a_slow_user) {
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  hear_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(announced(), keys{"k1"});
  EXPECT_EQ(resumed_from(), 6u);
  hear_batch({event_at(6, "k2")}, 7);
  EXPECT_EQ(announced(), keys{}) << "the first isn't taken yet";
  subject.on_disconnect(at, now);
  for (int i = 0; i < 10; ++i) {
    now += 1'000;
    subject.tick(now);
    EXPECT_TRUE(subject.take_effects().calls.empty()) << "no node is asked for a third one";
  }
  subject.acknowledge(first);
  EXPECT_EQ(announced(), keys{"k2"});
}

TEST_F(a_watching_client, says_where_to_go_on_when_it_comes_too_late) {
  begin(5);
  on(kv::watch_ended{attempt, make_error(errc::compacted), revision{40}});
  const auto all = subject.take_effects();
  ASSERT_EQ(all.notifications.size(), 1u);
  const auto& why = std::get<error>(all.notifications[0].second);
  EXPECT_EQ(why.code, errc::compacted);
  EXPECT_EQ(why.at, revision{40});
  EXPECT_FALSE(subject.next_due_ms());
}

TEST_F(a_watching_client, gives_up_if_no_node_begins_it_in_time) {
  begin();
  for (int i = 0; i < 1'000 && subject.next_due_ms(); ++i) {
    now = *subject.next_due_ms();
    subject.tick(now);
    for (const auto& [to, calls] : subject.take_effects().calls)
      for (const auto& call : calls.requests)
        if (std::holds_alternative<kv::watch_begin>(call))
          subject.received(
            to,
            kv::watch_ended{std::get<kv::watch_begin>(call).id, make_error(errc::no_leader), {}},
            now);
  }
  EXPECT_FALSE(subject.next_due_ms());
  EXPECT_EQ(now, 11'000u);
}

TEST_F(a_watching_client, ends_what_a_node_still_tells_of_and_nobody_wants) {
  begin();
  subject.cancel(first);
  EXPECT_EQ(only_call<kv::watch_end>().first, "n1");
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_EQ(only_call<kv::watch_end>().first, "n1");
}

TEST_F(a_watching_client, takes_no_word_on_an_earlier_attempt_for_one_on_the_present) {
  begin(5);
  const auto given_up = attempt;
  while (attempt == given_up || at != "n1") { // Until it asks the same node again.
    now = *subject.next_due_ms();
    subject.tick(now);
    for (const auto& [to, calls] : subject.take_effects().calls)
      for (const auto& call : calls.requests)
        if (const auto* again = std::get_if<kv::watch_begin>(&call)) {
          at = to;
          attempt = again->id;
        }
    ASSERT_LT(now, 11'000u);
  }
  subject.received("n1", kv::watch_ended{given_up, make_error(errc::compacted), revision{40}}, now);
  EXPECT_TRUE(subject.take_effects().notifications.empty());
  news.clear();
  subject.received("n1", kv::watch_begun{given_up, revision{5}}, now);
  EXPECT_EQ(only_call<kv::watch_end>().second.id, given_up);
  EXPECT_TRUE(news.empty());
  on(kv::watch_begun{attempt, revision{5}});
  EXPECT_TRUE(
    std::holds_alternative<watch_started>(subject.take_effects().notifications.at(0).second));
}

TEST_F(a_watching_client, goes_to_the_leader_when_chance_finds_no_node_that_serves_it) {
  begin();
  for (int attempts = 0; attempts < 5 && at != "leader"; ++attempts) {
    auto why = make_error(errc::not_leader);
    why.leader_address = "leader";
    on(kv::watch_ended{attempt, why, {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    note_attempt();
  }
  EXPECT_EQ(at, "leader");
}

TEST_F(a_watching_client, remembers_the_leader_while_other_nodes_name_none) {
  begin();
  auto why = make_error(errc::not_leader);
  why.leader_address = "leader";
  for (int attempts = 0; attempts < 5 && at != "leader"; ++attempts) {
    on(kv::watch_ended{attempt, std::exchange(why, make_error(errc::node_halted)), {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    note_attempt();
  }
  EXPECT_EQ(at, "leader");
}

TEST_F(a_watching_client, goes_where_another_watch_has_begun_when_nobody_names_a_leader) {
  begin();
  on(kv::watch_begun{attempt, revision{5}});
  subject.cancel(first);
  subject.take_effects();
  subject.nodes_changed({"n2", "n3"}, {}, now);
  begin();
  for (int attempts = 0; attempts < 5 && at != "n1"; ++attempts) {
    on(kv::watch_ended{attempt, make_error(errc::unprovisioned), {}});
    subject.take_effects();
    now = *subject.next_due_ms();
    subject.tick(now);
    note_attempt();
  }
  EXPECT_EQ(at, "n1");
}

TEST_F(a_watching_client, asks_as_soon_as_it_knows_a_node) {
  subject = watch_client{{}, base::random{1}};
  kv::watch_begin what;
  what.id = first;
  subject.start(what, false, now);
  EXPECT_TRUE(subject.take_effects().calls.empty());
  subject.nodes_changed({}, {}, now);
  EXPECT_TRUE(subject.take_effects().calls.empty());
  subject.nodes_changed({"n3"}, {}, now);
  EXPECT_EQ(only_call<kv::watch_begin>().first, "n3");
}

TEST_F(a_watching_client, says_when_no_node_serves_it_and_when_one_does_again) {
  const auto ask_next = [this] {
    now = *subject.next_due_ms();
    subject.tick(now);
    note_attempt();
  };
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  subject.take_effects();
  subject.on_disconnect(at, now);
  ask_next();
  on(kv::watch_ended{attempt, make_error(errc::no_leader), {}});
  ask_next();
  ASSERT_EQ(news.size(), 1u) << "it is said once";
  EXPECT_FALSE(std::get<watch_availability>(news[0].second).is_available);
  on(kv::watch_begun{attempt, revision{5}});
  const auto all = subject.take_effects().notifications;
  ASSERT_EQ(all.size(), 1u);
  EXPECT_TRUE(std::get<watch_availability>(all[0].second).is_available);
}

/// What a user takes late was sent by the node that is gone.
TEST_F(a_watching_client, takes_nothing_that_its_node_has_not_sent) {
  begin(5);
  on(kv::watch_begun{attempt, revision{5}});
  hear_batch({event_at(5, "k1")}, 6);
  EXPECT_EQ(resumed_from(), 6u);
  subject.acknowledge(first);
  EXPECT_TRUE(subject.take_effects().calls.empty());
  hear_batch({event_at(6, "k2")}, 7);
  EXPECT_EQ(announced(), keys{"k2"});
  subject.acknowledge(first);
  EXPECT_EQ(only_call<kv::watch_acknowledge>().second.id, attempt);
}

} // namespace
} // namespace quorate::client_side
