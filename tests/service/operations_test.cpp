// A service's own operations: at its port, and in a `durable_world` with workers.
#include "quorate/access_control.hpp"
#include "quorate/testing/durable_world.hpp"
#include "runtime/base/text/base64.hpp"
#include "service/durable/client_state.hpp"
#include "service/durable/entity_server.hpp"
#include "service/json.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <stdexcept>

namespace operations_test {
namespace {

using namespace std::chrono_literals;
using namespace quorate::service;
using quorate::code_of;
using quorate::errc;
using quorate::result;
using testing::HasSubstr;
using testing::StartsWith;

struct tally {
  int value = 0;
  std::string caller{};
  QUORATE_SCHEMA("tally", 1, value, caller)
};
struct bump {
  using reply = tally;
  QUORATE_SCHEMA("bump", 1)
};
/// Raises a tally twice, and then does what the text says.
struct twice {
  using reply = tally;
  std::string then{};
  std::uint16_t code = 0;
  QUORATE_SCHEMA("twice", 1, then, code)
};
struct peek {
  using reply = tally;
  int value_min = 0; ///< The request waits for it.
  QUORATE_SCHEMA("peek", 1, value_min)
};
struct charge {
  using reply = int;
  int failures = 0;
  QUORATE_SCHEMA("charge", 1, failures)
};

constexpr quorate::entity_set<tally, bump, peek, charge> tallies{"tallies"};
constexpr quorate::job_queue<charge> charges{"charges"};

quorate::durable_behavior<tally> tally_behavior() {
  return quorate::durable_behavior<tally>{}
    .on<bump>([](auto& self, const bump&) {
      return self.state() = {self->value + 1, self.caller()};
    })
    .on_read<peek>([](const auto& self, const peek& x) -> result<tally> {
      if (self->value < x.value_min)
        return self.wait();
      return self.state();
    })
    .on<charge>([](auto& self, const charge& x) -> result<int> {
      if (x.failures < 100)
        self.ask(charges, x);
      return self.reply_later();
    })
    .on_reply<charge>([](auto& self, const result<int>& x) { self.template reply<charge>(x); });
}

result<tally> on_twice(operation_call& call, const twice& x) {
  const auto first = call.request(tallies["t"], bump{});
  call.set_cookie("seen", x.then, {1h});
  if (x.then == "throw")
    throw std::runtime_error{"a secret"};
  if (x.code != 0)
    return quorate::make_error(static_cast<errc>(x.code));
  return first ? call.request(tallies["t"], bump{}) : first;
}

class operation_port : public testing::Test {
protected:
  operation_port() {
    EXPECT_TRUE(sets->connect());
  }

  result<std::unique_ptr<entity_server>> start(std::vector<service_operation> operations,
                                               const access_hooks& hooks = {}) const {
    return entity_server::start({"127.0.0.1:0"}, store, {}, hooks, {{"/page", {}}},
                                {std::move(operations), service_client{sets}});
  }
  quorate::web::received_response post(const std::string& body,
                                       quorate::web::headers fields = {}) const {
    fields.emplace_back("Content-Type", "application/json");
    return quorate::web::http_client{server->address()}
      .send_request("POST", "/twice", body, fields)
      .value();
  }
  /// Returns the status, and the advice on retries.
  std::string failure_of(errc code) const {
    const auto response = post(json{{"code", std::to_underlying(code)}}.dump());
    EXPECT_EQ(response.field("set-cookie"), "");
    return std::to_string(response.status) + ' '
           + json::parse(response.body)["error"]["retry"].get<std::string>();
  }

