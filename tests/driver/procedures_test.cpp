// What a leader does with calls of procedures: when they run, who waits for them, and who doesn't.
// That each does what it would have done alone is for the simulator to show.
#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/procedures/turn.hpp"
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

class a_called_leader : public testing::Test {
protected:
  using slot = std::optional<reply_body>;

  /// `append` adds a `+` to the key that its input names, and answers with all that is there.
  a_called_leader() {
    const auto append = [this](procedures::execution_context& in) {
      ++runs_;
      const auto value = std::string{in.get(in.input()).value_or("").view()} + '+';
      in.put(in.input(), value, {});
      return procedures::timed_result{value, 1};
    };
    const auto dawdle = [this, append](procedures::execution_context& in) {
      return procedures::timed_result{append(in).output, slow_us_};
    };
    c_.defaults.procedures = std::make_shared<procedures::table>(
      procedures::table{{"append", append}, {"dawdle", dawdle}});
  }

  void found(std::size_t nodes = 3) {
    c_.found(nodes);
    c_.world.watch_no_more(); // Its checks know the simulator's own procedure only.
    leader_ = c_.leader();
    session_ = open();
  }
  kv::session_id open() {
    const auto said = c_.ask<kv::reply>(leader_, kv::request{kv::open_session_request{}});
    return std::get<kv::session_opened>(said.value()).session;
  }

  /// Asks without waiting. `answered_` has the labels in the order of the answers.
  slot& send(sim::world::question what, const std::string& label) {
    auto& out = slots_.emplace_back();
    c_.world.ask(leader_, std::move(what), [this, &out, label](const reply_body& said) {
      out = said;
      answered_.push_back(label);
    });
    return out;
  }
  kv::store_request request(const std::string& name, const std::string& input) {
    return kv::procedure_request{session_, ++sequence_, 1, {name, input}};
  }
  slot& call(const std::string& name, const std::string& input) {
    return send(request(name, input), name + ' ' + input);
  }
  slot& put(const std::string& key, const std::string& value, kv::session_id in = {}) {
    const kv::session_write what{in ? in : session_, ++sequence_, 1, kv::put{key, value, {}}};
    return send(kv::request{kv::make_write_request(what)}, "put " + key + ' ' + value);
  }

  /// The answer, or the name of the error with its sentence.
  std::string said(const slot& of) {
    if (!c_.comes_true([&] { return of.has_value(); }))
      return "nothing";
    if (const auto* plain = std::get_if<kv::reply>(&*of))
      return std::holds_alternative<error>(*plain) ? to_string(std::get<error>(*plain)) : "written";
    const auto& answer = std::get<kv::procedure_reply>(std::get<kv::store_reply>(*of)).output;
    const std::string text{answer.text.view()};
    return answer.failure == errc::none ? text : to_string(make_error(answer.failure, text));
  }

  cluster c_;
  std::size_t leader_ = 0;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  std::deque<slot> slots_;
  std::vector<std::string> answered_;
  std::uint64_t runs_ = 0;
  std::uint64_t slow_us_ = 10'000;
};

TEST_F(a_called_leader, builds_on_calls_that_arent_applied) {
  found();
  call("append", "k");
  call("append", "k");
  const auto& third = call("append", "k");
  EXPECT_EQ(runs_, 3U) << "before any of them is committed";
  EXPECT_EQ(said(third), "+++");
  EXPECT_EQ(runs_, 3U);
}

TEST_F(a_called_leader, holds_back_writes_of_the_keys_that_a_call_waits_for) {
  found();
  const auto second = open();
  const auto third = open();
  put("k", "before");
  const auto& called = call("append", "k");
  put("k", "after", second);
  const auto& last = put("unrelated", "behind its session's", second);
  put("unrelated", "free", third);
  EXPECT_EQ(said(called), "before+");
  EXPECT_EQ(said(last), "written");
  EXPECT_THAT(answered_, ElementsAre("put k before", "put unrelated free", "append k",
                                     "put k after", "put unrelated behind its session's"));
}

