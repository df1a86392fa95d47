// Tests the HTTP API of durable entities on a cluster in this process.
#include "service/durable/entity_server.hpp"

#include "quorate/access_control.hpp"
#include "quorate/local_cluster.hpp"
#include "runtime/base/text/base64.hpp"
#include "service/json.hpp"
#include "tests/durable/json_sample.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::service::entity_server_test {
namespace {

using json_tests::sample;
using json_tests::upload;
using testing::HasSubstr;

struct total {
  std::string key;
  int value = 0;
  QUORATE_SCHEMA("total", 1, key, value)
};
struct add {
  using reply = total;
  int amount = 0;
  QUORATE_SCHEMA("add", 1, amount)
};
struct hold {
  QUORATE_SCHEMA("hold", 1)
};
struct hidden {
  QUORATE_SCHEMA("hidden", 1)
};

result<total> add_amount(durable_entity<total>& self, const add& x) {
  if (x.amount == -1)
    return refuse("too_low");
  if (x.amount == -2)
    throw std::runtime_error{"broken"};
  if (x.amount == -3)
    return make_error(errc::overloaded);
  if (x.amount == -5)
    return std::exchange(self.state(), {std::string(std::size_t{2} << 20, 'x')});
  if (x.amount == -4)
    return not_found("no_such_total");
  return self.state() = {self.key(), self->value + x.amount};
}

class entity_http : public testing::Test {
protected:
  static local_cluster start_cluster() {
    local_cluster_options options;
    options.nodes = 1;
    return local_cluster::start(options).value();
  }
  durable_behavior<total> behavior() {
    return durable_behavior<total>{}
      .on<add>(add_amount)
      .on<sample>([](auto&, const sample& x) { return x; })
      .on<upload>([](auto&, const upload& x) { return x; })
      .on<hold>([this](auto&, const hold&) {
        entered.set_value();
        released.get_future().wait();
      })
      .on<hidden>([](auto&, const hidden&) {})
      .expose<add, sample, upload, hold>();
  }
  result<durable_entities> join(const durable_behavior<total>& handlers) {
    durable_options options;
    options.on_problem = [](const std::string&, const error&) {};
    return durable_entities::join(cluster.client(), "totals", handlers, options);
  }

  web::received_response send(const std::string& method, const std::string& path,
                              const std::string& body = {}, web::headers fields = {}) const {
    fields.emplace_back("Content-Type", "application/json; charset=utf-8");
    if (!login.empty())
      fields.emplace_back("Authorization", "Basic " + base::to_base64(login));
    return web::http_client{address}
      .send_request(method, path, body, fields)
      .value_or(web::received_response{});
  }
  /// Returns the body, or the status with the error's code, advice on retries, and message.
  std::string post(const std::string& path, const std::string& body,
                   const std::string& idempotency_key = {}) const {
    const auto response = send("POST", "/totals/" + path, body,
                               {{"Idempotency-Key", idempotency_key}});
    if (response.status == 200)
      return response.body.substr(0, response.body.size() - 1);
    auto out = std::to_string(response.status);
    for (const auto* field : {"code", "retry", "message"})
      out += ' ' + json::parse(response.body)["error"][field].get<std::string>();
    return out;
  }

