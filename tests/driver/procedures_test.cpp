// Tests how a leader schedules procedure calls and the writes that conflict with them. The
// simulator checks that calls are serializable.
#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/execution_context.hpp"
#include "tests/driver/cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class a_leader_running_procedures : public testing::Test {
protected:
  using reply_slot = std::optional<reply_body>;

  /// The procedure `append` adds a `+` to the key that its input names, and returns the new value.
  a_leader_running_procedures() {
    const auto append = [this](procedures::execution_context& context) {
      ++procedure_run_count_;
      const auto value = std::string{context.get(context.input()).value_or("").view()} + '+';
      context.put(context.input(), value, {});
      return procedures::timed_result{value, 1};
    };
    const auto dawdle = [this, append](procedures::execution_context& context) {
      return procedures::timed_result{append(context).output, slow_procedure_duration_us_};
    };
    cluster_.defaults.procedures = std::make_shared<procedures::table>(
      procedures::table{{"append", append}, {"dawdle", dawdle}});
  }

  void bootstrap(std::size_t nodes = 3) {
    cluster_.found(nodes);
    cluster_.world.watch_no_more(); // The invariant checks know only the simulator's procedure.
    leader_index_ = cluster_.leader();
    session_ = open_session();
  }
  kv::session_id open_session() {
    const auto response = cluster_.ask<kv::reply>(leader_index_,
                                                  kv::request{kv::open_session_request{}});
    return std::get<kv::session_opened>(response.value()).session;
  }

  /// Sends a request without waiting. `reply_order_` collects the labels as the replies arrive.
  reply_slot& send(sim::world::question content, const std::string& label) {
    auto& out = reply_slots_.emplace_back();
    cluster_.world.ask(leader_index_, std::move(content),
                       [this, &out, label](const reply_body& response) {
                         out = response;
                         reply_order_.push_back(label);
                       });
    return out;
  }
  kv::store_request make_call_request(const std::string& name, const std::string& input) {
    return kv::procedure_request{session_, ++last_request_sequence_, 1, {name, input}};
  }
  reply_slot& call_procedure(const std::string& name, const std::string& input) {
    return send(make_call_request(name, input), name + ' ' + input);
  }
  reply_slot& put(const std::string& key, const std::string& value, kv::session_id in = {}) {
    const kv::session_write content{in ? in : session_, ++last_request_sequence_, 1,
                                    kv::put{key, value, {}}};
    return send(kv::request{kv::make_write_request(content)}, "put " + key + ' ' + value);
  }

  /// Waits for the reply, and returns its text or the formatted error.
  std::string await_reply(const reply_slot& pending) {
    if (!cluster_.comes_true([&] { return pending.has_value(); }))
      return "nothing";
    if (const auto* plain = std::get_if<kv::reply>(&*pending))
      return std::holds_alternative<error>(*plain) ? to_string(std::get<error>(*plain)) : "written";
    const auto& answer = std::get<kv::procedure_reply>(std::get<kv::store_reply>(*pending)).output;
    const std::string text{answer.text.view()};
    return answer.failure == errc::none ? text : to_string(make_error(answer.failure, text));
  }

  cluster cluster_;
  std::size_t leader_index_ = 0;
  kv::session_id session_{};
  std::uint64_t last_request_sequence_ = 0;
  std::deque<reply_slot> reply_slots_;
  std::vector<std::string> reply_order_;
  std::uint64_t procedure_run_count_ = 0;
  std::uint64_t slow_procedure_duration_us_ = 10'000;
};

TEST_F(a_leader_running_procedures, lets_calls_read_the_unapplied_writes_of_earlier_calls) {
  bootstrap();
  call_procedure("append", "k");
  call_procedure("append", "k");
  const auto& third = call_procedure("append", "k");
  EXPECT_EQ(procedure_run_count_, 3U) << "before any of them is committed";
  EXPECT_EQ(await_reply(third), "+++");
  EXPECT_EQ(procedure_run_count_, 3U);
}

TEST_F(a_leader_running_procedures, holds_back_writes_of_the_keys_that_a_call_waits_for) {
  bootstrap();
  const auto second = open_session();
  const auto third = open_session();
  put("k", "before");
  const auto& called = call_procedure("append", "k");
  put("k", "after", second);
  const auto& last = put("unrelated", "behind its session's", second);
  put("unrelated", "free", third);
  EXPECT_EQ(await_reply(called), "before+");
  EXPECT_EQ(await_reply(last), "written");
  EXPECT_THAT(reply_order_, ElementsAre("put k before", "put unrelated free", "append k",
                                        "put k after", "put unrelated behind its session's"));
}