TEST_F(a_called_leader, lets_neither_calls_nor_writes_of_one_key_starve) {
  found();
  constexpr std::size_t pairs = 100;
  for (std::size_t i = 0; i < pairs; ++i) {
    put("k", "x");
    call("append", "k");
    c_.world.run_for(sim::ms(1));
  }
  EXPECT_GT(answered_.size(), pairs * 3 / 2) << "while more of both were coming";
  EXPECT_TRUE(c_.comes_true([&] { return answered_.size() == 2 * pairs; }));
  EXPECT_LE(runs_, 2 * pairs);
}

TEST_F(a_called_leader, runs_a_repeated_call_once_wherever_the_first_one_is) {
  found();
  put("k", "x");
  const auto what = request("append", "k");
  const auto& first = send(what, "");
  const auto& while_it_waits = send(what, "");
  EXPECT_EQ(said(first), "x+");
  EXPECT_EQ(said(while_it_waits), "x+");
  const auto runs = runs_;
  c_.world.crash(leader_, true);
  leader_ = c_.leader();
  EXPECT_EQ(said(send(what, "")), "x+");
  EXPECT_EQ(runs_, runs);
}

TEST_F(a_called_leader, runs_again_what_has_built_on_a_refused_call) {
  found();
  send(kv::store_request{kv::procedure_request{session_, 2, 2, {"append", "other"}}}, "");
  send(kv::store_request{kv::procedure_request{session_, 1, 1, {"append", "k"}}}, "given up");
  sequence_ = 2;
  EXPECT_EQ(said(call("append", "k")), "+");
  EXPECT_EQ(runs_, 4U);
}

TEST_F(a_called_leader, refuses_what_waits_when_it_is_deposed) {
  found();
  c_.world.net().split({leader_}, 3);
  const auto& proposed = put("k", "x");
  const auto& called = call("append", "k");
  const auto& held = put("k", "y");
  EXPECT_THAT(said(proposed), HasSubstr("outcome_unknown"));
  EXPECT_THAT(said(called), HasSubstr("no_leader"));
  EXPECT_THAT(said(held), HasSubstr("no_leader"));
}

TEST_F(a_called_leader, refuses_at_once_when_too_much_waits) {
  found();
  const std::string key(limits::key_bytes_max, 'k');
  put(key, "x");
  const slot* last = nullptr;
  for (std::size_t i = 0; i <= limits::procedure_backlog_bytes_max / key.size(); ++i)
    last = &send(request("append", key), "");
  ASSERT_TRUE(*last);
  EXPECT_THAT(said(*last), HasSubstr("overloaded"));
}

TEST_F(a_called_leader, lets_others_pass_the_calls_of_a_slow_procedure) {
  found();
  auto& node = *c_.world.at(leader_).node; // Asked directly, so that all come within one turn.
  for (std::uint64_t token = 1; token <= 10; ++token)
    node.request(request_token{~token}, request("dawdle", "slow"));
  node.request(request_token{~std::uint64_t{0}}, request("append", "fast"));
  EXPECT_EQ(runs_, 2U) << "one of the slow ones, and the fast one";
  for (std::uint64_t turn = 1; turn < 10; ++turn) {
    EXPECT_TRUE(node.has_pending_work());
    static_cast<void>(node.take_effects());
    EXPECT_EQ(runs_, 2 + turn);
  }
  EXPECT_FALSE(node.has_pending_work());
}

