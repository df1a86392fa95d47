// The headers of waiting requests, and the text of server-sent events.
#include "service/durable/event_text.hpp"

#include <gtest/gtest.h>

namespace quorate::service {
namespace {

TEST(event_text, reads_the_preferred_wait_among_other_preferences) {
  using std::chrono::seconds;
  EXPECT_EQ(read_preferences("wait=5").timeout, seconds{5});
  EXPECT_EQ(read_preferences(R"(respond-async, Wait = "0"; x=1)").timeout, seconds{0});
  EXPECT_EQ(read_preferences("wait=86400").timeout, seconds{60});
  for (const auto* ignored : {"", "wait", "wait=-1", "wait=5s", "await=5", "x; wait=5"})
    EXPECT_FALSE(read_preferences(ignored).timeout) << ignored;
  EXPECT_EQ(read_preferences("wait=1,timeout-status=412,wait=2").timeout, seconds{1});
  EXPECT_TRUE(read_preferences("wait=1, Allow-Stale").allows_stale);
  EXPECT_FALSE(read_preferences("wait=1, allow-stale=false").allows_stale);
}

TEST(event_text, prefers_the_last_event_id_to_the_query) {
  EXPECT_EQ(read_stream_start("7", "cursor=3").value().cursor, 7U);
  EXPECT_EQ(read_stream_start("", "token=cursor&cursor=18446744073709551615").value().cursor,
            UINT64_MAX);
  EXPECT_EQ(read_stream_start("", "cursor=").value().cursor, 0U);
  for (const auto* invalid : {"-1", "x", "1.5", "18446744073709551616"})
    EXPECT_FALSE(read_stream_start(invalid, "cursor=3")) << invalid;
}

TEST(event_text, accepts_only_ascending_events) {
  const auto batch = to_events(R"([["3",{"text":"a\n],"}],["9",0]])", 2).value();
  EXPECT_EQ(batch.text, "id: 3\ndata: {\"text\":\"a\\n],\"}\n\nid: 9\ndata: 0\n\n");
  EXPECT_EQ(batch.last_cursor, 9U);
  EXPECT_EQ(to_events("[]", 2).value().text, "");
  for (const auto* invalid : {R"([["2",1]])", R"([["4",1],["4",1]])", "[3]", "{}", ""})
    EXPECT_EQ(to_events(invalid, 2).error().code, errc::handler_failed) << invalid;
}

TEST(event_text, sends_null_as_an_id_without_data) {
  const auto batch = to_events(R"([["3",null],["4","null"],["9",null]])", 2).value();
  EXPECT_EQ(batch.text, "id: 3\n\nid: 4\ndata: \"null\"\n\nid: 9\n\n");
  EXPECT_EQ(batch.last_cursor, 9U);
}

} // namespace
} // namespace quorate::service