TEST_F(a_leader_running_procedures, lets_neither_calls_nor_writes_of_one_key_starve) {
  bootstrap();
  constexpr std::size_t pairs = 100;
  for (std::size_t i = 0; i < pairs; ++i) {
    put("k", "x");
    call_procedure("append", "k");
    cluster_.world.run_for(sim::ms(1));
  }
  EXPECT_GT(reply_order_.size(), pairs * 3 / 2) << "while more of both were coming";
  EXPECT_TRUE(cluster_.comes_true([&] { return reply_order_.size() == 2 * pairs; }));
  EXPECT_LE(procedure_run_count_, 2 * pairs);
}

TEST_F(a_leader_running_procedures, deduplicates_a_retried_call_even_after_failover) {
  bootstrap();
  put("k", "x");
  const auto content = make_call_request("append", "k");
  const auto& first = send(content, "");
  const auto& while_it_waits = send(content, "");
  EXPECT_EQ(await_reply(first), "x+");
  EXPECT_EQ(await_reply(while_it_waits), "x+");
  const auto runs = procedure_run_count_;
  cluster_.world.crash(leader_index_, true);
  leader_index_ = cluster_.leader();
  EXPECT_EQ(await_reply(send(content, "")), "x+");
  EXPECT_EQ(procedure_run_count_, runs);
}

TEST_F(a_leader_running_procedures, reruns_calls_that_depended_on_a_refused_call) {
  bootstrap();
  send(kv::store_request{kv::procedure_request{session_, 2, 2, {"append", "other"}}}, "");
  send(kv::store_request{kv::procedure_request{session_, 1, 1, {"append", "k"}}}, "given up");
  last_request_sequence_ = 2;
  EXPECT_EQ(await_reply(call_procedure("append", "k")), "+");
  EXPECT_EQ(procedure_run_count_, 4U);
}

TEST_F(a_leader_running_procedures, fails_its_backlog_when_deposed) {
  bootstrap();
  cluster_.world.net().split({leader_index_}, 3);
  const auto& proposed = put("k", "x");
  const auto& called = call_procedure("append", "k");
  const auto& held = put("k", "y");
  EXPECT_THAT(await_reply(proposed), HasSubstr("outcome_unknown"));
  EXPECT_THAT(await_reply(called), HasSubstr("no_leader"));
  EXPECT_THAT(await_reply(held), HasSubstr("no_leader"));
}

TEST_F(a_leader_running_procedures, refuses_calls_when_the_backlog_is_full) {
  bootstrap();
  const std::string key(limits::key_bytes_max, 'k');
  put(key, "x");
  const reply_slot* last = nullptr;
  for (std::size_t i = 0; i <= limits::procedure_backlog_bytes_max / key.size(); ++i)
    last = &send(make_call_request("append", key), "");
  ASSERT_TRUE(*last);
  EXPECT_THAT(await_reply(*last), HasSubstr("overloaded"));
}

TEST_F(a_leader_running_procedures, lets_other_calls_overtake_a_slow_procedure) {
  bootstrap();
  // Call the driver directly, so that all requests arrive in one event-loop iteration.
  auto& node = *cluster_.world.at(leader_index_).node;
  for (std::uint64_t token = 1; token <= 10; ++token)
    node.request(request_token{~token}, make_call_request("dawdle", "slow"));
  node.request(request_token{~std::uint64_t{0}}, make_call_request("append", "fast"));
  EXPECT_EQ(procedure_run_count_, 2U) << "one of the slow ones, and the fast one";
  for (std::uint64_t iteration = 1; iteration < 10; ++iteration) {
    EXPECT_TRUE(node.has_pending_work());
    static_cast<void>(node.take_effects());
    EXPECT_EQ(procedure_run_count_, 2 + iteration);
  }
  EXPECT_FALSE(node.has_pending_work());
}

