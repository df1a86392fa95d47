// Compares the JSON of protobuf messages with that of protobuf's own converter.
#include "actors/durable/json_schema.hpp"
#include "actors/durable/json_values.hpp"
#include "actors/durable/query_input.hpp"
#include "runtime/base/random.hpp"
#include "tests/durable/bank.hpp"
#include "tests/durable/legacy.pb.h"
#include "tests/durable/type_samples.hpp"
#include "tests/support/json_schema.hpp"

#include <google/protobuf/text_format.h>
#include <google/protobuf/util/json_util.h>

namespace quorate::type_samples::protobuf_json {
namespace {

using namespace test_bank;
using detail::serialize_protobuf;
using nlohmann::json;

/// Each is a `Sample` in protobuf's text format.
constexpr const char* fragments[]{
  "an_int32: -2147483648 an_int64: -9223372036854775808 a_uint32: 4294967295",
  "an_int32: 2147483647 an_int64: 9223372036854775807",
  "uint64s: [0, 18446744073709551615] sint32s: [-2147483648, -1, 0, 2147483647]",
  "a_sint64: -9223372036854775808 fixed32s: [0, 4294967295]",
  "a_fixed64: 18446744073709551615 an_sfixed32: -2 an_sfixed64: -3",
  "a_float: 0.1 doubles: [0, -1.5, 1e300, 0.30000000000000004]",
  "a_float: -inf doubles: [nan, inf]",
  "flag: false number: 0",
  R"(flag: true text: "a\"\\\n\0 — 😀" blobs: ["", "\xff\xfe\0?"])",
  "colors: [NONE, CRIMSON, DARK, 99]",
  "by_flag { key: false } by_flag { key: true value: RED } children { key: 0 }",
  "time {} delay {} mask {} document {} wrapped {} wrapped_text {} next {}",
  "time { seconds: -62135596800 nanos: 1 } delay { nanos: -500000000 }",
  "time { seconds: 253402300799 nanos: 120000 } delay { seconds: -315576000000 }",
  R"(mask { paths: ["owner_name", "a.b_c"] } wrapped { value: -7 } wrapped_text { value: "x" })",
  "dynamic { null_value: NULL_VALUE }",
  "dynamic { list_value { values { bool_value: false } values { list_value {} } } }",
  R"(document { fields { key: "a" value { number_value: 1.5 } } })",
  R"(document { fields { key: "b" value { null_value: NULL_VALUE } } } dynamic { string_value: "1" })",
  R"(next { packed { [type.googleapis.com/test_bank.Account] { balance: 1 owner: "x" } } })",
  "packed { [type.googleapis.com/google.protobuf.Duration] { seconds: 1 nanos: 5 } }",
  "children { key: 1 value { packed { [type.googleapis.com/test_bank.Account] {} } } }",
};

Sample random_sample(base::random& rng) {
  Sample out;
  for (auto left = rng.below(5); left > 0; --left) {
    Sample part;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(
      fragments[rng.below(std::size(fragments))], &part));
    out.MergeFrom(part);
  }
  while (rng.chance(30))
    (*out.mutable_children())[static_cast<std::int64_t>(rng.below(9)) - 4] = random_sample(rng);
  return out;
}

/// A job's JSON omits the defaults.
std::string job_text_of(const Sample& sample) {
  return detail::to_job_text(detail::description_of<Sample>(), fields::write_tagged(sample))
    .value();
}

TEST(json_integers, have_no_fraction_however_small) {
  for (const auto* whole : {"50", "50.0", "5e1", "500e-1", "0.05E+3", "\"50.0\"", "\"5e1\""})
    EXPECT_EQ(api::integer_in<std::int64_t>(whole), 50) << whole;
  EXPECT_EQ(api::integer_in<std::int64_t>("-0.0e-9"), 0);
  for (const auto* fraction : {"0.5", "501e-1", "1e-400", "4503599627370497.5",
                               "5.00000000000000000001", "1e-99999999999999999999"})
    EXPECT_FALSE(api::integer_in<std::int64_t>(fraction)) << fraction;
}

