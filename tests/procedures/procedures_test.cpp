// Tests procedures through the public API, on clusters with real threads.
#include "quorate/quorate.hpp"
#include "tests/actors/real_time.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

std::string next_id_procedure(procedure_call& call) {
  auto next = std::to_string(std::stoull(call.get("id").value_or("0")) + 1);
  call.put("id", next);
  return next;
}

local_cluster start_cluster_with_procedures(procedure_table procedures, std::uint32_t nodes = 1) {
  local_cluster_options options;
  options.nodes = nodes;
  options.policy.target_members = nodes;
  options.deadline = patience;
  options.procedures = std::move(procedures);
  options.procedures["next_id"] = next_id_procedure;
  auto out = local_cluster::start(options).value();
  EXPECT_TRUE(out.wait_for_members(nodes, patience));
  return out;
}

std::string result_or_error_text(const result<procedure_result>& x) {
  return x ? x->answer : to_string(x.error());
}

TEST(a_procedure, supports_blocking_future_and_callback_calls) {
  auto cluster = start_cluster_with_procedures({});
  auto client = cluster.client();
  const auto first = client.call("next_id", "");
  ASSERT_EQ(result_or_error_text(first), "1");
  EXPECT_EQ(first->at, client.get("id")->value().revision);
  EXPECT_EQ(result_or_error_text(client.async_call("next_id", "").get()), "2");
  std::promise<std::string> third;
  client.call("next_id", "",
              [&](const result<procedure_result>& x) { third.set_value(result_or_error_text(x)); });
  EXPECT_EQ(third.get_future().get(), "3");
}

TEST(a_procedure, takes_effect_once_for_each_call_while_leaders_die) {
  auto cluster = start_cluster_with_procedures({}, 3);
  std::atomic<bool> enough = false;
  std::vector<std::future<std::vector<std::string>>> callers;
  callers.reserve(8);
  for (int i = 0; i < 8; ++i)
    callers.push_back(std::async(std::launch::async, [&, client = cluster.client()]() mutable {
      std::vector<std::string> out;
      while (!enough)
        out.push_back(result_or_error_text(client.call("next_id", "")));
      return out;
    }));
  auto client = cluster.client();
  std::vector<std::string> ids;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 20; ++i)
      ids.push_back(result_or_error_text(client.call("next_id", "")));
    for (const auto& name : cluster.running())
      if (cluster.status(name)->leads) {
        EXPECT_TRUE(cluster.kill(name));
        EXPECT_TRUE(cluster.restart(name));
        break;
      }
  }
  enough = true;
  for (auto& each : callers)
    for (auto& id : each.get())
      ids.push_back(std::move(id));
  const std::set<std::string> different{ids.begin(), ids.end()};
  EXPECT_EQ(different.size(), ids.size());
  EXPECT_EQ(client.get("id")->value().value, std::to_string(ids.size()));
}

TEST(a_procedure, reads_its_own_writes_but_compares_the_previous_state) {
  const auto look = [](procedure_call& call) {
    call.put("job/2", "new");
    call.erase("job/1");
    std::string out = call.get("job/1").value_or("gone");
    for (const auto& [key, value] : call.range(prefix("job/"), 2))
      out.append(' ' + key).append('=' + value);
    return out + (call.holds(is_present("job/1")) && call.holds(is_absent("job/2")) ? " held" : "");
  };
  auto cluster = start_cluster_with_procedures({{"look", look}});
  auto client = cluster.client();
  for (const auto* key : {"job/1", "job/3", "job/4"})
    ASSERT_TRUE(client.put(key, "old"));
  EXPECT_EQ(result_or_error_text(client.call("look", "")), "gone job/2=new job/3=old held");
  EXPECT_FALSE(*client.get("job/1"));
}

TEST(a_procedure, attaches_keys_to_a_lease) {
  const auto hang = [](procedure_call& call) {
    call.put("key", "x", lease_id{7});
    return "";
  };
  auto cluster = start_cluster_with_procedures({{"hang", hang}});
  auto client = cluster.client();
  EXPECT_THAT(result_or_error_text(client.call("hang", "")), HasSubstr("lease_unknown"));
  ASSERT_TRUE(client.grant(1h, lease_id{7}));
  ASSERT_TRUE(client.call("hang", ""));
  EXPECT_TRUE(*client.get("key"));
  ASSERT_TRUE(client.revoke(lease_id{7}));
  EXPECT_FALSE(*client.get("key"));
}

