// Tests the reserves and the backpressure of a leader whose memory or disk is full.
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/queues/keys.hpp"
#include "tests/machine/memory_fixture.hpp"

#include <gmock/gmock.h>

namespace quorate::machine::memory_fixture {

namespace {

std::string inbox_key(const std::string& set, int number) {
  return durable::set_keys{set}.key(durable::folder::inbox, "e", std::to_string(10'000 + number));
}

std::string state_key(int number) {
  return durable::set_keys{"a"}.key(durable::folder::state, std::to_string(number));
}

std::string internal_key(int number) {
  return std::string{kv::process_key_prefix} + std::to_string(number);
}

/// Admits and applies writes as a leader does.
class a_leader_with_little_memory : public a_machine_at_memory_limit {
public:
  static constexpr std::uint64_t limit = 1'600'000;
  /// With their keys, 4 of these values use up the reserve for internal keys, and 2 another
  /// reserve.
  static constexpr std::size_t large = limits::internal_keys_memory_bytes_min / 8;

  bool write(std::vector<kv::txn_step> steps, base::work_budget budget = {}) {
    return submit(make_txn(std::move(steps)), budget);
  }
  bool submit(kv::change request, base::work_budget budget = {}) {
    const auto command = encode_command(std::move(request));
    const bool is_disk_low = low_disk.code != errc::none;
    admission.on_applied(state_machine, memory_reserve::none, is_disk_low);
    const auto reserve = admission.check(state_machine, command, budget, 0, low_disk);
    if (!reserve) {
      EXPECT_EQ(reserve.error().code, is_disk_low ? errc::storage_full : errc::memory_full);
      refusal = reserve.error().message;
      return false;
    }
    apply(command);
    admission.on_applied(state_machine, *reserve, is_disk_low);
    return true;
  }
  bool send(const std::string& set, base::work_budget budget = {}) {
    return write({make_put_step(inbox_key(set, next_message_++), 10)}, budget);
  }
  /// Handles a message of the set "a", and creates a state.
  bool deliver(int number, std::size_t state_bytes) {
    return write(
      {make_erase_step(inbox_key("a", number)), make_put_step(state_key(number), state_bytes)});
  }
  bool join(int number) {
    return write({make_put_step(internal_key(number), large)});
  }

  /// Adds messages of about 1,000 bytes of memory each, numbered from 0.
  void add_backlog(const std::string& set, int messages) {
    for (int i = 0; i < messages; ++i)
      put_ignoring_limit(inbox_key(set, i), 310);
  }
  void fill_to(std::uint64_t bytes) {
    while (expected_memory_bytes() < bytes)
      put_ignoring_limit(
        "user" + std::to_string(next_key_++),
        std::min<std::uint64_t>((bytes - expected_memory_bytes()) / 2, limits::value_bytes_max));
  }

  write_admission admission{limit};
  error low_disk;
  std::string refusal;

private:
  int next_message_ = 1'000;
  int next_key_ = 0;
};

TEST_F(a_leader_with_little_memory, bounds_internal_keys_by_their_reserve) {
  fill_to(limit);
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(join(i));
  EXPECT_FALSE(join(4));
  EXPECT_TRUE(write({make_erase_step(internal_key(0)), make_put_step(internal_key(4), large)}))
    << "as for any key";
  EXPECT_TRUE(write({make_erase_step(internal_key(1))}));
  EXPECT_TRUE(join(5));
}

TEST_F(a_leader_with_little_memory, lets_deliveries_add_data_up_to_their_reserve) {
  add_backlog("a", 3);
  fill_to(limit + 10'000);
  EXPECT_TRUE(deliver(0, large + 1'000));
  EXPECT_TRUE(deliver(1, large + 1'000));
  EXPECT_FALSE(deliver(2, 1'000));
  EXPECT_TRUE(deliver(2, 1)) << "this delivery frees memory";
  for (int i = 0; i < 4; ++i)
    EXPECT_TRUE(join(i));
}

TEST_F(a_leader_with_little_memory, records_failed_attempts_and_dead_letters_when_full) {
  add_backlog("a", 1);
  fill_to(limit);
  EXPECT_TRUE(write({make_put_step(inbox_key("a", 0), 320)}));
  EXPECT_TRUE(
    write({make_erase_step(inbox_key("a", 0)),
           make_put_step(durable::set_keys{"a"}.key(durable::folder::dead, "e", "0"), 500)}));
}

TEST_F(a_leader_with_little_memory, accepts_the_dead_letter_of_one_reminder_when_full) {
  fill_to(limit);
  const auto letter = [](const char* id) {
    return make_put_step(durable::set_keys{"a"}.key(durable::folder::dead, "e", id), 500);
  };
  EXPECT_FALSE(write({letter("0"), letter("1")}));
  EXPECT_TRUE(write({letter("0")}));
}

TEST_F(a_leader_with_little_memory, accepts_that_a_reminder_is_held_when_full) {
  const durable::set_keys keys{"a"};
  const auto key = keys.key(durable::folder::reminders, "e");
  ASSERT_TRUE(write({make_put_step(key, 10)}));
  fill_to(limit);
  // protobuf's -1 has the same bytes as the due time of a held reminder.
  EXPECT_FALSE(write({txns::put(key, std::string(200, '\xff') + '\x01')}));
  EXPECT_TRUE(write({make_put_step(key, 200), make_erase_step(keys.reserve_claim("e"))}));
}

TEST_F(a_leader_with_little_memory, accepts_a_delivery_whose_comparisons_exceed_the_budget) {
  add_backlog("a", 50);
  fill_to(limit);
  const auto with_comparisons = [](std::vector<kv::txn_step> steps) {
    const auto all = durable::has_no_new_key(kv::prefix_range("_"), revision{1'000'000});
    return kv::txn{{{{all}, std::move(steps), {}}}};
  };
  const auto reply = make_put_step(inbox_key("b", 0), 10);
  EXPECT_FALSE(submit(with_comparisons({reply}), base::work_budget{2}));
  EXPECT_TRUE(
    submit(with_comparisons({make_erase_step(inbox_key("a", 0)), reply}), base::work_budget{2}));
}

TEST_F(a_leader_with_little_memory, requires_exactly_one_existing_message_of_a_delivery) {
  add_backlog("a", 2);
  fill_to(limit);
  const auto state = make_put_step(state_key(0), 5'000);
  const auto first = make_erase_step(inbox_key("a", 0));
  EXPECT_FALSE(deliver(2, 5'000));
  EXPECT_FALSE(write({first, make_erase_step(inbox_key("a", 1)), state}));
  EXPECT_FALSE(is_write_accepted(kv::txn{{{{key_exists("absent")}, {first, state}, {state}}}}));
  EXPECT_TRUE(write({first, first, state}));
}

TEST_F(a_leader_with_little_memory, lets_the_receiver_of_a_fan_out_drain) {
  add_backlog("source", 2);
  fill_to(limit);
  const auto forward = [&](int number) {
    return write({make_erase_step(inbox_key("source", number)),
                  make_put_step(inbox_key("a", 2 * number), 10),
                  make_put_step(inbox_key("a", 2 * number + 1), 3 * large)});
  };
  EXPECT_TRUE(forward(0));
  EXPECT_FALSE(forward(1));
  EXPECT_TRUE(deliver(0, 1'000));
  EXPECT_TRUE(deliver(1, 1'000));
  EXPECT_TRUE(forward(1));
}

TEST_F(a_leader_with_little_memory, keeps_the_reserves_when_other_data_exceeds_the_limit) {
  add_backlog("a", 2);
  fill_to(limit);
  EXPECT_TRUE(join(0));
  EXPECT_TRUE(deliver(0, 1'000));
  fill_to(limit + limits::memory_overshoot_bytes_max + limits::uncommitted_bytes_max);
  EXPECT_TRUE(join(1));
  EXPECT_TRUE(deliver(1, 1'000));
}

TEST_F(a_leader_with_little_memory, grants_no_reserve_above_its_ceiling) {
  add_backlog("a", 1);
  fill_to(limit + limits::memory_overshoot_bytes_max + 2 * limits::uncommitted_bytes_max + 10'000);
  EXPECT_FALSE(deliver(0, 1'000));
  EXPECT_TRUE(join(0));
  fill_to(expected_memory_bytes() + limits::uncommitted_bytes_max);
  EXPECT_FALSE(join(1));
}

TEST_F(a_leader_with_little_memory, refuses_senders_to_a_large_backlog_from_three_quarters) {
  add_backlog("a/b", 110);
  add_backlog("small", 90);
  fill_to(limit / 4 * 3 - 5'000);
  EXPECT_TRUE(send("a/b"));
  fill_to(limit / 4 * 3);
  EXPECT_FALSE(send("a/b"));
  EXPECT_THAT(refusal, testing::HasSubstr("'a/b' has a backlog of 111 messages"));
  EXPECT_FALSE(
    write({make_put_step(inbox_key("a", 0), 1), make_put_step(inbox_key("a/b", 200), 1)}));
  fill_to(limit - 10'000);
  EXPECT_TRUE(send("small"));
  EXPECT_TRUE(send("a"));
  EXPECT_TRUE(write({make_put_step("unrelated", 1)}));
}

TEST_F(a_leader_with_little_memory, exempts_deliveries_and_retries_from_backpressure) {
  add_backlog("a", 110);
  const auto dead_letter = durable::set_keys{"a"}.key(durable::folder::dead, "e", "0");
  put_ignoring_limit(dead_letter, 10);
  fill_to(limit / 8 * 7);
  const auto message = [](int number) { return make_put_step(inbox_key("a", number), 400); };
  const auto handle = [](int number) { return make_erase_step(inbox_key("a", number)); };
  EXPECT_FALSE(write({handle(0), handle(1), message(200), message(201), message(202)}));
  EXPECT_TRUE(write({handle(0), handle(1), message(200), message(201)}));
  EXPECT_TRUE(write({handle(2), message(202), message(203)}));
  EXPECT_TRUE(write({make_erase_step(dead_letter), message(204)}));
  EXPECT_FALSE(write({make_erase_step(dead_letter), message(205)}));
}

TEST_F(a_machine_at_memory_limit, grants_leases_only_up_to_their_reserve) {
  kv::lease_grant next{lease_id{1}, 5'000};
  for (; next.lease.value < 100'000 && is_write_accepted(kv::change{next}); ++next.lease.value)
    apply(encode_command(kv::change{next}));
  EXPECT_EQ(leases_memory_bytes(state_machine), internal_keys_reserve_bytes(1));
}

TEST_F(a_leader_with_little_memory, counts_a_backlog_over_several_budgets) {
  add_backlog("a", 900);
  fill_to(limit / 4 * 3);
  int accepted = 0;
  while (accepted < 100 && send("a", base::work_budget{100}))
    ++accepted;
  EXPECT_NEAR(accepted, 9, 2);
}

TEST_F(a_leader_with_little_memory, refuses_jobs_before_the_names_of_done_jobs_fill_the_store) {
  const queues::queue_keys busy{"a/b"};
  for (int i = 0; i < 300; ++i)
    put_ignoring_limit(busy.done_key(std::to_string(i)), 0);
  fill_to(limit / 8 * 7);
  EXPECT_TRUE(write({make_put_step(busy.waiting_key("early"), 1)}));
  fill_to(limit / 16 * 15);
  EXPECT_FALSE(write({make_put_step(busy.waiting_key("late"), 1)}));
  EXPECT_THAT(refusal, testing::HasSubstr("'a/b' retains the names of 300 completed jobs"));
  EXPECT_TRUE(write({make_put_step(busy.waiting_key("early"), 20)})) << "a retry adds no job";
  EXPECT_TRUE(write({make_put_step(queues::queue_keys{"a"}.waiting_key("late"), 1)}));
  EXPECT_TRUE(write({make_put_step("unrelated", 1)}));
}

// -- emptying a full store ------------------------------------------------------------------------

enum class shortage : std::uint8_t { memory, disk, disk_without_a_memory_limit };

class a_full_store : public a_leader_with_little_memory,
                     public testing::WithParamInterface<shortage> {
public:
  a_full_store() {
    put_ignoring_limit(state_key(0), 100);
    if (GetParam() == shortage::memory)
      fill_to(limit);
    else
      low_disk = make_error(errc::storage_full);
    if (GetParam() == shortage::disk_without_a_memory_limit)
      admission = write_admission{0};
  }

  /// The commit of an expiry that leaves a notice.
  bool expire(const std::string& entity) {
    return write(
      {txns::put(keys.commit_marker(0), "c"), txns::put(keys.erasure_notice(entity), "notice")});
  }

  const durable::set_keys keys{"a"};
};

INSTANTIATE_TEST_SUITE_P(lacking, a_full_store,
                         testing::Values(shortage::memory, shortage::disk,
                                         shortage::disk_without_a_memory_limit));

TEST_P(a_full_store, accepts_a_commit_that_shrinks_or_erases_an_entity) {
  const auto marker = [&](std::uint32_t shard) {
    return txns::put(keys.commit_marker(shard), "c");
  };
  EXPECT_FALSE(write({marker(0), make_put_step(state_key(0), 101)}));
  EXPECT_TRUE(write({marker(0), make_put_step(state_key(0), 99)}));
  EXPECT_TRUE(write({marker(1), make_erase_step(state_key(0))}));
}

TEST_P(a_full_store, accepts_a_removal_whose_conditions_exceed_the_budget) {
  add_backlog("a", 50);
  auto removal = durable::set_editor::from("a", {}).value().remove_entity("e", false).transaction;
  removal.blocks.front().conditions.push_back(
    durable::has_no_new_key(keys.messages("e"), state_machine.store().current_revision()));
  EXPECT_TRUE(submit(removal, base::work_budget{10}));
  EXPECT_EQ(state_machine.store().find_content(inbox_key("a", 0)), nullptr);
}

TEST_P(a_full_store, leaves_half_of_the_reserve_to_joins_until_erasure_notices_are_handled) {
  const auto name = [](int number) { return std::string(4'000, 'e') + std::to_string(number); };
  const auto before = store_memory_bytes(state_machine);
  int count = 0;
  while (count < 2'000 && expire(name(count)))
    ++count;
  // The notices also get the reserve for deliveries, which has the size of that half.
  EXPECT_NEAR(static_cast<double>(store_memory_bytes(state_machine) - before),
              static_cast<double>(limits::internal_keys_memory_bytes_min), 10'000);
  EXPECT_TRUE(join(0));
  EXPECT_TRUE(join(1));
  EXPECT_FALSE(join(2));
  EXPECT_TRUE(write({kv::erase_step{kv::prefix_range(keys.prefix(durable::folder::inbox))},
                     make_erase_step(internal_key(0))}));
  EXPECT_TRUE(expire(name(count)));
}

TEST_P(a_full_store, grants_a_bounded_number_of_leases) {
  kv::lease_grant next{lease_id{1}, 5'000};
  while (next.lease.value < 100'000 && submit(next))
    ++next.lease.value;
  EXPECT_EQ(leases_memory_bytes(state_machine), limits::internal_keys_memory_bytes_min);
}

TEST_F(a_leader_with_little_memory, refuses_writes_that_only_enlarge_the_log_of_a_low_disk) {
  put_ignoring_limit("a", 100);
  low_disk = make_error(errc::storage_full);
  EXPECT_FALSE(write({make_put_step("a", 100)}));
  EXPECT_FALSE(write({make_erase_step("a"), make_put_step("b", 100)}));
  EXPECT_TRUE(write({make_erase_step("a"), make_put_step("b", 99)}));
}

TEST_F(a_leader_with_little_memory, refills_the_reserves_when_the_disk_has_space_again) {
  admission = write_admission{0};
  for (int first : {0, 4}) {
    low_disk = make_error(errc::storage_full);
    for (int i = first; i < first + 4; ++i)
      EXPECT_TRUE(join(i));
    EXPECT_FALSE(join(8));
    low_disk = {};
    EXPECT_TRUE(write({make_put_step("a", 1)}));
  }
}

TEST(internal_keys_reserve, scales_with_the_limit_from_4_mib) {
  constexpr std::uint64_t mib = 1 << 20;
  EXPECT_EQ(internal_keys_reserve_bytes(16 * mib), 4 * mib);
  EXPECT_EQ(internal_keys_reserve_bytes(256 * mib), 4 * mib);
  EXPECT_EQ(internal_keys_reserve_bytes(1'024 * mib), 16 * mib);
}

} // namespace

} // namespace quorate::machine::memory_fixture
