// Tests the partial decoding of commands.
#include "runtime/kv/commands.hpp"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace quorate::kv {
namespace {

shared_bytes encode_txn_command(std::vector<txn_step> steps,
                                std::vector<comparison> conditions = {}) {
  txn transaction;
  transaction.blocks.push_back({std::move(conditions), std::move(steps), {}});
  return make_change_request({session_id{70'000}, 300, 299, std::move(transaction)}).command;
}

put_step make_put_step(std::string key) {
  put_step out;
  out.key = std::move(key);
  out.value = std::string{"value"};
  return out;
}

TEST(first_written_key, returns_the_first_written_key) {
  const session_write put_one{session_id{70'000}, 300, 299, put{"fruit", "apple", {}}};
  const session_write erase_one{session_id{1}, 1, 1, erase{"fruit", {}}};
  EXPECT_EQ(first_written_key(make_write_request(put_one).command), "fruit");
  EXPECT_EQ(first_written_key(make_write_request(erase_one).command), "fruit");
  EXPECT_EQ(
    first_written_key(encode_txn_command({make_put_step("first"), make_put_step("second")})),
    "first");
}

TEST(first_written_key, is_empty_unless_the_command_starts_with_a_write) {
  EXPECT_EQ(first_written_key(make_open_session_entry()), "");
  EXPECT_EQ(first_written_key(make_housekeeping_entry({})), "");
  EXPECT_EQ(first_written_key(encode_txn_command({erase_step{}})), "");
  EXPECT_EQ(first_written_key(encode_txn_command({make_put_step("a")}, {comparison{}})), "");
  EXPECT_EQ(first_written_key(shared_bytes{}), "");
}

TEST(first_written_key, tolerates_a_truncated_command) {
  const auto whole = encode_txn_command({make_put_step("fruit")});
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const shared_bytes cut{std::string{whole.view().substr(0, size)}};
    const std::string key{first_written_key(cut)};
    EXPECT_TRUE(key.empty() || key == "fruit") << size;
  }
}

} // namespace
} // namespace quorate::kv
