// One table of inputs for the APIs of entities and queues, and for the console.
#include "runtime/base/text/base64.hpp"
#include "service/durable/entity_server.hpp"
#include "service/json.hpp"
#include "service/live/data_browser.hpp"
#include "service/queues/queue_server.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/service/json_client.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::service::json_apis_test {
namespace {

struct named {
  std::string kind;
  std::string name;
  QUORATE_SCHEMA("named", 1, kind, name)
  QUORATE_REQUIRED(name)
};

/// A route that takes the string `name`, and one other field.
struct named_route {
  std::string address;
  std::string path;
  std::string other_field;
};

class json_apis : public testing::Test {
protected:
  web::server serve_console() {
    web::server_options options;
    options.listen = "127.0.0.1:0";
    options.limits.body_bytes_max = std::size_t{64} << 10;
    options.on_request = [this](const web::exchange_ptr& x) { console.accept(x); };
    return web::server::start(std::move(options)).value();
  }

  local_cluster cluster = start_single_node();
  client store = cluster.client();
  durable_entities names = durable_entities::join(store, "names",
                                                  durable_behavior<named>{}
                                                    .on<named>([](auto&, const named&) {})
                                                    .expose<named>())
                             .value();
  std::unique_ptr<entity_server> entities = entity_server::start({"127.0.0.1:0"}, store, {{&names}})
                                              .value();
  queue_server queues = queue_server::start({"127.0.0.1:0"}, store).value();
  serving_state serving;
  data_browser console{store, &serving, nullptr};
  web::server console_server = serve_console();
  const std::vector<named_route> routes{
    {entities->address(), "/names/k/named", R"("kind": "states")"},
    {queues.address(), "/v1/cancel", R"("queue": "q")"},
    {console_server.address(), "/data/list", R"("kind": "failed")"}};
};

TEST_F(json_apis, read_the_same_json) {
  // `@` stands for the route's other field. An empty message stands for success.
  const std::vector<std::pair<std::string, std::string>> cases{
    {R"({@, "name": "a"})", ""},
    {"\xEF\xBB\xBF {\r\n\t@ ,\r\n\t\"name\" : \"a\"\r\n}\r\n", ""},
    {std::string{"{@, \"name\": \"a\"}\0", 17}, ""},
    {R"({@, "n\u0061me": "a,\"}:[\\"})", ""},
    {R"({@, "name": 17})", ""},
    {R"({@, "name": "cut \ud83d"})", ""},
    {R"({@, "name": "a", "name": "a"})", ""},
    {R"({@, "name": "a", "typo": null})", ""},
    {R"({@, "name": "a", "name": "b"})", "'name' occurs twice, with different values"},
    {R"({@, "name": "a", "typo": [{}]})", "The field 'typo'"},
    {R"({@, "name": null})", "'name' is missing"},
    {R"({@, "name": {}})", "'name' must be a string"},
    {"", "is missing"},
    {"[]", "object"},
    {"name=a", "line 1, column 2"},
    {"{@,\n \"name\": 'a'}", "line 2, column 10"},
    {"{@,\n\"name\": \"a\",}", "line 2, column 13"},
    {"{@, \"name\": \"a\"}\n{}", "line 2, column 1"},
    {"{@, \"name\": \"\xE9\"}", "UTF-8"},
    {R"({@, "name": 1e999})", "a number exceeds"},
    {R"({@, "name": )" + std::string(200, '['), "more than 128 levels"},
    {"\x1F\x8B\x08", "gzip"}};
  for (const auto& route : routes)
    for (auto [body, message] : cases) {
      if (const auto at = body.find('@'); at != body.npos)
        body.replace(at, 1, route.other_field);
      SCOPED_TRACE(route.path + ' ' + body);
      const auto response = post_json(route.address, route.path, body);
      EXPECT_EQ(response.status, message.empty() ? 200 : 400) << response.body;
      if (message.empty())
        continue;
      auto failure = json::parse(response.body)["error"];
      EXPECT_THAT(failure["message"].get<std::string>(), testing::HasSubstr(message));
      EXPECT_EQ(failure["retry"], "never");
    }
}

TEST_F(json_apis, have_the_same_errors) {
  const access_control auth{store};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root")
              && auth.add_user("guest", password_hash::of("secret").value()) && auth.enable());
  const web::headers guest{{"Authorization", "Basic " + base::to_base64("guest:secret")}};
  for (const auto& [address, path, other_field] : routes) {
    SCOPED_TRACE(path);
    const auto body = '{' + other_field + R"(, "name": "a"})";
    EXPECT_EQ(web::http_client{address}.send_request("GET", path)->status, 405);
    EXPECT_EQ(web::http_client{address}.send_request("POST", path, body)->status, 415);
    EXPECT_EQ(post_json(address, path, body).status, 401);
    EXPECT_EQ(post_json(address, path, body, guest).status, 403);
    EXPECT_EQ(post_json(address, "/typo", body, guest).status, 404);
    EXPECT_EQ(web::http_client{address}.send_request("GET", "/typo", {}, guest)->status, 404);
  }
  cluster = start_single_node();
  for (const auto& route : routes) {
    const auto response = post_json(route.address, route.path, "{}");
    EXPECT_EQ(response.status, 503) << route.path;
    EXPECT_EQ(response.field("retry-after"), "1");
    EXPECT_EQ(json::parse(response.body)["error"]["retry"], "safe");
  }
}

} // namespace
} // namespace quorate::service::json_apis_test