TEST(protobuf_json, takes_fields_from_a_query) {
  const auto text = api::add_query_fields(durable::parse_layout(detail::description_of<Sample>()),
                                          "{}",
                                          {{"an_int32", "-1"},
                                           {"anInt64", "2"},
                                           {"flag", "true"},
                                           {"colors", "RED"},
                                           {"token", "x"},
                                           {"colors", "DARK"},
                                           {"delay", "1.5s"},
                                           {"wrappedText", "7"},
                                           {"next", R"({"flag":false})"}});
  EXPECT_EQ(from_request<Sample>(text.value())->ShortDebugString(),
            R"(an_int32: -1 an_int64: 2 flag: true colors: RED colors: DARK next { flag: false } )"
            R"(delay { seconds: 1 nanos: 500000000 } wrapped_text { value: "7" })");
}

TEST(protobuf_json, ignores_unknown_fields_on_request) {
  const auto read =
    [layout = durable::parse_layout(detail::description_of<Sample>())](api::json_source source) {
      return api::from_json(detail::json_type_of<Sample>(), layout, R"({"next": {"new": 1}})",
                            source);
    };
  EXPECT_FALSE(read(api::json_source::request));
  EXPECT_TRUE(read(api::json_source::lenient_request));
}

template <class T>
result<T> from_lenient_request(std::string_view text) {
  const auto layout = durable::parse_layout(detail::description_of<T>());
  return detail::read_reply<T>(
    api::from_json(detail::json_type_of<T>(), layout, text, api::json_source::lenient_request));
}

enum class speed { standard, express };

TEST(protobuf_json, skips_a_new_enumerator_on_request) {
  const auto* text = R"({"colors":["BLUE","RED"],"byFlag":{"true":"BLUE","false":"DARK"}})";
  EXPECT_EQ(job_text_of(from_lenient_request<Sample>(text).value()),
            R"({"colors":["RED"],"byFlag":{"false":"DARK"}})");
  EXPECT_FALSE(from_lenient_request<Sample>(R"({"colors":[{}]})"));
  for (const auto* unknown : {R"({"speed":"DRONE"})", R"({"speed":7})"}) {
    EXPECT_FALSE(from_lenient_request<Legacy>(unknown).value().has_speed());
    EXPECT_THAT(failure_of(from_request<Legacy>(unknown)), HasSubstr("must be one of SLOW, FAST"));
  }
  EXPECT_EQ(from_lenient_request<box<std::optional<speed>>>(R"({"value":"drone"})")->value,
            std::nullopt);
  EXPECT_FALSE(from_lenient_request<box<speed>>(R"({"value":"drone"})"));
}

/// protobuf 3.21 prints no defaults within an `Any`.
json without_packed_defaults(const std::string& text) {
  return json::parse(text, [](int, json::parse_event_t event, json& x) {
    if (event == json::parse_event_t::object_end && x.contains("@type")
        && x.value("balance", 0) == 0) {
      x.erase("balance");
      x.erase("owner");
    }
    return true;
  });
}

TEST(protobuf_json, equals_that_of_protobuf_and_matches_its_schema) {
  const auto& type = detail::description_of<Sample>();
  const auto schema = json::parse(api::describe_message("sample", type, type).reply_schema);
  google::protobuf::util::JsonPrintOptions with_defaults;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  with_defaults.always_print_fields_with_no_presence = true;
#else
  with_defaults.always_print_primitive_fields = true;
#endif
  base::random rng{1};
  for (int round = 0; round < 500 && !HasFailure(); ++round) {
    const auto sample = random_sample(rng);
    std::string expected;
    ASSERT_TRUE(google::protobuf::util::MessageToJsonString(sample, &expected, with_defaults).ok());
    SCOPED_TRACE(expected);
    EXPECT_EQ(without_packed_defaults(json_of(sample)), without_packed_defaults(expected));
    EXPECT_EQ(serialize_protobuf(*from_request<Sample>(expected)), serialize_protobuf(sample));
    EXPECT_EQ(serialize_protobuf(*through_job(sample)), serialize_protobuf(sample));
    EXPECT_THAT(app::violations_of(schema, json::parse(expected)), ::testing::IsEmpty());
  }
}

TEST(protobuf_json, accepts_the_other_spellings) {
  const auto sample = from_request<Sample>(
    R"({"an_int32":"1", "anInt64":2e1, "aFloat":"-0", "flag":null, "blobs":["_w"],
        "colors":["CRIMSON",-5], "time":"1970-01-01T01:00:00.5+01:00"})");
  EXPECT_EQ(job_text_of(*sample), R"({"anInt32":1,"anInt64":"20","aFloat":-0,"blobs":["/w=="],)"
                                  R"("colors":["RED","DARK"],"time":"1970-01-01T00:00:00.500Z"})");
}

