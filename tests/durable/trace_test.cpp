// The trace context of requests, messages, questions and jobs.
#include "quorate/trace.hpp"

#include "quorate/durable.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <future>
#include <mutex>
#include <stdexcept>

namespace quorate::trace_test {
namespace {

const std::string caller = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

struct step {
  int count = 0;
  QUORATE_SCHEMA("step", 1, count)
};
struct start {
  bool throws = false;
  QUORATE_SCHEMA("start", 1, throws)
};
struct reserve {
  QUORATE_SCHEMA("reserve", 1)
};
struct charge {
  QUORATE_SCHEMA("charge", 1)
};
struct ship {
  QUORATE_SCHEMA("ship", 1)
};
constexpr entity_set<step, start, reserve, ship> steps{"steps"};
constexpr job_queue<charge> charges{"charges"};

/// A request asks an entity, the reply asks a queue, and the job's reply sends a message.
class traced_saga : public testing::Test {
protected:
  durable_entities join(bool reports_calls) {
    durable_behavior<step> behavior;
    behavior
      .on<start>([](auto& self, const start& x) {
        if (x.throws)
          throw std::runtime_error{"broken"};
        self.ask(steps["stock"], reserve{});
      })
      .on<reserve>([](auto&, const reserve&) {})
      .on_reply<reserve>([](auto& self, const result<void>&) { self.ask(charges, charge{}); })
      .on_reply<charge>([](auto& self, const result<void>&) { self.send(steps["depot"], ship{}); })
      .on<ship>([this](auto& self, const ship&) {
        const std::lock_guard guard{mutex};
        shipped_in = self.traceparent();
        shipped_state = self.tracestate();
      });
    durable_options options;
    options.on_problem = [](const std::string&, const error&) {};
    if (reports_calls)
      options.on_committed_call = [this](const committed_call& call) {
        const std::lock_guard guard{mutex};
        calls.push_back(call);
      };
    return durable_entities::join(store, steps, behavior, options).value();
  }

  /// Fails the job's first attempt, completes the second, and returns the job's trace context.
  std::string run_job() {
    queue jobs{store, std::string{charges.name}};
    claim_options waiting;
    waiting.wait = std::chrono::seconds{30};
    work_options at_once;
    at_once.first_pause = {};
    const auto first = jobs.claim(waiting).value().value();
    EXPECT_TRUE(jobs.complete(first.handle, make_error(errc::unreachable), at_once).value());
    const auto second = jobs.claim(waiting).value().value();
    EXPECT_EQ(second.content.traceparent, first.content.traceparent);
    EXPECT_TRUE(jobs.complete(second.handle, std::string{}).value());
    job_state = second.content.tracestate;
    return second.content.traceparent;
  }

  template <class Condition>
  bool becomes(Condition condition) {
    return wait_until([&] {
      const std::lock_guard guard{mutex};
      return condition();
    });
  }