TEST_F(a_leader_running_procedures, does_not_rerun_a_call_that_exceeded_the_election_timeout) {
  slow_procedure_duration_us_ = 5'000'000;
  bootstrap();
  // The call's first run is discarded, because it conflicts with this unapplied write.
  put("k", "x");
  EXPECT_THAT(await_reply(call_procedure("dawdle", "k")),
              HasSubstr("procedure_failed: This call blocked its node"));
  EXPECT_EQ(procedure_run_count_, 1U);
  EXPECT_EQ(await_reply(call_procedure("dawdle", "k")), "x+") << "other calls of it run";
  const auto slow = cluster_.world.at(leader_index_).node->slow_procedures();
  ASSERT_EQ(slow.size(), 1U);
  EXPECT_EQ(slow[0].name, "dawdle");
  EXPECT_EQ(slow[0].slow_runs, 2U);
  EXPECT_EQ(slow[0].longest_ms, 5'000U);
}

TEST_F(a_leader_running_procedures, refuses_calls_that_add_data_at_the_memory_limit) {
  cluster_.defaults.memory_limit_bytes = 10'000;
  bootstrap();
  EXPECT_EQ(await_reply(put("ballast", std::string(10'000, 'x'))), "written");
  EXPECT_THAT(await_reply(call_procedure("append", "k")), HasSubstr("memory_full"));
  const kv::session_write erasure{session_, ++last_request_sequence_, 1, kv::erase{"ballast", {}}};
  EXPECT_EQ(await_reply(send(kv::request{kv::make_write_request(erasure)}, "")), "written");
  EXPECT_EQ(await_reply(call_procedure("append", "k")), "+") << "the refused one has left nothing";
}

TEST_F(a_leader_running_procedures, names_the_nodes_that_have_an_unknown_procedure) {
  const auto all = std::exchange(cluster_.defaults.procedures, nullptr);
  bootstrap();
  const auto other = cluster_.follower();
  cluster_.world.at(other).options.procedures = all;
  cluster_.restart(other);
  cluster_.world.run_for(sim::seconds(2));
  ASSERT_EQ(cluster_.leader(), leader_index_);
  EXPECT_THAT(await_reply(call_procedure("append", "k")),
              testing::AllOf(
                HasSubstr("unknown_procedure"),
                HasSubstr("These nodes have it: " + cluster_.world.at(other).options.name + '.')));
  EXPECT_THAT(await_reply(call_procedure("misspelt", "k")), HasSubstr("No other member"));
  cluster_.world.at(other).options.procedures = nullptr;
  cluster_.restart(other);
  cluster_.world.run_for(sim::seconds(4));
  EXPECT_THAT(await_reply(call_procedure("append", "k")), HasSubstr("No other member"));
}

TEST_F(a_leader_running_procedures, fails_a_call_that_has_crashed_the_previous_leader) {
  std::vector<node_mail> reports;
  const auto crash = [&](procedures::execution_context& context) {
    ++procedure_run_count_;
    reports = context.make_fault_reports(true);
    return procedures::timed_result{std::string{}, 1};
  };
  cluster_.defaults.procedures = std::make_shared<procedures::table>(
    procedures::table{{"crash", crash}});
  bootstrap();
  const auto invocation = make_call_request("crash", "");
  cluster_.world.net().split({leader_index_}, 3); // A crashed leader replicates no result.
  send(invocation, "first");
  cluster_.world.run_for(sim::ms(20));
  cluster_.world.crash(leader_index_, true);
  cluster_.world.net().mend();
  ASSERT_EQ(reports.size(), 2U);
  for (const auto& report : reports)
    cluster_.world.net().send(report);
  leader_index_ = cluster_.leader();
  EXPECT_THAT(await_reply(send(invocation, "retry")),
              HasSubstr("procedure_failed: This call crashed the node"));
  EXPECT_EQ(procedure_run_count_, 1U);
  EXPECT_EQ(cluster_.world.at(leader_index_).node->faulty_procedures().size(), 1U);
}

TEST_F(a_leader_running_procedures,
       runs_a_procedure_without_retry_once_whenever_the_leader_is_lost) {
  cluster_.defaults.procedures_without_retry = {"append"};
  bootstrap();
  std::set<bool> outcomes;
  for (int events = 0; events < 60; ++events) {
    const auto key = "k" + std::to_string(events);
    const auto invocation = make_call_request("append", key);
    procedure_run_count_ = 0;
    send(invocation, "first");
    for (int i = 0; i < events; ++i)
      cluster_.world.step();
    const auto lost = leader_index_;
    cluster_.world.crash(lost, true);
    leader_index_ = cluster_.leader();
    const auto reply = await_reply(send(invocation, "retry"));
    const bool has_written = reply == "+";
    EXPECT_TRUE(has_written || reply.find("not retried") != std::string::npos) << reply;
    EXPECT_LE(procedure_run_count_, 1U) << events;
    EXPECT_EQ(cluster_.get(key).value.has_value(), has_written) << events;
    EXPECT_EQ(await_reply(send(invocation, "second retry")), reply);
    outcomes.insert(has_written);
    cluster_.world.start(lost);
    ASSERT_TRUE(cluster_.settles());
    leader_index_ = cluster_.leader();
  }
  EXPECT_EQ(outcomes.size(), 2U) << "the crashes fall both inside and outside of the call";
}

} // namespace
} // namespace quorate::driver
