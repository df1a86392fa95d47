// Tests the queues' HTTP API on a cluster in this process.
#include "service/queues/queue_server.hpp"

#include "quorate/access_control.hpp"
#include "quorate/local_cluster.hpp"
#include "quorate/queue.hpp"
#include "runtime/base/text/base64.hpp"
#include "service/json.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <optional>

namespace quorate::service {

namespace {

using testing::HasSubstr;

class queue_http : public testing::Test {
protected:
  explicit queue_http(std::uint64_t memory_limit_bytes = 0)
    : cluster(start_cluster(memory_limit_bytes)) {}

  static local_cluster start_cluster(std::uint64_t memory_limit_bytes) {
    local_cluster_options options;
    options.nodes = 1;
    options.memory_limit_bytes = memory_limit_bytes;
    return local_cluster::start(options).value();
  }

  web::received_response post_text(const std::string& path, const std::string& body) const {
    std::vector<std::pair<std::string, std::string>> headers{{"Content-Type", "Application/JSON"}};
    if (!login.empty())
      headers.emplace_back("Authorization", "Basic " + base::to_base64(login));
    return web::http_client{address}
      .send_request("POST", "/v1/" + path, body, headers)
      .value_or(web::received_response{});
  }

  json post(const std::string& path, const json& body, int expected_status = 200) const {
    const auto response = post_text(path, written(body));
    EXPECT_EQ(response.status, expected_status) << path << ": " << response.body;
    return json::parse(response.body);
  }

