// Codecs, schemas outside their structs, and JSON documents.
#include "quorate/nlohmann_json.hpp"
#include "runtime/base/random.hpp"
#include "runtime/schema/json_output.hpp"
#include "runtime/schema/stored_type.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/durable/type_samples.hpp"
#include "tests/durable/uuid_codec.hpp"

namespace foreign {

struct tree {
  using reply = int;
  int value = 7;
  std::vector<tree> children{};
};
struct point {
  int x = 0;
  int y = 0;
};
struct basket : std::vector<int> {
  long total = 0;
};
enum class nameless { value };

} // namespace foreign

QUORATE_SCHEMA_FOR(foreign::tree, "tree", 2, value, children)
QUORATE_SCHEMA_FOR(foreign::point, "point", 1, x)

template <>
struct quorate::codec<foreign::basket> {
  using stored = std::pair<std::vector<int>, long>;
  using reply = long;
  static constexpr std::uint32_t version = 3;

  static std::string_view name() {
    return "basket";
  }
  static result<stored> encode(const foreign::basket& x) {
    if (x.total < 0)
      return make_error(errc::invalid_argument, "The total is negative.");
    return stored{x, x.total};
  }
  static foreign::basket decode(stored x) {
    return {std::move(x.first), x.second};
  }
};

template <>
struct quorate::codec<foreign::nameless> {
  using stored = bool;
  static constexpr std::uint32_t version = 1;

  static std::string name() {
    return {};
  }
  static stored encode(foreign::nameless) {
    return false;
  }
  static foreign::nameless decode(stored) {
    return {};
  }
};

template <class T>
struct quorate::codec<std::unique_ptr<T>> {
  using stored = std::optional<T>;

  static stored encode(const std::unique_ptr<T>& x) {
    return x != nullptr ? stored{*x} : std::nullopt;
  }
  static std::unique_ptr<T> decode(stored x) {
    return x ? std::make_unique<T>(std::move(*x)) : nullptr;
  }
};

