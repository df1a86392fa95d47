// The OpenAPI documents agree with the servers: a random request that fits its schema is accepted,
// and each response fits its schema.
#include "runtime/base/random.hpp"
#include "runtime/base/text/base64.hpp"
#include "service/durable/entity_server.hpp"
#include "service/queues/queue_server.hpp"
#include "tests/durable/json_sample.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/service/json_client.hpp"
#include "tests/support/json_schema.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

namespace quorate::service::openapi_test {
namespace {

using document = nlohmann::json;
using testing::IsEmpty;

/// Has each kind of field whose values OpenAPI can describe exactly.
struct tree {
  using reply = tree;
  std::int16_t count = 7;
  std::uint64_t id = 0;
  bool is_leaf = true;
  double weight = 0.5;
  json_tests::size box = json_tests::size::large;
  std::optional<json_tests::size> lid{};
  std::optional<std::optional<std::string>> note{};
  std::optional<std::variant<int, json_tests::gift_card>> payment{};
  std::optional<json_tests::upload> photo{};
  std::map<std::string, std::pair<float, float>> points{};
  std::vector<tree> children{};
  QUORATE_SCHEMA("tree", 1, count, id, is_leaf, weight, box, lid, note, payment, photo, points,
                 children)
  QUORATE_REQUIRED(id, payment)
};
/// Has the name of another struct.
struct other_card {
  int number = 0;
  QUORATE_SCHEMA("gift-card", 2, number)
};
struct odd_values {
  using reply = tree;
  other_card card{};
  QUORATE_SCHEMA("odd", 1, card)
};

class openapi_document {
public:
  explicit openapi_document(const std::string& address)
    : whole_(document::parse(web::http_client{address}.send_request("GET", "/openapi.json")->body)),
      translated_{{"components", {{"schemas", whole_["components"]["schemas"]}}}} {
    translate(translated_);
  }

  const document& paths() const {
    return whole_["paths"];
  }
  std::vector<std::string> violations(const std::string& name, const document& value) const {
    auto schema = translated_;
    schema["allOf"] = document::array({{{"$ref", "#/components/schemas/" + name}}});
    return app::violations_of(schema, value);
  }
  document draw(const std::string& name, base::random& rng, int depth = 0) const {
    return draw_value(whole_["components"]["schemas"].at(name), rng, depth);
  }

private:
  /// Turns `nullable` into the form of JSON Schema.
  static void translate(document& schema) {
    if (schema.is_object() && schema.value("nullable", false))
      schema["type"] = document::array({schema.at("type"), "null"});
    if (schema.is_object())
      schema.erase("format"); // Valijson throws for a value that isn't a string.
    if (schema.is_structured())
      for (auto& child : schema)
        translate(child);
  }

  static const document& pick(const document& options, base::random& rng) {
    return options[rng.below(options.size())];
  }

  static std::string draw_string(const document& schema, base::random& rng) {
    if (schema.contains("pattern"))
      return std::to_string(rng.below(1'000'000));
    if (schema.value("format", "") == "date-time")
      return std::to_string(rng.between(1'900, 2'200)) + "-02-28T23:59:59.5-03:30";
    const std::string text = pick({"", "é\"\\", "\n,]"}, rng);
    return schema.value("format", "") == "byte" ? base::to_base64(text + '\xFF') : text;
  }

  document draw_value(const document& schema, base::random& rng, int depth) const {
    if (const auto reference = schema.value("$ref", ""); !reference.empty())
      return draw(reference.substr(reference.rfind('/') + 1), rng, depth + 1);
    for (const auto* choice : {"anyOf", "oneOf"})
      if (schema.contains(choice))
        return draw_value(pick(schema[choice], rng), rng, depth);
    if (schema.contains("enum"))
      return pick(schema["enum"], rng);
    if (schema.value("nullable", false) && rng.chance(30))
      return nullptr;
    const auto& type = schema.at("type");
    if (type == "string")
      return draw_string(schema, rng);
    if (type == "integer")
      return pick({schema["minimum"], schema["maximum"], 1}, rng);
    if (type == "number" || type == "boolean")
      return pick(type == "number" ? document{-1, 0.1, 1e30} : document{true, false}, rng);
    if (type == "object")
      return draw_object(schema, rng, depth);
    auto out = document::array();
    for (auto left = schema.value("minItems", depth < 4 ? rng.below(3) : 0); left > 0; --left)
      out.push_back(draw_value(schema["items"], rng, depth));
    return out;
  }