TEST(protobuf_json, names_the_field_that_is_wrong) {
  const std::pair<const char*, const char*> cases[]{
    {"[]", "must be an object"},
    {R"({"next":{"typo":1}})", "'next.typo' doesn't exist; the fields are anInt32,"},
    {R"({"@unknown":"CAE="})", "doesn't exist"},
    {R"({"anInt32":2147483648})", "'anInt32' must be an integer"},
    {R"({"anInt32":1,"an_int32":2})", "occurs twice"},
    {R"({"children":{"1":{},"1":{}}})", "'children.1' occurs twice"},
    {R"({"number":1,"next":{}})", "of the oneof choice"},
    {R"({"colors":["RED","BLUE"]})", "'colors[1]' must be one of NONE, RED, DARK"},
    {R"({"anInt32":null})", "'anInt32' must be an integer"},
    {R"({"aFloat":null})", "must be a number"},
    {R"({"doubles":[null]})", "must be a number"},
    {R"({"aFloat":1e39})", "must be a number"},
    {R"({"time":"2027-01-01"})", "RFC 3339"},
    {R"({"delay":"1.5"})", "duration"},
    {R"({"packed":{"a":1}})", "'packed.@type' must be"},
    {R"({"packed":{"@type":"x/y"}})", "this process lacks"},
  };
  for (const auto& [text, problem] : cases)
    EXPECT_THAT(failure_of(from_request<Sample>(text)), HasSubstr(problem));
}

TEST(protobuf_json, of_a_job_keeps_groups_extensions_and_unknown_packed_types) {
  Legacy legacy;
  legacy.add_part()->add_sizes(-1);
  legacy.SetExtension(extra, 5);
  EXPECT_EQ(json_of(legacy), R"({"part":[{"sizes":[-1]}]})");
  EXPECT_EQ(serialize_protobuf(*through_job(legacy)), serialize_protobuf(legacy));
  Sample sample;
  sample.mutable_packed()->set_type_url("x/y");
  sample.mutable_packed()->set_value("\x08\x01");
  EXPECT_EQ(job_text_of(sample), R"({"packed":{"@type":"x/y","@unknown":"CAE="}})");
  EXPECT_EQ(serialize_protobuf(*through_job(sample)), serialize_protobuf(sample));
}

TEST(protobuf_json, of_a_job_may_have_a_newer_field) {
  EXPECT_TRUE(detail::from_job_text(detail::json_type_of<Account>(), R"({"newField":1})"));
}

TEST(protobuf_json, of_a_job_is_refused_if_it_would_change_the_message) {
  Sample sample;
  sample.mutable_dynamic()->set_number_value(NAN);
  EXPECT_THAT(failure_of(through_job(sample)), HasSubstr("NaN"));
  sample.mutable_time()->set_nanos(-1);
  EXPECT_THAT(failure_of(through_job(sample)), HasSubstr("Timestamp"));
}

TEST(protobuf_json, accepts_any_layout_and_any_input) {
  base::random rng{2};
  const auto damage = [&rng](std::string text, std::string_view alphabet) {
    for (auto left = rng.below(4); left > 0; --left)
      text[rng.below(text.size())] = alphabet[rng.below(alphabet.size())];
    return text;
  };
  const auto& type = detail::description_of<Sample>();
  for (int round = 0; round < 2'000; ++round) {
    const auto sample = random_sample(rng);
    auto schema = durable::parse_layout(damage(type.layout, "FRMPE0123#@"));
    schema.find_layout = type.find_layout;
    const auto bytes = damage(*fields::write_tagged(sample), {"\0\1\2\x0b\x0c\x7f\xff", 7});
    ASSERT_TRUE(json::accept(durable::to_api_json(schema, bytes).value_or("0")));
    api::fits_layout(schema, damage(json_of(sample), "019.-sZ\"{["));
    static_cast<void>(
      merge_layout(schema, durable::parse_layout(type), durable::layout_user::host));
  }
}

} // namespace
} // namespace quorate::type_samples::protobuf_json