  quorate::local_cluster cluster = quorate::start_single_node();
  quorate::client store = cluster.client();
  quorate::durable_entities host = quorate::durable_entities::join(store, tallies, tally_behavior())
                                     .value();
  std::shared_ptr<connected_sets> sets = std::make_shared<connected_sets>(
    store, std::set<std::string>{"tallies"});
  service_operation operation = service_operation::of<twice>(on_twice);
  std::unique_ptr<entity_server> server = start({operation}).value();
};

TEST_F(operation_port, takes_effect_once_per_key_and_sets_its_cookie) {
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto response = post(R"({"then": "yes"})", {{"Idempotency-Key", "k"}});
    EXPECT_EQ(response.body, "{\"value\":2,\"caller\":\"\"}\n");
    EXPECT_EQ(response.field("set-cookie"),
              "seen=yes; Path=/; Max-Age=3600; Secure; HttpOnly; SameSite=Lax");
  }
  EXPECT_THAT(post("{}").body, HasSubstr(":4,"));
}

TEST_F(operation_port, maps_errors_without_denying_earlier_effects) {
  EXPECT_EQ(failure_of(errc::refused), "409 never");
  EXPECT_EQ(failure_of(errc::not_found), "404 never");
  EXPECT_EQ(failure_of(errc::invalid_argument), "400 never");
  EXPECT_EQ(failure_of(errc::invalid_token), "401 never");
  EXPECT_EQ(failure_of(errc::permission_denied), "403 never");
  EXPECT_EQ(failure_of(errc::response_lost), "500 never");
  EXPECT_EQ(failure_of(errc::overloaded), "503 with_key");
  EXPECT_EQ(failure_of(errc::not_ready), "503 with_key");
  EXPECT_EQ(failure_of(errc::outcome_unknown), "504 with_key");
  EXPECT_THAT(post(R"({"than": 1})").body, HasSubstr("'than'"));
  for (const auto* then : {"throw", "a\r\nX-Injected: 1", "a; Domain=example.org"}) {
    const auto response = post(json{{"then", then}}.dump());
    EXPECT_EQ(response.status, 500);
    EXPECT_EQ(response.field("set-cookie"), "");
    EXPECT_THAT(response.body, testing::Not(HasSubstr("secret")));
  }
}

TEST_F(operation_port, passes_the_hooks_and_keeps_a_callers_replies_from_an_anonymous_caller) {
  const auto verify = [](const entity_request& x) -> result<std::string> {
    EXPECT_EQ(std::string{x.set} + '/' + std::string{x.key} + '/' + std::string{x.message},
              "_operations//twice");
    return std::string{x.cookie("user")};
  };
  server = start({operation}, {verify}).value();
  EXPECT_THAT(post("{}", {{"Cookie", "user=ada"}, {"Idempotency-Key", "k"}}).body,
              HasSubstr("ada"));
  EXPECT_EQ(post("{}", {{"Idempotency-Key", "k"}}).status, 400);
}

TEST_F(operation_port, needs_a_grant_if_the_cluster_has_auth) {
  quorate::access_control auth{store};
  const auto password = quorate::password_hash::of("secret").value();
  ASSERT_TRUE(auth.add_user("root", password));
  ASSERT_TRUE(auth.grant_role("root", "root"));
  ASSERT_TRUE(auth.add_user("ada", password));
  ASSERT_TRUE(auth.enable());
  const auto status_of = [this](const std::string& login) {
    return post("{}", {{"Authorization", "Basic " + quorate::base::to_base64(login)}}).status;
  };
  server = start({operation}).value();
  EXPECT_EQ(post("{}").status, 401);
  EXPECT_EQ(status_of("ada:secret"), 403);
  EXPECT_EQ(status_of("root:secret"), 200);
}

TEST_F(operation_port, completes_a_running_operation_when_it_stops) {
  std::promise<void> entered;
  server = start({service_operation::of<twice>([&](operation_call& call, const twice& x) {
             const auto address = server->address();
             const auto is_draining = [&address] {
               return !quorate::web::http_client{address}.is_connected();
             };
             entered.set_value();
             EXPECT_TRUE(quorate::wait_until(is_draining));
             return on_twice(call, x);
           })})
             .value();
  auto response = std::async(std::launch::async, [this] { return post("{}"); });
  entered.get_future().wait();
  server.reset();
  EXPECT_EQ(response.get().status, 200);
}

TEST_F(operation_port, repeats_its_reads_and_keys_its_writes_by_entity) {
  const auto bump_all = [](operation_call& call, const twice& x) {
    std::vector<std::string> keys;
    for (const char key : x.then)
      keys.emplace_back(1, key);
    EXPECT_EQ(call.request_all(tallies, keys, bump{}).size(), keys.size());
    const auto last = call.request(tallies["t"], bump{});
    return last ? call.request(tallies["t"], peek{}) : last;
  };
  server = start({service_operation::of<twice>(bump_all)}).value();
  EXPECT_THAT(post(R"({"then": "att"})", {{"Idempotency-Key", "k"}}).body, HasSubstr(":3,"));
  ASSERT_TRUE(host.request("t", bump{}));
  EXPECT_THAT(post(R"({"then": "tt"})", {{"Idempotency-Key", "k"}}).body, HasSubstr(":4,"));
}

TEST_F(operation_port, ends_its_waits_in_a_drain_and_hides_a_handlers_mistake) {
  server = start({service_operation::of<twice>([](operation_call& call, const twice& x) {
             if (x.then == "mistake")
               return result<tally>{call.request(tallies["t"], charge{100}).error()};
             return call.request(tallies["t"], peek{1}, {.timeout = 1h});
           })})
             .value();
  EXPECT_EQ(post(R"({"then": "mistake"})").status, 500);
  sets->waits->close();
  EXPECT_EQ(post("{}").status, 503);
}

TEST_F(operation_port, is_described_and_needs_a_path_of_its_own) {
  const auto document = json::parse(
    quorate::web::http_client{server->address()}.send_request("GET", "/openapi.json")->body);
  EXPECT_EQ(document["paths"]["/twice"]["post"]["operationId"], "twice");
  EXPECT_TRUE(document["components"]["schemas"].contains("twice_reply"));
  EXPECT_THAT(start({operation, operation}).error().message, StartsWith("The operation 'twice'"));
}

durable_service charging_service() {
  const auto work = [](const quorate::job& claimed, const charge& x,
                       const service_client& service) -> result<int> {
    if (static_cast<int>(claimed.attempt) <= x.failures)
      throw std::runtime_error{"The provider is down."};
    if (x.failures < 0)
      return quorate::refuse("declined");
    return service.request(tallies["receipts"], bump{}).value().value;
  };
  return durable_service{}
    .host(tallies, tally_behavior())
    .work(charges, 1, work, {.attempts_max = 3})
    .operation<charge>(
      [](operation_call& call, const charge& x) { return call.request(tallies["t"], x); })
    .configure({"twice", "off", "Adds an operation."}, [](const std::string& value, auto& service) {
      if (value == "on")
        service.template operation<twice>(on_twice);
      return result<void>{};
    });
}

TEST(durable_world, runs_jobs_with_their_retries_refusals_and_dead_letters) {
  quorate::testing::durable_world world{charging_service()};
  EXPECT_EQ(world.request(tallies["t"], charge{}).value(), 1);
  EXPECT_EQ(code_of(world.request(tallies["t"], charge{-1})), errc::refused);
  EXPECT_TRUE(world.problems().empty());
  const auto retried = world.start_request(tallies["t"], charge{2});
  EXPECT_TRUE(retried.is_waiting());
  world.advance(3s);
  EXPECT_EQ(retried.get().value(), 2);
  EXPECT_EQ(world.call(charge{2}).value(), 3); // The clock advances while an operation waits.
  EXPECT_THAT(world.call(charge{3}).error().message, HasSubstr("job_rejected"));
  EXPECT_EQ(world.state(tallies, "receipts")->value, 3);
}

TEST(durable_world, applies_options_and_passes_the_caller_to_an_operation) {
  EXPECT_EQ(code_of(quorate::testing::durable_world{charging_service()}.call(twice{})),
            errc::invalid_argument);
  quorate::testing::durable_world world{charging_service(), {{"twice", "on"}}};
  world.set_caller("ada");
  EXPECT_EQ(world.call(twice{"yes"})->caller, "ada");
  EXPECT_EQ(world.cookies.at("seen"), "yes");
  EXPECT_EQ(code_of(world.call(twice{"throw"})), errc::handler_failed);
  EXPECT_THAT(world.problems().at(0).message, HasSubstr("a secret"));
}

} // namespace
} // namespace operations_test