  document draw_object(const document& schema, base::random& rng, int depth) const {
    if (!schema.contains("properties"))
      return {{draw_string(document::object(), rng),
               draw_value(schema["additionalProperties"], rng, depth)}};
    const auto required = schema.value("required", document::array());
    auto out = document::object();
    for (const auto& [name, field] : schema["properties"].items())
      if (std::count(required.begin(), required.end(), name) != 0 || rng.chance(60))
        out[name] = draw_value(field, rng, depth);
    return out;
  }

  const document whole_;
  document translated_;
};

class openapi : public testing::Test {
protected:
  static durable_behavior<tree> behavior() {
    return durable_behavior<tree>{}
      .on<tree>([](auto&, const tree& x) { return x; })
      .on<odd_values>([](auto&, const odd_values&) {
        tree out;
        out.weight = std::numeric_limits<double>::quiet_NaN();
        out.lid = out.box = static_cast<json_tests::size>(200);
        out.photo.emplace().taken = timestamp::max();
        return out;
      })
      .expose<tree, odd_values>();
  }

  local_cluster cluster = start_single_node();
};

TEST_F(openapi, of_entities_agrees_with_the_converter) {
  const auto trees = durable_entities::join(cluster.client(), "trees", behavior()).value();
  const auto server = entity_server::start({"127.0.0.1:0"}, cluster.client(), {{&trees}}).value();
  const openapi_document described{server->address()};
  for (std::uint64_t seed = 0; seed < 150; ++seed) {
    base::random rng{seed};
    const std::string message = seed % 10 == 0 ? "odd" : "tree";
    const auto id = "trees_" + message;
    auto request = described.draw(id + "_request", rng);
    SCOPED_TRACE(request.dump());
    const auto response = post_json(server->address(), "/trees/k/" + message, request.dump());
    ASSERT_EQ(response.status, 200) << response.body;
    ASSERT_THAT(described.violations(id + "_reply", document::parse(response.body)), IsEmpty());
    // Both sides must agree on a missing field, an unknown field, and a value of another type.
    const auto field = request.empty() || rng.chance(20)
                         ? "typo"
                         : std::next(request.begin(), static_cast<int>(rng.below(request.size())))
                             .key();
    if (rng.chance(50))
      request.erase(field);
    else
      request[field] = document::array({true});
    EXPECT_EQ(post_json(server->address(), "/trees/k/" + message, request.dump()).status,
              described.violations(id + "_request", request).empty() ? 200 : 400)
      << field;
  }
}

TEST_F(openapi, of_queues_describes_each_request_and_response) {
  const auto server = queue_server::start({"127.0.0.1:0"}, cluster.client()).value();
  const openapi_document described{server.address()};
  auto unused = described.paths();
  const auto call = [&](const std::string& id, const document& request) {
    SCOPED_TRACE(request.dump());
    const auto response = post_json(server.address(), "/v1/" + id, request.dump());
    auto reply = document::parse(response.body);
    EXPECT_EQ(response.status, 200) << response.body;
    EXPECT_THAT(described.violations(id + "_request", request), IsEmpty());
    EXPECT_THAT(described.violations(id + "_reply", reply), IsEmpty()) << response.body;
    EXPECT_FALSE(described.violations(id + "_request", document::object()).empty());
    unused.erase("/v1/" + id);
    return reply;
  };
  const auto show = [&](const char* name) {
    call("job", {{"queue", "q"}, {"name", name}, {"parse_json", true}});
  };
  call("claim", {{"queue", "q"}});
  call("enqueue", {{"queue", "q"}, {"name", "a"}, {"value", {{"x", 1}}}, {"timeout_ms", 60'000}});
  call("enqueue",
       {{"queue", "q"},
        {"jobs", {{{"name", "b"}}, {{"name", "c"}}, {{"name", "d"}, {"delay_ms", 600'000}}}}});
  const auto first = call("claim", {{"queue", "q"}, {"wait_ms", 9'000}})["job"]["claim"];
  show("a");
  call("heartbeat", {{"claim", first}});
  call("complete", {{"claim", first}, {"result", {1, 2}}});
  auto rest = call("claim", {{"queue", "q"}, {"wait_ms", 9'000}, {"max_jobs", 2}})["jobs"];
  call("fail", {{"claim", rest.at(0)["claim"]}, {"error", "no"}, {"permanent", true}});
  call("refuse", {{"jobs",
                   {{{"claim", rest.at(1)["claim"]}, {"reason", "no"}},
                    {{"claim", first}, {"reason", "late"}}}}});
  for (const auto* name : {"a", "b", "c", "d", "absent"})
    show(name);
  call("cancel", {{"queue", "q"}, {"name", "d"}});
  EXPECT_EQ(unused, document::object());
}

} // namespace
} // namespace quorate::service::openapi_test
