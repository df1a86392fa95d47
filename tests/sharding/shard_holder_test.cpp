// When a process gives a shard back, step by step.
#include "runtime/client/sharding/shard_holder.hpp"

#include "runtime/kv/store.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace quorate::sharding {
namespace {

class a_holder : public ::testing::Test {
protected:
  static constexpr std::uint64_t patience_ms = 1'000;

  a_holder() {
    store_.begin_history();
    store_.execute(kv::change{kv::lease_grant{lease_id{5}, 100'000}});
    holder_.on_lease(lease_id{5}, name_state::registered, 0);
    answer_all(0); // It joins.
  }

  static shard_options options() {
    shard_options out;
    out.name = "jobs";
    out.callback_timeout_ms = patience_ms;
    return out;
  }

  /// The request that is sent now. Its answer may come later.
  std::optional<store_response> ask(std::uint64_t now_ms) {
    auto wanted = holder_.next_request(now_ms);
    if (!wanted)
      return std::nullopt;
    return kv::store_reply{store_.execute(std::get<kv::change>(std::move(wanted->content)))};
  }
  void answer_all(std::uint64_t now_ms) {
    while (auto said = ask(now_ms))
      holder_.on_reply(std::move(*said), now_ms);
  }

  void assign(std::uint32_t number, std::uint64_t now_ms) {
    const auto key = keys_.assigned("p1", number);
    store_.apply(kv::put{key, {}, {}});
    kv::record added;
    added.key = key;
    added.created = added.modified = store_.current();
    holder_.on_assigned({{key, added}}, store_.current(), now_ms);
  }
  bool is_held(std::uint32_t number) const {
    return store_.get(keys_.held(number)).value.has_value();
  }

  kv::store store_;
  shard_keys keys_{"jobs"};
  shard_owner holder_{options(), "p1"};
};

TEST_F(a_holder, gives_a_shard_back_whose_callback_hangs) {
  assign(0, 0);
  answer_all(0);
  ASSERT_EQ(holder_.take_events().size(), 1U);
  answer_all(patience_ms - 1);
  EXPECT_TRUE(is_held(0));
  answer_all(patience_ms);
  EXPECT_FALSE(is_held(0));
}

/// The process stood still, and hears late that its callback has returned.
TEST_F(a_holder, waits_for_the_end_also_when_the_beginning_seemed_to_hang) {
  assign(0, 0);
  answer_all(0);
  ASSERT_EQ(holder_.take_events().size(), 1U);
  assign(1, 1);
  auto under_way = ask(1);
  ASSERT_TRUE(under_way);
  EXPECT_FALSE(ask(patience_ms + 1));
  holder_.on_callback_returned(0, false, patience_ms + 1);
  const auto calls = holder_.take_events();
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_FALSE(calls.front().is_start);
  holder_.on_reply(std::move(*under_way), patience_ms + 2);
  answer_all(patience_ms + 2);
  EXPECT_TRUE(is_held(0)) << "its user is still at work";
  holder_.on_callback_returned(0, false, patience_ms + 3);
  answer_all(patience_ms + 3);
  EXPECT_FALSE(is_held(0));
}

} // namespace
} // namespace quorate::sharding