namespace quorate::type_samples::codecs {
namespace {

using boost::uuids::uuid;
using nlohmann::json;

TEST(a_codec, gives_a_type_the_bytes_and_the_json_of_its_stored_type) {
  const std::string text = "123e4567-e89b-12d3-a456-426614174000";
  const auto id = codec<uuid>::decode(text);
  EXPECT_EQ(fields::write_tagged(id).value(), fields::write_tagged(text).value());
  EXPECT_EQ(json_of(std::map<uuid, int>{{id, 1}}), "{\"" + text + "\":1}");
  EXPECT_EQ(through_job(id).value(), id);
  EXPECT_EQ(*from_request<box<std::unique_ptr<int>>>(R"({"value":5})")->value, 5);
}

TEST(a_codec, refuses_a_value_with_its_own_reason) {
  EXPECT_THAT(failure_of(from_request<box<uuid>>(R"({"value":"x"})")), HasSubstr("nvalid"));
  EXPECT_EQ(code_of(detail::from_job_text(detail::json_type_of<uuid>(), "x")),
            errc::invalid_argument);
  EXPECT_THAT(failure_of(fields::write_tagged(foreign::basket{{}, -1})), HasSubstr("is negative"));
}

TEST(a_codec, takes_precedence_over_the_methods_of_a_container) {
  static_assert(std::is_same_v<reply_to<foreign::basket>, long>);
  const auto& type = detail::description_of<foreign::basket>();
  EXPECT_EQ(through_job(foreign::basket{{1}, 450})->total, 450);
  EXPECT_EQ(durable::describe_tag(type.tag), "'basket' version 3");
  EXPECT_TRUE(type.incomplete_containers.empty());
}

TEST(a_codec, needs_a_valid_name_for_a_state) {
  auto cluster = start_single_node();
  EXPECT_THAT(failure_of(durable_entities::join(cluster.client(), "set",
                                                durable_behavior<foreign::nameless>{})),
              HasSubstr("1 to 255 bytes"));
}

struct own_tree {
  int value = 7;
  std::vector<own_tree> children{};
  QUORATE_SCHEMA("tree", 2, value, children)
};

TEST(an_external_schema, equals_a_schema_within_the_struct) {
  static_assert(std::is_same_v<reply_to<foreign::tree>, int>);
  const auto& type = detail::description_of<foreign::tree>();
  EXPECT_EQ(type.layout, detail::description_of<own_tree>().layout);
  EXPECT_EQ(type.short_layout, detail::description_of<own_tree>().short_layout);
  EXPECT_EQ(
    fields::write_tagged(*from_request<foreign::tree>(R"({"children":[{"value":1}]})")).value(),
    fields::write_tagged(own_tree{7, {{1}}}).value());
  EXPECT_TRUE(type.incomplete_schemas.empty());
  EXPECT_EQ(detail::description_of<foreign::point>().incomplete_schemas.size(), 1U);
}

TEST(a_json_document, is_a_state_and_appears_as_itself) {
  auto cluster = start_single_node();
  durable_behavior<json> behavior;
  behavior.on<box<json>>([](auto& self, const box<json>& x) {
    self->merge_patch(x.value);
    return box<json>{self.state()};
  });
  const auto host = durable_entities::join(cluster.client(), "documents",
                                           behavior.expose<box<json>>())
                      .value();
  ASSERT_TRUE(host.request("k", box<json>{{{"a", UINT64_MAX}}}));
  EXPECT_EQ(host.request_json("k", "box", R"({"value": {"b": [null, 1.0, "—"]}})")->json,
            R"({"value":{"a":18446744073709551615,"b":[null,1.0,"—"]}})");
}

TEST(a_json_document, keeps_each_kind_of_value) {
  for (const auto* text : {"null", "[]", "[[1]]", "{}", "5e-324", R"("a\n\\u0000")"}) {
    EXPECT_EQ(through_job(json::parse(text)).value(), json::parse(text));
    EXPECT_EQ(through_job(box<json>{json::parse(text)})->value, json::parse(text));
  }
  EXPECT_EQ(json_of(nlohmann::ordered_json{{"b", 1}, {"a", 2}}), R"({"b":1,"a":2})");
}

TEST(a_json_document, is_refused_if_its_text_would_change_it) {
  const auto deep = std::string(70, '[') + std::string(70, ']');
  for (const auto& each : {json::array({NAN}), json("\xff"), json::binary({1}), json::parse(deep)})
    EXPECT_EQ(code_of(fields::write_tagged(each)), errc::invalid_argument);
  EXPECT_THAT(failure_of(from_request<json>(deep)), HasSubstr("64 levels"));
  EXPECT_FALSE(from_request<raw_json>("1e999"));
  EXPECT_EQ(*from_request<raw_json>(R"( "\ud83d" )"), R"("\ufffd")");
}

TEST(a_json_document, does_not_replace_a_string) {
  EXPECT_FALSE(durable::record_of(detail::description_of<box<json>>(), "S1(value:s)"));
}

TEST(a_json_document, is_copied_to_the_output_only_if_it_is_valid) {
  base::random rng{1};
  const std::string_view alphabet = "{}[],:\"\\ \n-+.e019u\xff";
  for (int round = 0; round < 5'000; ++round) {
    std::string text = R"({"a": [-1.5e+30, 0, true, null], "\u00e9\n\"\/": {"": []}})";
    for (auto left = rng.below(3); left > 0; --left)
      text.replace(rng.below(text.size()), rng.below(2), rng.below(2),
                   alphabet[rng.below(alphabet.size())]);
    std::string copy;
    const bool is_copied = durable::append_json_value(copy, text);
    ASSERT_EQ(is_copied, json::accept(text)) << text;
    ASSERT_TRUE(!is_copied || json::parse(copy) == json::parse(text)) << text;
  }
}

TEST(json_output, has_short_escapes_but_a_stored_document_keeps_its_bytes) {
  std::string text;
  durable::append_json_string(text, "\"\\/\n\t\x01");
  EXPECT_EQ(text, R"("\"\\/\n\t\u0001")");
  std::string copy;
  ASSERT_TRUE(durable::append_json_value(copy, text));
  EXPECT_EQ(copy, text);
  EXPECT_EQ(durable::to_stored_json(text), R"("\u0022\u005c/\u000a\u0009\u0001")");
}

} // namespace
} // namespace quorate::type_samples::codecs