TEST_F(a_called_leader, doesnt_run_again_what_took_longer_than_an_election) {
  slow_us_ = 5'000'000;
  found();
  put("k", "x"); // So the first run doesn't count.
  EXPECT_THAT(said(call("dawdle", "k")), HasSubstr("procedure_failed: This call blocked its node"));
  EXPECT_EQ(runs_, 1U);
  EXPECT_EQ(said(call("dawdle", "k")), "x+") << "other calls of it run";
  const auto slow = c_.world.at(leader_).node->slow_procedures();
  ASSERT_EQ(slow.size(), 1U);
  EXPECT_EQ(slow[0].name, "dawdle");
  EXPECT_EQ(slow[0].slow_runs, 2U);
  EXPECT_EQ(slow[0].longest_ms, 5'000U);
}

TEST_F(a_called_leader, with_full_memory_takes_only_calls_that_add_nothing) {
  c_.defaults.memory_limit_bytes = 10'000;
  found();
  EXPECT_EQ(said(put("ballast", std::string(10'000, 'x'))), "written");
  EXPECT_THAT(said(call("append", "k")), HasSubstr("memory_full"));
  const kv::session_write erasure{session_, ++sequence_, 1, kv::erase{"ballast", {}}};
  EXPECT_EQ(said(send(kv::request{kv::make_write_request(erasure)}, "")), "written");
  EXPECT_EQ(said(call("append", "k")), "+") << "the refused one has left nothing";
}

TEST_F(a_called_leader, without_the_procedure_names_those_that_have_it) {
  const auto all = std::exchange(c_.defaults.procedures, nullptr);
  found();
  const auto other = c_.follower();
  c_.world.at(other).options.procedures = all;
  c_.restart(other);
  c_.world.run_for(sim::seconds(2));
  ASSERT_EQ(c_.leader(), leader_);
  EXPECT_THAT(
    said(call("append", "k")),
    testing::AllOf(HasSubstr("unknown_procedure"),
                   HasSubstr("These nodes have it: " + c_.world.at(other).options.name + '.')));
  EXPECT_THAT(said(call("misspelt", "k")), HasSubstr("No other member"));
  c_.world.at(other).options.procedures = nullptr;
  c_.restart(other);
  c_.world.run_for(sim::seconds(4));
  EXPECT_THAT(said(call("append", "k")), HasSubstr("No other member"));
}

TEST_F(a_called_leader, runs_nothing_while_a_member_wouldnt_know_the_entry) {
  c_.defaults.versions.feature_level = 3;
  found();
  EXPECT_THAT(said(call("append", "k")),
              HasSubstr("feature_level_too_low: procedures need feature level 4"));
  EXPECT_EQ(runs_, 0U);
}

TEST_F(a_called_leader, fails_a_call_that_has_crashed_the_previous_leader) {
  std::vector<node_mail> reports;
  const auto crash = [&](procedures::execution_context& in) {
    ++runs_;
    reports = in.fault_report(true);
    return procedures::timed_result{std::string{}, 1};
  };
  c_.defaults.procedures = std::make_shared<procedures::table>(procedures::table{{"crash", crash}});
  found();
  const auto asked = request("crash", "");
  c_.world.net().split({leader_}, 3); // A crashed leader replicates no result.
  send(asked, "first");
  c_.world.run_for(sim::ms(20));
  c_.world.crash(leader_, true);
  c_.world.net().mend();
  ASSERT_EQ(reports.size(), 2U);
  for (const auto& report : reports)
    c_.world.net().send(report);
  leader_ = c_.leader();
  EXPECT_THAT(said(send(asked, "retry")),
              HasSubstr("procedure_failed: This call crashed the node"));
  EXPECT_EQ(runs_, 1U);
  EXPECT_EQ(c_.world.at(leader_).node->faulty_procedures().size(), 1U);
}

TEST_F(a_called_leader, runs_a_procedure_without_retry_once_whenever_the_leader_is_lost) {
  c_.defaults.procedures_without_retry = {"append"};
  found();
  std::set<bool> outcomes;
  for (int events = 0; events < 60; ++events) {
    const auto key = "k" + std::to_string(events);
    const auto asked = request("append", key);
    runs_ = 0;
    send(asked, "first");
    for (int i = 0; i < events; ++i)
      c_.world.step();
    const auto lost = leader_;
    c_.world.crash(lost, true);
    leader_ = c_.leader();
    const auto reply = said(send(asked, "retry"));
    const bool has_written = reply == "+";
    EXPECT_TRUE(has_written || reply.find("not retried") != std::string::npos) << reply;
    EXPECT_LE(runs_, 1U) << events;
    EXPECT_EQ(c_.get(key).value.has_value(), has_written) << events;
    EXPECT_EQ(said(send(asked, "second retry")), reply);
    outcomes.insert(has_written);
    c_.world.start(lost);
    ASSERT_TRUE(c_.settles());
    leader_ = c_.leader();
  }
  EXPECT_EQ(outcomes.size(), 2U) << "the crashes fall both inside and outside of the call";
}

TEST_F(a_called_leader, refuses_a_procedure_without_retry_below_its_feature_level) {
  c_.defaults.procedures_without_retry = {"append"};
  c_.defaults.versions.feature_level = 4;
  found();
  EXPECT_THAT(said(call("append", "k")), HasSubstr("need feature level 5"));
}

} // namespace
} // namespace quorate::driver