// -- failures that affect only their own call -----------------------------------------------------

/// Recursively follows keys whose values name other keys, with a large stack frame per level.
std::string follow_links(procedure_call& call,
                         const std::string& key) { // NOLINT(misc-no-recursion)
  volatile char frame[4'096] = {};
  const auto next = call.get(key).value_or(key);
  const auto out = next.empty() ? key : follow_links(call, next);
  return frame[0] == 0 ? out : std::string{};
}

struct failure_case {
  procedure body;
  const char* expected_error;
};

template <class Steps>
procedure make_procedure(const Steps& steps) {
  return [steps](procedure_call& call) {
    steps(call);
    return "done";
  };
}

std::vector<failure_case> limit_violations() {
  const std::string large(std::size_t{2} << 20, 'x');
  return {
    {make_procedure([](auto& call) { follow_links(call, "circle"); }),
     "procedure_failed: The procedure used more"},
    {make_procedure([](auto& call) {
       while (!call.get("never")) {
         // nop
       }
     }),
     "too_many_keys: A procedure looks at 10000 keys"},
    {make_procedure([](auto& call) {
       for (int i = 0; i < 128; ++i)
         call.put(std::to_string(i), "");
     }),
     "too_many_keys: A procedure writes 128 keys"},
    {make_procedure([large](auto& call) {
       call.put("a", large);
       call.put("b", large);
     }),
     "value_too_large: A procedure writes"},
    {make_procedure([large](auto& call) {
       call.put("a", large);
       while (call.get("a")) {
         // nop
       }
     }),
     "response_too_large: A procedure reads"},
    {make_procedure([large](auto& call) { call.put("a", large + 'x'); }), "value_too_large"},
    {make_procedure([](auto& call) { call.range(prefix(""), 1'001); }), "invalid_argument"},
    {make_procedure([](auto& call) {
       try {
         call.put("", "x");
       } catch (...) {
         return; // The call fails even though the exception is caught.
       }
     }),
     "key_empty"},
    {[](procedure_call&) { return std::string((16 << 10) + 1, 'x'); }, "response_too_large"},
  };
}

TEST(a_procedure, that_fails_writes_nothing_and_affects_no_other_call) {
  auto cases = limit_violations();
  cases.push_back({make_procedure([](auto&) { throw std::runtime_error{"no stock"}; }),
                   "procedure_failed: The procedure threw an exception: no stock"});
  cases.push_back({make_procedure([](auto&) { throw 7; }), "procedure_failed"});
  cases.push_back({[](procedure_call&) { return make_error(errc::not_leader, "Its own."); },
                   "not_leader: Its own."});
  cases.push_back(
    {[](procedure_call&) { return make_error(errc::outcome_unknown, "It is known."); },
     "procedure_failed: It is known."});
  const auto misbehave = [&cases](procedure_call& call) {
    call.put("written", "x");
    return cases.at(std::stoul(call.input())).body(call);
  };
  auto cluster = start_cluster_with_procedures({{"misbehave", misbehave}});
  auto client = cluster.client();
  for (std::size_t i = 0; i < cases.size(); ++i) {
    auto wrong = client.async_call("misbehave", std::to_string(i));
    auto right = client.async_call("next_id", "");
    EXPECT_THAT(result_or_error_text(wrong.get()), testing::StartsWith(cases[i].expected_error));
    EXPECT_EQ(result_or_error_text(right.get()), std::to_string(i + 1));
  }
  EXPECT_EQ(client.status()->keys, 1U);
}

TEST(a_procedure, cannot_make_blocking_client_calls) {
  std::optional<client> inner_client;
  const auto recurse = [&inner_client](procedure_call&) {
    return result_or_error_text(inner_client->call("recurse", "")) + '\n'
           + result_or_error_text(inner_client->async_call("recurse", "").get());
  };
  auto cluster = start_cluster_with_procedures({{"recurse", recurse}});
  inner_client = cluster.client();
  EXPECT_THAT(result_or_error_text(inner_client->call("recurse", "")),
              testing::MatchesRegex(
                "invalid_argument: A procedure must not make blocking calls.*\ninvalid_argument: A "
                "procedure must not make blocking calls.*"));
}

TEST(a_procedure, that_is_slow_appears_in_diagnostics_and_metrics) {
  node_options options;
  options.name = "n1";
  options.in_memory = true;
  options.listen = "127.0.0.1:0";
  options.procedures["nap"] = make_procedure([](auto&) { std::this_thread::sleep_for(60ms); });
  auto alone = node::start(options).value();
  ASSERT_TRUE(alone.provision());
  EXPECT_EQ(result_or_error_text(alone.client().call("nap", "")), "done");
  const auto slow = alone.diagnostics()->slow_procedures;
  ASSERT_EQ(slow.size(), 1U);
  EXPECT_EQ(slow[0].name, "nap");
  EXPECT_GE(slow[0].longest_ms, 60U);
  using testing::Field;
  EXPECT_THAT(alone.status()->counters,
              testing::Contains(testing::AllOf(Field(&counter::name, "procedure_us_total"),
                                               Field(&counter::label, "nap"),
                                               Field(&counter::value, testing::Ge(60'000U)))));
}

TEST(procedures, need_valid_names_functions_and_input_sizes) {
  local_cluster_options options;
  options.procedures = {{"two words", next_id_procedure}};
  EXPECT_THAT(options.validate().error().message, HasSubstr("procedures: each has a name of"));
  options.procedures = {{"nothing", nullptr}};
  EXPECT_THAT(options.validate().error().message, HasSubstr("nothing is an empty function"));
  auto cluster = start_cluster_with_procedures({});
  auto client = cluster.client();
  EXPECT_THAT(result_or_error_text(client.call("", "")), HasSubstr("invalid_argument"));
  EXPECT_THAT(result_or_error_text(client.call("next_id", std::string((2 << 20) + 1, 'x'))),
              HasSubstr("value_too_large"));
}

/// A test object that writes to the store from its destructor.
struct put_on_destruction {
  procedure_call& call;
  ~put_on_destruction() {
    call.put("audit", "called");
  }
};

TEST(a_procedure, that_exceeds_a_limit_may_use_the_store_in_its_destructors) {
  const auto unwinding = [](procedure_call& call) {
    const put_on_destruction record{call};
    call.put("", "an empty key");
    return std::string{};
  };
  const auto catching = [](procedure_call& call) {
    const put_on_destruction record{call};
    try {
      call.put("", "an empty key");
    } catch (...) {
      return std::string{"caught"};
    }
    return std::string{};
  };
  const auto throwing = [](procedure_call& call) -> std::string {
    struct invalid_cleanup {
      procedure_call& call;
      ~invalid_cleanup() {
        call.erase("");
      }
    };
    const invalid_cleanup cleanup{call};
    throw std::runtime_error{"first"};
  };
  auto cluster = start_cluster_with_procedures(
    {{"unwinding", unwinding}, {"catching", catching}, {"throwing", throwing}});
  auto client = cluster.client();
  for (const char* name : {"unwinding", "catching", "throwing"})
    EXPECT_EQ(client.call(name, "").error().code, errc::key_empty) << name;
  EXPECT_FALSE(client.get("audit").value());
}

TEST(a_transaction, beyond_the_size_of_an_entry_is_refused_in_process) {
  auto cluster = start_cluster_with_procedures({}, 3);
  const auto puts_of_a_mebibyte = [](int count) {
    txn out;
    for (int i = 0; i < count; ++i)
      out.then.emplace_back(put_request{std::to_string(i), std::string(1 << 20, 'x')});
    return out;
  };
  EXPECT_TRUE(cluster.client().run(puts_of_a_mebibyte(15)));
  for (const int count : {16, 70})
    EXPECT_EQ(cluster.client().run(puts_of_a_mebibyte(count)).error().code, errc::value_too_large);
}

} // namespace
} // namespace quorate