  std::mutex mutex;
  std::vector<committed_call> calls;
  std::optional<std::string> shipped_in;
  std::string shipped_state;
  std::string job_state;
  local_cluster cluster = start_single_node();
  client store = cluster.client();
};

TEST_F(traced_saga, passes_the_callers_context_on_unchanged) {
  const auto host = join(false);
  ASSERT_TRUE(host.request("order", start{}, {{}, {}, caller}));
  EXPECT_EQ(run_job(), caller);
  EXPECT_TRUE(becomes([this] { return shipped_in == caller; }));
  const auto keys = store.range(prefix("_quorate/")).value();
  for (const auto& entry : keys.entries) {
    if (entry.key.find("/entities/") == std::string::npos) {
      EXPECT_EQ(entry.value.find(caller), std::string::npos) << entry.key;
    }
  }
}

TEST_F(traced_saga, passes_the_tracestate_on_and_the_caller_not) {
  const auto host = join(true);
  request_options options{{}, {}, caller};
  options.tracestate = "a=1, b@c=x y";
  options.caller = "ann";
  ASSERT_TRUE(host.request("order", start{}, options));
  EXPECT_EQ(trace_id_of(run_job()), trace_id_of(caller));
  EXPECT_EQ(job_state, "a=1,b@c=x y");
  ASSERT_TRUE(becomes([this] { return calls.size() == 5; }));
  EXPECT_EQ(shipped_state, job_state);
  for (const auto& each : calls) {
    EXPECT_EQ(each.tracestate, job_state);
    EXPECT_EQ(each.traceparent.size(), traceparent_size);
    EXPECT_EQ(each.caller, each.trigger == call_trigger::request ? "ann" : "");
  }
}

TEST(tracestate, keeps_the_valid_entries_that_fit) {
  EXPECT_EQ(parse_tracestate(" a=1 ,,\tb=2,c,=3,d=,e=\n,f=\xC3\xA9"), "a=1,b=2");
  const auto longest = "a=" + std::string(tracestate_size_max - 2, 'x');
  EXPECT_EQ(parse_tracestate(longest + ",b=1"), longest);
  EXPECT_EQ(parse_tracestate(longest + "x,b=1"), "b=1");
}

TEST_F(traced_saga, ignores_an_invalid_context) {
  const auto host = join(false);
  ASSERT_TRUE(host.request("order", start{}, {{}, {}, "00-\n"}));
  EXPECT_EQ(run_job(), "");
  EXPECT_TRUE(becomes([this] { return shipped_in == ""; }));
}

TEST_F(traced_saga, reports_each_committed_call_once_as_the_child_of_its_cause) {
  const auto host = join(true);
  for (int repetition = 0; repetition < 2; ++repetition)
    ASSERT_TRUE(host.request("order", start{}, {"id", {}, caller}));
  const auto job = run_job();
  ASSERT_TRUE(becomes([this] { return calls.size() >= 5; }));
  EXPECT_FALSE(host.request("other", start{true}));
  ASSERT_TRUE(becomes([this] { return calls.size() >= 6; }));

  std::string chain;
  auto parent = caller;
  for (int link = 0; link < 5; ++link) {
    const auto next = std::find_if(calls.begin(), calls.end(),
                                   [&](const auto& x) { return x.parent == parent; });
    ASSERT_NE(next, calls.end()) << chain;
    EXPECT_EQ(trace_id_of(next->traceparent), trace_id_of(caller));
    EXPECT_EQ(next->traceparent == job, link == 2);
    chain += next->key + ' ' + next->message
             + (next->trigger == call_trigger::reply ? " reply, " : ", ");
    parent = next->traceparent;
  }
  EXPECT_EQ(chain,
            "order start, stock reserve, order reserve reply, order charge reply, depot ship, ");
  ASSERT_EQ(calls.size(), 6U);
  EXPECT_EQ(calls.back().failure.code, errc::handler_failed);
  EXPECT_EQ(calls.back().parent, "");
  EXPECT_EQ(parse_traceparent(calls.back().traceparent), calls.back().traceparent);
}

TEST_F(traced_saga, passes_the_context_to_the_report_of_a_failed_attempt) {
  queue jobs{store, "jobs"};
  job_options traced;
  traced.traceparent = caller;
  ASSERT_TRUE(jobs.add("job", {}, traced).value());
  std::promise<attempt_report> ended;
  work_options options;
  options.attempts_max = 1;
  options.on_attempt_ended = [&](const attempt_report& report) { ended.set_value(report); };
  const auto fail = [](const job& x) { return make_error(errc::unreachable, x.traceparent); };
  const auto workers = jobs.work(1, fail, options).value();
  const auto report = ended.get_future().get();
  EXPECT_EQ(report.traceparent, caller);
  EXPECT_NE(report.cause.find(caller), std::string::npos);
}

TEST(traceparent, leaves_job_options_a_literal_type) {
  constexpr job_options urgent{9}; // As programs for release 0.5.0 may declare it.
  auto options = urgent;
  EXPECT_EQ(options.traceparent.text(), "");
  options.traceparent = caller;
  EXPECT_EQ(options.traceparent.text(), caller);
  options.traceparent = "invalid";
  EXPECT_EQ(options.traceparent.text(), "");
}

TEST(traceparent, is_parsed_as_the_standard_prescribes) {
  EXPECT_EQ(parse_traceparent(caller), caller);
  EXPECT_EQ(parse_traceparent("cc" + caller.substr(2) + "-later"), caller);
  for (const auto& invalid :
       {caller + "-later", caller.substr(1), "ff" + caller.substr(2), "cc" + caller.substr(2) + "0",
        "00-4BF" + caller.substr(6), "00-" + std::string(32, '0') + caller.substr(35),
        caller.substr(0, 36) + std::string(16, '0') + "-01"})
    EXPECT_EQ(parse_traceparent(invalid), "") << invalid;
}

} // namespace
} // namespace quorate::trace_test
