// Fields added to a message after its release: which peers receive them, and how unknown fields are
// skipped.
#include "runtime/wire/late_fields.hpp"

#include "runtime/wire/forwarding.hpp"
#include "tests/wire/two_ends.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace quorate::wire {
namespace {

using namespace std::string_literals;

/// A hypothetical message of a future release.
struct extended_message {
  std::uint16_t size = 3;
  bool is_whole = true; ///< A late field whose default isn't zero.
  std::string note;     ///< Another late field.
};

template <class Visitor>
void late_fields(Visitor& f, extended_message& x) {
  f(1, x.is_whole);
  f(4, x.note);
}

using extended_call = call<std::variant<kv::read_request, extended_message>>;

extended_call make_extended_call(bool whole, std::string note) {
  return {call_id{1}, extended_message{3, whole, std::move(note)}};
}

std::string encoded_late_fields_of(const extended_call& x) {
  std::string out;
  write_late_fields(out, x);
  return out;
}

/// Decodes the late fields of an `extended_message`, and returns their values as text, or the
/// error.
std::string decode_late_fields_as_text(std::string_view tail) {
  auto decoded = make_extended_call(true, {});
  base::decoder f{tail};
  const auto fields = late_field_reader::parse(f);
  if (!fields)
    return to_string(fields.error());
  if (const auto done = fields->read(decoded); !done)
    return to_string(done.error());
  const auto& got = std::get<extended_message>(decoded.content);
  return (got.is_whole ? "whole " : "part ") + got.note;
}

frame make_frame_with_extra_bytes(const message& x, const std::string& tail) {
  const auto payload = frame_of(x).substr(frame_header_bytes);
  return {kind_of(x), version_minor, shared_bytes{payload + tail}};
}

node_status make_status_with_late_fields() {
  node_status x;
  x.waits_for = make_error(errc::no_leader, "It waits.");
  x.serves = {{"etcd", "http://b:2379"}, {"http", "b:80"}};
  return x;
}

TEST(late_fields, round_trip_inside_a_variant_in_a_call) {
  EXPECT_EQ(decode_late_fields_as_text(encoded_late_fields_of(make_extended_call(false, "new"))),
            "part new");
  EXPECT_EQ(decode_late_fields_as_text(encoded_late_fields_of(make_extended_call(true, "new"))),
            "whole new");
  EXPECT_EQ(encoded_late_fields_of({call_id{1}, kv::read_request{}}), "")
    << "the other alternative has none";
}

TEST(late_fields, take_no_bytes_at_their_default_values) {
  EXPECT_EQ(encoded_late_fields_of(make_extended_call(true, "")), "");
  EXPECT_EQ(encoded_late_fields_of(make_extended_call(false, "")), "\x01\x01\x00"s);
  EXPECT_EQ(encoded_late_fields_of(make_extended_call(true, "a")), "\x04\x02\x01"s + "a");
  const call<node_status> blank;
  EXPECT_EQ(frame_of(blank).substr(frame_header_bytes), fixed_fields_of(blank));
}

TEST(late_fields, that_a_build_does_not_know_are_skipped) {
  EXPECT_EQ(decode_late_fields_as_text("\x02\x01?\x04\x02\x01"s + "a" + "\xFF\x03new"), "whole a");
  for (const auto& [name, example] : examples()) {
    const auto greets = std::holds_alternative<hello>(example)
                        || std::holds_alternative<hello_ack>(example);
    const auto got = read(make_frame_with_extra_bytes(example, "\xF0\x03new\xF1\x00"s));
    ASSERT_EQ(static_cast<bool>(got), !greets) << name;
    if (got) {
      EXPECT_EQ(text_of(*got), text_of(example)) << name;
    }
  }
}

TEST(late_fields, that_are_damaged_make_a_message_malformed) {
  for (const auto& [tail, expected] : {
         std::pair{"\x00\x00"s, "the late field 0 stands behind 0"},
         {"\x05"s, "ends too early"},
         {"\x05\x03no"s, "announces 3 bytes"},
         {"\x05\x00\x05\x00"s, "the late field 5 stands behind 5"},
         {"\x05\x00\x02\x00"s, "the late field 2 stands behind 5"},
         {"\x01\x01\x07"s, "Late field 1: "},
         {"\x01\x02\x01\x01"s, "Late field 1: "},
         {"\x01\x00"s, "Late field 1: "},
       }) {
    const auto refusal = decode_late_fields_as_text(tail);
    EXPECT_EQ(refusal.rfind("malformed: ", 0), 0U) << refusal;
    EXPECT_NE(refusal.find(expected), std::string::npos) << refusal;
  }
  EXPECT_FALSE(read(make_frame_with_extra_bytes(call<node_status>{}, "\x01\x02no")));
}

TEST(late_fields, reach_the_peer_of_a_link) {
  connection ends{node_named("a"), node_named("b")};
  ends.settle();
  EXPECT_TRUE(ends.answerer.send(call<node_status>{call_id{7}, make_status_with_late_fields()}));
  ends.settle();
  const auto got = std::get<call<node_status>>(ends.dialer.take_messages().at(0)).content;
  EXPECT_EQ(got.waits_for.message, "It waits.");
  EXPECT_EQ(got.serves.size(), 2U);
}

TEST(a_forwarded_request, may_have_late_fields_that_the_last_node_does_not_know) {
  auto request = encode_for_forwarding(ops::status_request{});
  request.payload = shared_bytes{std::string{request.payload.view()} + "\x09\x03new"};
  const auto got = unwrap_request({call_id{5}, {peer_role::client, "web", request}}, true);
  ASSERT_TRUE(got) << to_string(got.error());
  EXPECT_EQ(std::get<call<ops::status_request>>(*got).id, call_id{5});
}

} // namespace
} // namespace quorate::wire