  json add_and_claim(const std::string& name, const std::string& queue_name = "q") const {
    post("enqueue", {{"queue", queue_name}, {"name", name}});
    return post("claim", {{"queue", queue_name}, {"wait_ms", 9'000}})["job"]["claim"];
  }

  json status_of(const std::string& name, int wait_ms = 0) const {
    return post("job", {{"queue", "q"}, {"name", name}, {"wait_ms", wait_ms}})["job"];
  }

  local_cluster cluster;
  client store = cluster.client();
  std::optional<queue_server> server = queue_server::start({"127.0.0.1:0"}, store).value();
  const std::string address = server->address();
  std::string login;
};

TEST_F(queue_http, returns_json_values_as_strings_or_on_request_as_json) {
  const std::string value = R"({"z": 1.10, "a": 123456789012345678901234567890})";
  ASSERT_EQ(post_text("enqueue", R"({"queue": "q", "name": 17, "value": )" + value + '}').body,
            R"({"added":true})");
  EXPECT_EQ(status_of("17")["value"], value);
  const auto claimed = post_text("claim", R"({"queue": "q", "wait_ms": 9e3, "parse_json": true})");
  EXPECT_THAT(claimed.body, HasSubstr("\"value\":" + value));
  auto job = json::parse(claimed.body)["job"];
  EXPECT_EQ(job["value_encoding"], "json");
  EXPECT_EQ(post("complete", {{"claim", job["claim"]}, {"result", "no JSON"}}), json::object());
  job = post("job", {{"queue", "q"}, {"name", 17}, {"parse_json", true}})["job"];
  EXPECT_EQ(job["result"], "no JSON");
  EXPECT_EQ(job["result_encoding"], "utf-8");
}

TEST_F(queue_http, lets_a_worker_refuse_a_job) {
  const auto claim = add_and_claim("a");
  post("refuse", {{"claim", claim}}, 400);
  post("refuse", {{"claim", claim}, {"reason", "declined"}});
  auto job = status_of("a");
  EXPECT_EQ(job["state"], "done");
  EXPECT_EQ(job["is_refused"], true);
  EXPECT_EQ(job["cause"], "declined");
}

TEST_F(queue_http, refuses_a_whole_batch_and_names_the_invalid_element) {
  const auto refusal = [this](const json& second, int status = 400) {
    const auto jobs = json::array({json{{"name", "a"}}, second});
    return written(post("enqueue", {{"queue", "q"}, {"jobs", jobs}}, status));
  };
  EXPECT_THAT(refusal({{"name", "b"}, {"at_ms", 1'800'000'000.5}}),
              HasSubstr("'jobs[1].at_ms' seems to be in seconds"));
  EXPECT_THAT(refusal({{"value", "b"}}), HasSubstr("'jobs[1].name' is missing"));
  EXPECT_THAT(refusal({{"name", ""}}), HasSubstr("'jobs[1].name' must have"));
  EXPECT_THAT(refusal("b"), HasSubstr("'jobs[1]' must be an object"));
  EXPECT_THAT(refusal({{"name", "b"}, {"value", std::string((1U << 20U) + 1, 'x')}}, 413),
              HasSubstr("'jobs[1].value'"));
  post("enqueue", {{"queue", "q"}, {"jobs", std::vector<json>(1'001, {{"name", "a"}})}}, 400);
  EXPECT_EQ(status_of("a"), nullptr);
}

TEST_F(queue_http, gives_each_element_of_a_batch_its_outcome) {
  EXPECT_EQ(post_text("enqueue", R"({"queue": "q", "jobs": [{"name": "a"}, {"name": "b"},
                                     {"name": "a"}, {"name": "c"}]})")
              .body,
            R"({"jobs":[{"added":true},{"added":true},{"added":false},{"added":true}]})");
  auto jobs = post("claim", {{"queue", "q"}, {"max_jobs", 10}, {"wait_ms", 9'000}})["jobs"];
  ASSERT_EQ(jobs.size(), 3U);
  EXPECT_EQ(post("cancel", {{"queue", "q"}, {"name", "b"}})["cancelled"], true);
  auto outcomes = json::array({json{{"claim", jobs[0]["claim"]}, {"result", "A"}},
                               json{{"claim", jobs[1]["claim"]}, {"result", "B"}}});
  auto recorded = post("complete", {{"jobs", outcomes}})["jobs"];
  EXPECT_EQ(written(recorded[0]), R"({"status":200})");
  EXPECT_EQ(recorded[1]["status"], 409);
  EXPECT_EQ(recorded[1]["error"]["code"], "precondition_failed");
  post("heartbeat", {{"claim", jobs[2]["claim"]}});
  outcomes = json::array({json{{"claim", jobs[2]["claim"]}, {"error", {{"code", 7}}}}});
  EXPECT_EQ(post("fail", {{"jobs", outcomes}, {"attempts", 1}})["jobs"][0]["status"], 200);
  EXPECT_EQ(status_of("a")["result"], "A");
  EXPECT_EQ(status_of("c")["cause"], R"({"code":7})");
  outcomes.push_back({{"claim", add_and_claim("d", "other")}, {"error", ""}});
  EXPECT_THAT(written(post("fail", {{"jobs", outcomes}}, 400)), HasSubstr("'jobs[1].claim'"));
  outcomes[1] = outcomes[0];
  EXPECT_THAT(written(post("fail", {{"jobs", outcomes}}, 400)), HasSubstr("repeats"));
  EXPECT_EQ(written(post("claim", {{"queue", "q"}, {"max_jobs", 1}})), R"({"jobs":[]})");
  EXPECT_EQ(written(post("complete", {{"jobs", json::array()}})), R"({"jobs":[]})");
}

TEST_F(queue_http, waits_for_a_job_that_fails_by_the_retry_policy_of_its_claim) {
  post("enqueue", {{"queue", "q"}, {"name", "hangs"}, {"timeout_ms", 100}});
  EXPECT_EQ(status_of("hangs", 20)["state"], "waiting");
  post("claim", {{"queue", "q"}, {"wait_ms", 9'000}, {"ttl_ms", 600'000}, {"attempts", 1}});
  EXPECT_TRUE(wait_until([this] { return status_of("hangs", 5'000)["state"] == "failed"; }));
}

TEST_F(queue_http, answers_a_long_poll_when_it_stops) {
  auto polling = std::async(std::launch::async, [this] {
    return post_text("claim", R"({"queue": "q", "wait_ms": 60000})");
  });
  ASSERT_TRUE(wait_until([this] { return !list_queues(store).value().empty(); }));
  server.reset();
  EXPECT_EQ(polling.get().body, R"({"job":null})");
}

TEST_F(queue_http, needs_the_permissions_of_the_queue_on_every_path) {
  const auto claim = add_and_claim("job");
  const access_control auth{store};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root"));
  for (const std::string name : {"q", "other"}) {
    ASSERT_TRUE(auth.add_user(name, password_hash::of("secret").value()) && auth.add_role(name)
                && auth.grant_role(name, name));
    for (const auto& each : permissions_for_queue(name))
      ASSERT_TRUE(auth.grant(name, each));
  }
  ASSERT_TRUE(auth.enable());
  const std::pair<std::string, json> requests[] = {
    {"job", {{"queue", "q"}, {"name", "job"}}},
    {"job", {{"queue", "q"}, {"name", "absent"}}},
    {"enqueue", {{"queue", "q"}, {"jobs", json::array({json{{"name", "new"}}})}}},
    {"claim", {{"queue", "q"}, {"max_jobs", 5}}},
    {"heartbeat", {{"claim", claim}}},
    {"complete", {{"jobs", json::array({json{{"claim", claim}}})}}},
    {"fail", {{"jobs", json::array({json{{"claim", claim}, {"error", "no"}}})}}},
    {"cancel", {{"queue", "q"}, {"name", "job"}}}};
  for (const auto& [user, status] :
       {std::pair{"", 401}, {"q:wrong", 401}, {"other:secret", 403}, {"q:secret", 200}}) {
    login = user;
    for (const auto& [path, body] : requests)
      EXPECT_EQ(post(path, body, status).contains("error"), status != 200) << user;
  }
  EXPECT_EQ(status_of("job")["state"], "done");
  login = "";
  EXPECT_THAT(post_text("job", "{}").field("www-authenticate"), HasSubstr("Basic"));
}

class queue_http_with_little_memory : public queue_http {
protected:
  queue_http_with_little_memory() : queue_http(std::uint64_t{16} << 20U) {}
};

TEST_F(queue_http_with_little_memory, reports_a_dropped_result) {
  const auto claims = json::array(
    {json{{"claim", add_and_claim("small")}},
     json{{"claim", add_and_claim("large")}, {"result", std::string(std::size_t{1} << 20U, 'x')}}});
  for (int i = 0; store.put(std::to_string(i), std::string(50'000, 'x'));)
    ++i;
  EXPECT_EQ(written(post("complete", {{"jobs", claims}})),
            R"({"jobs":[{"status":200},{"status":200,"is_result_dropped":true}]})");
  EXPECT_EQ(status_of("large")["is_result_dropped"], true);
}

} // namespace

} // namespace quorate::service
