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