  std::promise<void> entered;
  std::promise<void> released;
  local_cluster cluster = start_cluster();
  durable_entities totals = join(behavior()).value();
  std::unique_ptr<entity_server>
    server = entity_server::start({"127.0.0.1:0"}, cluster.client(), {{&totals}}).value();
  const std::string address = server->address();
  std::string login;
};

TEST_F(entity_http, applies_a_repeated_request_once_also_from_cpp) {
  const std::string first = R"({"key":"a/é","value":5})";
  EXPECT_EQ(post("a%2F%C3%A9/add", R"({"amount": 5})", "id"), first);
  EXPECT_EQ(post("a/%C3%A9/add", R"({"amount": "5"})", "id"), first);
  EXPECT_EQ(totals.request("a/é", add{5}, {"id"}).value().value, 5);
  EXPECT_THAT(post("a/%C3%A9/add", "{}", "id"), HasSubstr("400 invalid_argument never"));
  EXPECT_EQ(post("a/%C3%A9/add", ""), first);
}

TEST_F(entity_http, returns_each_kind_of_field_as_it_was_sent) {
  EXPECT_EQ(post("k/sample", json_tests::full_sample_json), json_tests::full_sample_json);
}

TEST_F(entity_http, accepts_bodies_as_people_send_them) {
  const std::vector<std::pair<std::string, std::string>> cases{
    {"\xEF\xBB\xBF {\r\n\t\"count\": 2}\r\n", R"("count":2,)"},
    {std::string{"{}\0", 3}, R"("count":1,)"},
    {R"({"count": 5e3})", R"("count":5000,)"},
    {R"({"count": -0.0})", R"("count":0,)"},
    {R"({"text": null, "box": null, "typo": null})", R"("count":1,)"},
    {R"({"id": 9007199254740993})", R"("id":"9007199254740993",)"},
    {R"({"weight": "1.5"})", R"("weight":1.5,)"},
    {R"({"text": 17})", R"("text":"17",)"},
    {R"({"text": "\ud83d\ude00"})", R"("text":"😀",)"},
    {R"({"text": "cut \ud83d"})", "\"text\":\"cut \xEF\xBF\xBD\","},
    {R"({"delay": 1500.25})", R"("delay":"1501",)"},
    {R"({"box": 5})", R"("box":"large",)"},
    {R"({"ports": [2, 1]})", R"("ports":[1,2],)"},
    {R"({"payment": {"0": 4}})", R"("payment":{"0":4},)"},
    {R"({"payment": {"gift-card": {}}})", R"({"code":"none"})"},
    {R"({"parts": [{}]})", R"("parts":[{"count":1,)"}};
  for (const auto& [body, expected] : cases)
    EXPECT_THAT(post("k/sample", body), HasSubstr(expected)) << body;
}

TEST_F(entity_http, names_the_field_that_is_wrong) {
  std::string recursive;
  for (int level = 0; level < 63; ++level)
    recursive.insert(0, R"({"parts":[)").append("]}");
  const std::vector<std::pair<std::string, std::string>> cases{
    {R"({"count": 2147483648})", "'count' must be an integer from -2147483648 to 2147483647."},
    {R"({"count": 1.5})", "'count' must be an integer"},
    {R"({"count": null})", "'count' must be an integer"},
    {R"({"delay": null})", "'delay' must be an integer"},
    {R"({"weight": null})", "'weight' must be a number"},
    {R"({"count": true})", "'count' must be an integer"},
    {R"({"id": 9007199254740993.0})", "'id' must be an integer"},
    {R"({"mask": -1})", "'mask' must be an integer from 0 to 18446744073709551615."},
    {R"({"mask": 18446744073709551616})", "'mask' must be an integer"},
    {R"({"tiny": 128})", "'tiny' must be an integer from -128 to 127."},
    {R"({"is_gift": "yes"})", "'is_gift' must be true or false"},
    {R"({"weight": 1e39})", "'weight' is too large"},
    {R"({"box": "huge"})", "'box' must be one of small, large."},
    {R"({"box": 1})", "'box' must be one of"},
    {R"({"Count": 1})", "'Count' doesn't exist; the fields are count, id,"},
    {R"({"parts": [{}, {"items": {"tea": []}}]})", "'parts[1].items.tea' must be an integer"},
    {R"({"grid": [[[1], true]]})", "'grid[0][0]' must be an array of 2 elements"},
    {R"({"payment": 4})", "'payment' must be an object with one of the fields 0, gift-card."},
    {R"({"ports": [1, 1]})", "duplicate element"},
    {R"({"count": 1, "count": 2})", "'count' occurs twice"},
    {R"({"parts": [{"items": {"b": 1, "a": 1, "\u0062": 2}}]})", "'parts[0].items.b' occurs twice"},
    {"[]", "The JSON value must be an object."},
    {"count=1", "line 1, column 1"},
    {"{'count': 1}", "line 1, column 2"},
    {"{\n\"count\": 1,}", "line 2"},
    {"{\"text\": \"\xE9\"}", "UTF-8"},
    {R"({"count": 1e999})", "a number exceeds"},
    {std::string{"{\0}\0", 4}, "line 1, column 2"},
    {std::string(1'000'000, '['), "128 levels"}};
  for (const auto& [body, expected] : cases)
    EXPECT_THAT(post("k/sample", body),
                testing::AllOf(HasSubstr("400 invalid_argument never"), HasSubstr(expected)));
  EXPECT_THAT(post("k/sample", recursive), HasSubstr(R"({"count":1,)"));
}

TEST_F(entity_http, takes_times_and_bytes_as_web_clients_send_them) {
  const std::vector<std::pair<std::string, std::string>> cases{
    {R"("taken": "2027-06-01T12:00:00.000Z")", R"("taken":"2027-06-01T12:00:00Z")"},
    {R"("taken": "2027-06-01 14:00:00.1234567+02:00")", R"("taken":"2027-06-01T12:00:00.123456Z")"},
    {R"("taken": "1965-01-01t00:00:00.5z")", R"("taken":"1965-01-01T00:00:00.5Z")"},
    {R"("taken": 1811851200250)", R"("taken":"2027-06-01T12:00:00.25Z")"},
    {R"("taken": null)", "'taken' must be a time"},
    {R"("taken": 1811851200)", "'taken' seems to be in seconds"},
    {R"("taken": "1811851200000")", "'taken' must be a time"},
    {R"("taken": "2027-06-01T12:00:00")", "with an offset"},
    {R"("taken": "2027-02-30T12:00:00Z")", "'taken' must be a time"},
    {R"("taken": "27-06-01T12:00:00Z")", "'taken' must be a time"},
    {R"("seen": "2027-06-01T12:00:00.000000001Z")", R"("seen":"1811851200000000001")"},
    {R"("seen": "1811851200000000001")", R"("seen":"1811851200000000001")"},
    {R"("seen": 1811851200000)", "'seen' counts units of 1/1000000000 s"},
    {R"("seen": "1811851200000")", "seems to be in another unit"},
    {R"("seen": -157766400000)", "seems to be in another unit"},
    {R"("seen": "2300-01-01T00:00:00Z")", "in the range of its type"},
    {R"("day": "1969-12-31T23:59:59.5Z")", R"("day":"-1")"},
    {R"("day": 1811851200)", R"("day":"1811851200")"},
    {R"("day": 1811851200000)", "seems to be in another unit"},
    {R"("content": "/wA=")", R"("content":"/wA=")"},
    {R"("content": "_wA")", R"("content":"/wA=")"},
    {R"("content": "not base64!")", "'content' must be base64 text"},
    {R"("digest": "/wA=")", R"("digest":[255,0])"},
    {R"("digest": [255, 0])", R"("digest":[255,0])"}};
  for (const auto& [field, expected] : cases)
    EXPECT_THAT(post("k/upload", R"({"name": "n", "owner": null, )" + field + '}'),
                HasSubstr(expected));
}

TEST_F(entity_http, refuses_a_message_without_a_required_field) {
  for (const auto* body : {"", R"({"owner": 1})", R"({"name": null, "owner": 1})"})
    EXPECT_EQ(post("k/upload", body), "400 invalid_argument never The field 'name' is missing.");
  EXPECT_THAT(post("k/upload", R"({"name": ""})"), HasSubstr("'owner' is missing"));
  EXPECT_TRUE(totals.request("k", upload{}));
}

TEST_F(entity_http, lets_the_service_authorize_a_request) {
  const auto decide = [](const entity_request& x) -> result<void> {
    const auto token = x.header("authorization");
    if (token == "broken")
      throw std::runtime_error{"broken"};
    if (token == "absent" || token == "invalid")
      return make_error(token == "absent" ? errc::not_found : errc::invalid_argument);
    if (token.empty() || token == "unreachable")
      return make_error(token.empty() ? errc::invalid_token : errc::unreachable);
    const auto subject = std::string{x.set} + ' ' + std::string{x.key} + ' '
                         + std::string{x.message};
    return token == subject ? result<void>{} : make_error(errc::permission_denied);
  };
  const auto guarded = entity_server::start({"127.0.0.1:0"}, cluster.client(), {{&totals}},
                                            {{}, decide})
                         .value();
  const auto status_with = [&](const std::string& token) {
    return web::http_client{guarded->address()}
      .send_request("POST", "/totals/a/b/add", R"({"amount": 1})",
                    {{"Content-Type", "application/json"}, {"Authorization", token}})
      ->status;
  };
  EXPECT_EQ(status_with(""), 401);
  EXPECT_EQ(status_with("totals a add"), 403);
  EXPECT_EQ(status_with("unreachable"), 503);
  EXPECT_EQ(status_with("broken"), 500);
  EXPECT_EQ(status_with("absent"), 404);
  EXPECT_EQ(status_with("invalid"), 400);
  EXPECT_EQ(status_with("totals a/b add"), 200);
  EXPECT_EQ(totals.request("a/b", add{}).value().value, 1);
}

constexpr int lane_threads = 32;
constexpr std::string_view raw_addition =
  "POST /totals/a/add HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
  "Content-Length: 12\r\n\r\n{\"amount\":1}";

TEST_F(entity_http, drops_a_request_whose_caller_leaves_while_it_waits_for_the_hook) {
  std::atomic<int> hook_calls{0};
  const auto slow = [&, is_released = released.get_future().share()](const entity_request&) {
    ++hook_calls;
    is_released.wait();
    return result<void>{};
  };
  json_port_options port{"127.0.0.1:0"};
  port.request_timeout = std::chrono::minutes{5};
  auto guarded = entity_server::start(port, cluster.client(), {{&totals}}, {{}, slow}).value();
  std::vector<web::http_client> patient;
  for (int i = 0; i < lane_threads; ++i)
    patient.emplace_back(guarded->address()).send(raw_addition);
  EXPECT_TRUE(wait_until([&] { return hook_calls == lane_threads; }));
  // The second response shows that the server has read what came before its request.
  const auto await_server = [&] {
    for (int i = 0; i < 2; ++i)
      EXPECT_EQ(web::http_client{guarded->address()}.get("/totals/a/add")->status, 405);
  };
  web::http_client half_closed{guarded->address()};
  const auto sent_at = std::chrono::steady_clock::now();
  half_closed.send(raw_addition);
  half_closed.shutdown_output();
  await_server();
  const bool was_prompt = std::chrono::steady_clock::now() - sent_at
                          < std::chrono::milliseconds{200};
  web::http_client impatient{guarded->address()};
  impatient.send(raw_addition);
  await_server();
  std::this_thread::sleep_for(std::chrono::milliseconds{250});
  impatient.shutdown_output();
  await_server();
  released.set_value();
  EXPECT_EQ(impatient.read_response()->status, 503);
  for (auto& each : patient)
    EXPECT_EQ(each.read_response()->status, 200);
  const bool is_served = half_closed.read_response()->status == 200;
  EXPECT_TRUE(is_served || !was_prompt);
  EXPECT_EQ(totals.request("a", add{}).value().value, lane_threads + (is_served ? 1 : 0));
}

TEST_F(entity_http, refuses_a_request_at_its_own_timeout_while_all_hooks_hang) {
  std::atomic<int> hook_calls{0};
  const auto hung = [&, is_released = released.get_future().share()](const entity_request&) {
    ++hook_calls;
    is_released.wait();
    return result<void>{};
  };
  json_port_options port{"127.0.0.1:0"};
  port.request_timeout = std::chrono::minutes{5};
  const auto guarded = entity_server::start(port, cluster.client(), {{&totals}}, {{}, hung})
                         .value();
  std::vector<web::http_client> held;
  for (int i = 0; i < lane_threads; ++i)
    held.emplace_back(guarded->address()).send(raw_addition);
  EXPECT_TRUE(wait_until([&] { return hook_calls == lane_threads; }));
  const auto refusal = web::http_client{guarded->address()}.send_request(
    "POST", "/totals/a/add", "{}", {{"Content-Type", "application/json"}, {"Prefer", "wait=1"}});
  EXPECT_EQ(refusal.value_or(web::received_response{}).status, 503);
  released.set_value();
}

TEST_F(entity_http, refuses_a_request_at_its_timeout_while_its_own_hook_hangs) {
  const auto hung = [is_released = released.get_future().share()](const entity_request&) {
    is_released.wait();
    return result<void>{};
  };
  json_port_options port{"127.0.0.1:0"};
  port.request_timeout = std::chrono::milliseconds{100};
  auto guarded = entity_server::start(port, cluster.client(), {{&totals}}, {{}, hung}).value();
  web::http_client caller{guarded->address()};
  caller.send(raw_addition);
  EXPECT_EQ(caller.read_response().value_or(web::received_response{}).status, 503);
  released.set_value();
  guarded.reset();
  EXPECT_EQ(totals.request("a", add{}).value().value, 0) << "The late consent has no effect.";
}

TEST_F(entity_http, counts_the_timeout_from_the_arrival) {
  const auto slow = [](const entity_request&) {
    std::this_thread::sleep_for(std::chrono::milliseconds{150});
    return result<void>{};
  };
  json_port_options port{"127.0.0.1:0"};
  port.request_timeout = std::chrono::milliseconds{100};
  const auto guarded = entity_server::start(port, cluster.client(), {{&totals}}, {{}, slow})
                         .value();
  web::http_client caller{guarded->address()};
  caller.send(raw_addition);
  EXPECT_EQ(caller.read_response()->status, 503);
  EXPECT_EQ(totals.request("a", add{}).value().value, 0);
}

TEST_F(entity_http, accepts_a_message_up_to_its_limit) {
  const auto with_text = [](std::size_t bytes) {
    return R"({"text":")" + std::string(bytes, 'x') + "\"}";
  };
  EXPECT_GT(post("k/sample", with_text(1'048'000)).size(), 1'048'000U);
  for (const std::size_t bytes : {1'049'000, 5'000'000})
    EXPECT_THAT(post("k/sample", with_text(bytes)), HasSubstr("413 value_too_large never"));
  EXPECT_THAT(post(std::string(4'097, 'k') + "/add", ""), HasSubstr("400 invalid_argument"));
}

TEST_F(entity_http, says_whether_a_retry_can_help) {
  EXPECT_EQ(post("k/add", R"({"amount": -1})"), "409 refused never too_low");
  EXPECT_THAT(post("k/add", R"({"amount": -5})"), testing::StartsWith("500 "));
  EXPECT_THAT(post("k/add", R"({"amount": -2})"), HasSubstr("500 handler_failed never"));
  EXPECT_THAT(post("k/add", R"({"amount": -3})"), HasSubstr("409 overloaded never"));
  EXPECT_EQ(post("k/add", R"({"amount": -4})"), "404 not_found never no_such_total");
  ASSERT_EQ(post("k/add", ""), R"({"key":"k","value":0})");
  cluster = start_cluster();
  EXPECT_THAT(post("k/add", ""), HasSubstr("503 shutting_down safe"));
}

TEST_F(entity_http, hides_the_text_of_an_exception_also_in_a_stored_reply) {
  for (int attempt = 0; attempt < 2; ++attempt)
    EXPECT_THAT(post("k/add", R"({"amount": -2})", "id"),
                testing::AllOf(HasSubstr("500 handler_failed"), testing::Not(HasSubstr("broken"))));
}

TEST_F(entity_http, replaces_only_the_cut_character_of_a_reply) {
  EXPECT_EQ(post("%C3%A9%C3/add", ""), "{\"key\":\"é\\ufffd\",\"value\":0}");
}

TEST_F(entity_http, reaches_only_exposed_messages) {
  for (const auto* path : {"k/hidden", "k", "/add", "k/add/"})
    EXPECT_THAT(post(path, "{}"), HasSubstr("404 not_found never")) << path;
  EXPECT_THAT(totals.request_json("k", "hidden", "{}").error().message,
              HasSubstr("it exposes add, hold, sample, upload."));
  EXPECT_EQ(send("GET", "/totals/k/add").status, 405);
  EXPECT_EQ(web::http_client{address}.send_request("POST", "/totals/k/add", "{}")->status, 415);
  EXPECT_THAT(join(durable_behavior<total>{}.expose<add>()).error().message,
              HasSubstr("no handler"));
  EXPECT_THAT(join(behavior().expose<add>()).error().message, HasSubstr("another message"));
}

TEST_F(entity_http, accepts_a_json_suffix_but_no_type_that_a_form_can_send) {
  const auto status_of = [this](const char* type) {
    return web::http_client{address}
      .send_request("POST", "/totals/k/add", "{}", {{"Content-Type", type}})
      ->status;
  };
  for (const auto* type :
       {"application/cloudevents+json", "Application/Vnd.A+JSON ; charset=utf-8"})
    EXPECT_EQ(status_of(type), 200) << type;
  for (const auto* type : {"text/plain; a=+json", "application/x-www-form-urlencoded;+json",
                           "application/x-www-form-urlencoded,+json", "application/", "+json"})
    EXPECT_EQ(status_of(type), 415) << type;
}

TEST_F(entity_http, answers_a_request_in_progress_before_it_stops) {
  auto held = std::async(std::launch::async, [this] { return post("slow/hold", ""); });
  entered.get_future().wait();
  EXPECT_THAT(post("other/add", ""), HasSubstr("other"));
  auto stopped = std::async(std::launch::async, [this] { server.reset(); });
  EXPECT_TRUE(wait_until([this] { return !web::http_client{address}.is_connected(); }));
  released.set_value();
  EXPECT_EQ(held.get(), "{}");
  stopped.get();
}

TEST_F(entity_http, follows_the_permissions_of_the_user) {
  const auto becomes = [this](int status) {
    return wait_until([&] { return send("POST", "/totals/k/add").status == status; });
  };
  ASSERT_TRUE(becomes(200));
  const access_control auth{cluster.client()};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root"));
  ASSERT_TRUE(auth.add_user("web", password_hash::of("secret").value()) && auth.add_role("web")
              && auth.grant_role("web", "web") && auth.enable());
  EXPECT_TRUE(becomes(401));
  EXPECT_EQ(send("GET", "/openapi.json").status, 401);
  login = "web:secret";
  EXPECT_THAT(post("k/add", ""), HasSubstr("403 permission_denied never"));
  const auto needed = permissions_for_shards("totals").back();
  ASSERT_TRUE(auth.grant("web", read_only({needed}).front()));
  EXPECT_EQ(send("POST", "/totals/k/add").status, 403);
  ASSERT_TRUE(auth.grant("web", needed));
  EXPECT_EQ(send("POST", "/totals/k/add").status, 200);
  login = "web:wrong";
  EXPECT_THAT(send("POST", "/totals/k/add").field("www-authenticate"), HasSubstr("Basic"));
  login = "web:secret";
  ASSERT_TRUE(auth.revoke("web", needed.keys));
  EXPECT_TRUE(becomes(403));
  ASSERT_TRUE(auth.grant("web", needed) && becomes(200));
  ASSERT_TRUE(auth.set_password("web", password_hash::of("other").value()));
  EXPECT_TRUE(becomes(401));
}

TEST_F(entity_http, describes_its_messages_in_openapi) {
  auto document = json::parse(send("GET", "/openapi.json").body);
  EXPECT_EQ(document["paths"].size(), 4U);
  EXPECT_EQ(document["paths"]["/totals/{key}/add"]["post"]["operationId"], "totals_add");
  auto& schemas = document["components"]["schemas"];
  EXPECT_EQ(written(schemas["total"]["required"]), R"(["key","value"])");
  EXPECT_EQ(schemas["totals_add_reply"]["$ref"], "#/components/schemas/total");
  EXPECT_EQ(written(schemas["upload_input"]["required"]), R"(["name","owner"])");
  EXPECT_EQ(schemas["upload"]["properties"]["taken"]["format"], "date-time");
  auto& fields = schemas["sample_input"]["properties"];
  EXPECT_EQ(fields["parts"]["items"]["$ref"], "#/components/schemas/sample_input");
  EXPECT_EQ(written(fields["box"]),
            R"({"type":"string","enum":["small","large"],"description":"Default: \"small\""})");
  EXPECT_EQ(fields["count"]["description"], "Default: 1");
  EXPECT_THAT(written(schemas), testing::Not(HasSubstr(R"("default":)")));
  EXPECT_EQ(fields["id"]["type"], "string");
  EXPECT_EQ(fields["limit"]["nullable"], true);
  EXPECT_EQ(fields["delay"]["description"], R"(A duration, in units of 1/1000 s. Default: "0")");
  EXPECT_EQ(fields["items"]["additionalProperties"]["type"], "integer");
  EXPECT_EQ(fields["payment"]["oneOf"][1]["required"][0], "gift-card");
}

} // namespace
} // namespace quorate::service::entity_server_test
