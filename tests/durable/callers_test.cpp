// The callers of requests: their stored replies, and their encoding in a call.
#include "runtime/durable/callers.hpp"

#include "tests/durable/engine_fixture.hpp"

namespace quorate::durable {

namespace {

class durable_callers : public durable_engine {
protected:
  call_id send(const caller_name& caller, const std::string& id) {
    incoming_request content{id, "a", 1};
    content.caller = caller;
    const call_id call{++last_call_};
    subject->request(call, "k", std::move(content), never);
    run();
    return call;
  }
  std::string outcome_for(const caller_name& caller, const std::string& id) {
    const auto call = send(caller, id);
    settle();
    return replies[call];
  }

private:
  std::uint64_t last_call_ = 1'000;
};

TEST_F(durable_callers, get_only_their_own_reply_before_and_after_its_commit) {
  send("ann", "1");
  EXPECT_EQ(outcome_for("bob", "1"), "invalid_argument");
  restart();
  EXPECT_EQ(outcome_for("bob", "1"), "invalid_argument");
  EXPECT_EQ(outcome_for("", "1"), "invalid_argument");
  EXPECT_EQ(outcome_for("ann", "1"), "a");
  EXPECT_EQ(outcome_for(std::nullopt, "1"), "a");
  EXPECT_EQ(state_of("k"), "a");
}

TEST_F(durable_callers, do_not_get_the_reply_of_a_request_without_a_caller) {
  EXPECT_EQ(outcome_for(std::nullopt, "1"), "a");
  EXPECT_EQ(outcome_for("bob", "1"), "invalid_argument");
  EXPECT_EQ(outcome_for("", "1"), "a");
}

TEST(stored_reply, of_an_earlier_release_may_have_no_caller) {
  EXPECT_EQ(reply_for("bob", "Dr").value().view(), "Dr");
}

TEST(caller_info, of_a_relayed_call_has_the_client_whatever_that_client_claims) {
  const auto relayed = [](const caller_info& claimed) {
    return read_caller_info('R' + with_client(write_caller_info(claimed), "bob")).value();
  };
  for (const auto& claimed :
       {caller_info{}, caller_info{"bob"}, caller_info{{}, {}, false, false, "ann"},
        caller_info{{}, {detail::request_source::own_port, {{"", "ann"}}}}}) {
    auto from = relayed(claimed);
    EXPECT_TRUE(confine_to_client(from));
    EXPECT_EQ(from.name().value_or(""), "bob");
    EXPECT_TRUE(from.port.query.empty());
  }
  auto impostor = relayed({"ann"});
  EXPECT_EQ(confine_to_client(impostor).error().code, errc::permission_denied);
}

TEST(caller_info, of_a_port_has_no_client_whatever_its_query_is) {
  const caller_info sent{"ann", {detail::request_source::own_port, {{"", "bob"}}}};
  EXPECT_EQ(read_caller_info(write_caller_info(sent))->client, "");
}

TEST(caller_info, has_a_stable_format_and_refuses_an_unknown_source) {
  EXPECT_EQ(write_caller_info({}), "");
  const auto bytes = write_caller_info({"ann", {detail::request_source::other_port, {{"a", "b"}}}});
  EXPECT_EQ(bytes, std::string{"D\2\3ann\2\1a\1b"} + '\0');
  EXPECT_EQ(write_caller_info(read_caller_info(bytes).value()), bytes);
  const auto stale = read_caller_info(write_caller_info({{}, {}, false, true})).value();
  EXPECT_TRUE(stale.allows_stale && !stale.name());
  EXPECT_FALSE(read_caller_info(bytes)->is_relayed);
  EXPECT_TRUE(read_caller_info('R' + bytes)->is_relayed);
  for (const auto* invalid : {"D\4\3ann\2\1a\1b\1", "D\2\3ann\1\1a\1", "D\2\3an", "X"})
    EXPECT_EQ(read_caller_info(invalid).error().code, errc::malformed) << invalid;
  EXPECT_EQ(bind_reply("ann", "Dr"), "C\3ann\2Dr");
}

} // namespace

} // namespace quorate::durable
