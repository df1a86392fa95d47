// The decisions of a rewrite, against a scripted store, database and hosts, in virtual time.
#include "runtime/durable/operator/rewriter.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/sharding/keys.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::durable {

namespace {

class a_rewriter : public testing::Test {
protected:
  a_rewriter() {
    store[sharding::shard_keys{"s"}.ownership_key(0)] = "host";
    set_phase(attachment_phase::in_sql);
  }

  void set_phase(attachment_phase phase) {
    control_record control;
    control.database.phase = phase;
    store[keys.control()] = write_record(control);
  }
  /// Each page has one key.
  kv::range_reply read(const kv::range_query& query) const {
    kv::range_reply out;
    const auto first = store.lower_bound(query.keys.from);
    out.range.has_more = first != store.end() && kv::in_range(query.keys, first->first);
    if (out.range.has_more)
      out.range.records.push_back({first->first, first->second});
    return out;
  }
  result<rewrite_outcome> run() {
    rewriter::endpoints io;
    io.read = [this](const kv::range_request& x) { return read(x.query); };
    io.status = [this] {
      kv::store_state out;
      out.memory_percent = now_ms < memory_freed_ms && sent.find('c') != sent.npos ? 91 : 74;
      return out;
    };
    io.list_items = [this](const folder_query& query) {
      const auto next = rows.upper_bound(query.cursor);
      return next != rows.end() ? folder_page{{{keys.key(folder::state, *next), "state"}}, *next}
                                : folder_page{};
    };
    io.send = [this](const std::vector<std::string>& batch) {
      sent += batch.at(0);
      return rewriter::replies{host(batch.at(0))};
    };
    io.clock.now_ms = [this] { return now_ms; };
    io.clock.wait = [this](std::uint64_t delay_ms) { now_ms += delay_ms; };
    sent.clear();
    return rewriter{"s", std::move(io), 60'000}.run();
  }

  const set_keys keys{"s"};
  std::map<std::string, std::string> store{{keys.key(folder::state, "a"), "state"},
                                           {keys.key(folder::state, "b"), "state"}};
  std::set<std::string> rows{"a", "b", "c"};
  std::function<result<std::string>(const std::string&)> host = [](const std::string&) {
    return std::string{"t/2"};
  };
  std::string sent;
  std::uint64_t now_ms = 0;
  std::uint64_t memory_freed_ms = 0;
};

TEST_F(a_rewriter, counts_the_written_types) {
  rows.insert("0");
  host = [](const std::string& key) { return std::string{key == "c" ? "t/1" : "t/2"}; };
  EXPECT_THAT(run().value().types,
              testing::ElementsAre(testing::Pair("t/1", 1), testing::Pair("t/2", 3)));
  EXPECT_EQ(sent, "0abc");
}

TEST_F(a_rewriter, fails_if_the_set_is_attached_meanwhile) {
  set_phase(attachment_phase::in_store);
  host = [this](const std::string&) {
    set_phase(attachment_phase::in_sql);
    return std::string{"t/2"};
  };
  EXPECT_EQ(run().error().code, errc::precondition_failed);
}

TEST_F(a_rewriter, waits_for_memory) {
  rows.insert("d");
  memory_freed_ms = 90'000; // Until then, "c" fills the store.
  EXPECT_EQ(run().error().code, errc::memory_full);
  EXPECT_EQ(sent, "abc");
  EXPECT_EQ(run().value().rewritten, 4U);
}

TEST_F(a_rewriter, retries_transient_errors_until_its_timeout) {
  for (const auto code : {errc::outcome_unknown, errc::unreachable, errc::database_unavailable}) {
    now_ms = 0;
    host = [this, code](const std::string& key) {
      return key == "b" && now_ms < 90'000 ? make_error(code) : result<std::string>{"t/2"};
    };
    EXPECT_THAT(run().error().message, testing::HasSubstr("'b'"));
    EXPECT_EQ(run().value().rewritten, 3U);
  }
}

TEST_F(a_rewriter, stops_at_a_crash) {
  host = [](const std::string&) { return make_error(errc::handler_failed); };
  EXPECT_EQ(run().error().code, errc::handler_failed);
  EXPECT_EQ(sent, "a");
}

} // namespace

} // namespace quorate::durable
