// The rows of an entity in the engine: their transactions, limits and purges.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

class durable_rows : public durable_delivery {
protected:
  durable_rows() {
    options.erased_rows_max = 10;
    restart();
    actions["erase"] = [](handler_result& out) {
      out.state = shared_bytes{};
      out.erases = true;
    };
  }

  /// Returns the reply of a call that adds these rows.
  std::string add_rows(int count, const shared_bytes& value = "row") {
    actions["add"] = [&](handler_result& out) {
      for (int left = count; left > 0; --left)
        out.rows.puts.emplace("t/" + std::to_string(1'000 + added_++), value);
    };
    const auto call = request("k", "add");
    settle();
    return replies.at(call);
  }
  std::size_t visible_rows() {
    request("k", "?");
    settle();
    return handler_row_count;
  }

private:
  int added_ = 0;
};

TEST_F(durable_rows, write_only_the_rows_that_a_call_has_changed) {
  add_rows(500, std::string(1'000, 'x'));
  actions["one"] = [](handler_result& out) { out.rows.puts.emplace("t/new", "row"); };
  const auto reads_before = reads;
  request("k", "one");
  EXPECT_LT(base::encode(write.value().second).size(), 1'000U);
  settle();
  EXPECT_EQ(reads, reads_before);
  restart();
  EXPECT_EQ(visible_rows(), 501U);
}

TEST_F(durable_rows, are_rolled_back_with_a_refused_transaction) {
  add_rows(3);
  actions["full"] = [](handler_result& out) {
    out.rows.erased.emplace("t/", "t/1002");
    out.rows.puts.emplace("t/refused", "row");
  };
  const auto call = request("k", "full");
  const auto loaded_before = subject->counts().rows_loaded_total;
  settle("t/refused");
  EXPECT_EQ(replies.at(call), "memory_full");
  EXPECT_EQ(visible_rows(), 3U);
  EXPECT_EQ(subject->counts().rows_loaded_total, loaded_before);
}

TEST_F(durable_rows, stay_erased_when_a_crash_interrupts_their_purge) {
  add_rows(45);
  const auto call = request("k", "erase");
  commit();
  EXPECT_EQ(replies.at(call), "adderase");
  EXPECT_EQ(keys_in(folder::rows), 35U);
  restart();
  pass(1'000);
  EXPECT_EQ(keys_in(folder::rows), 0U); // No request was needed.
  EXPECT_EQ(keys_in(folder::reminders), 0U);
  EXPECT_EQ(visible_rows(), 0U);
}

TEST_F(durable_rows, of_a_removed_entity_never_reach_its_successor) {
  add_rows(45);
  operate(editor().remove_entity("k", true));
  deliver();
  add_rows(1);
  EXPECT_EQ(visible_rows(), 1U);
  EXPECT_EQ(keys_in(folder::rows), 1U);
}

TEST_F(durable_rows, are_limited_per_call_and_per_entity) {
  EXPECT_EQ(add_rows(513), "too_many_keys");
  const shared_bytes large{std::string(500'000, 'x')};
  EXPECT_EQ(add_rows(9, large), "value_too_large");
  for (int call = 0; call < 16; ++call)
    add_rows(8, large);
  EXPECT_EQ(add_rows(8, large), "value_too_large");
  actions["trim"] = [&](handler_result& out) {
    out.rows.erased.emplace("t/", "t/1530");
    for (const auto* key : {"t/a", "t/b", "t/c", "t/d", "t/e", "t/f", "t/g", "t/h"})
      out.rows.puts.emplace(key, large);
  };
  request("k", "trim");
  settle();
  EXPECT_EQ(visible_rows(), 128U);
  EXPECT_TRUE(store.get(keys.rows("k") + "t/h").value);
}

} // namespace

} // namespace quorate::durable
