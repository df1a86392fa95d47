#include "platform/rocksdb/durable_mark.hpp"
#include "platform/rocksdb/store.hpp"
#include "runtime/storage/records.hpp"
#include "tests/storage/on_disk.hpp"

#include <filesystem>
#include <string>

namespace quorate::storage {
namespace {

struct rocksdb_disk {
  store& open() {
    return content;
  }
  void close() {
    ASSERT_TRUE(content.close());
  }
  void cut_power() {
    content.abandon();
  }

  temporary_directory where;
  rocksdb_store content{in(where / "n1")};
};

INSTANTIATE_TYPED_TEST_SUITE_P(rocksdb, storage_conformance, rocksdb_disk, );

// -- a torn end and damage before it --------------------------------------------------------------

TEST_F(on_disk, a_torn_end_that_was_never_promised_is_cut_off) {
  write_log(3);
  open();
  write(batch(1).entry(entry_at(4, 1, "payload of 4")));
  const auto mark = bytes_of(path("durable_mark"));
  sync();
  store.abandon();
  overwrite(path("durable_mark"), mark); // The power failed right behind the write of the log,
  const auto wal = wal_with("payload of 4");
  auto bytes = bytes_of(wal);
  overwrite(wal, bytes.substr(0, bytes.find("payload of 4") + 3)); // of which a part arrived.
  open();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  ASSERT_EQ(found.entries.size(), 3U);
}

TEST_F(on_disk, an_end_that_was_promised_and_is_gone_is_damage) {
  write_log(3);
  const auto wal = wal_with("payload of 3");
  auto bytes = bytes_of(wal);
  overwrite(wal, bytes.substr(0, bytes.find("payload of 3") + 3));
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt);
  EXPECT_NE(found.damage.message.find("write 4"), std::string::npos) << found.damage.message;
  ASSERT_TRUE(found.identity) << "it can say who it is";
  EXPECT_EQ(found.identity->name, "n");
  EXPECT_TRUE(found.entries.empty());
}

// The engine recovers up to the damage and says nothing: only the mark knows that there was more.
TEST_F(on_disk, a_flipped_byte_in_the_middle_of_the_log_is_damage) {
  write_log(20);
  const auto wal = wal_with("payload of 7");
  auto bytes = bytes_of(wal);
  bytes[bytes.find("payload of 7")] ^= 1;
  overwrite(wal, bytes);
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt) << to_string(found.damage);
  store.abandon();
  open(); // Not only the first time, though the engine has cut its log off by now.
  EXPECT_EQ(found.damage.code, errc::storage_corrupt);
}

TEST_F(on_disk, a_flipped_byte_in_a_table_file_is_damage) {
  write_log(5);
  open(); // The engine moves its log to a table file.
  ASSERT_EQ(found.entries.size(), 5U);
  store.abandon();
  const auto tables = files("table", ".sst");
  ASSERT_FALSE(tables.empty());
  auto bytes = bytes_of(tables.front());
  bytes[bytes.find("payload of 2")] ^= 1;
  overwrite(tables.front(), bytes);
  const auto loaded = store.load();
  ASSERT_TRUE(!loaded || loaded->damage.code != errc::none);
  EXPECT_EQ(loaded ? loaded->damage.code : loaded.error().code, errc::storage_corrupt);
}

TEST_F(on_disk, a_suffix_that_was_cut_off_on_purpose_is_not_missed) {
  write_log(5);
  open();
  write(batch(1).state(2).truncate_from(3));
  sync();
  store.abandon();
  open();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  EXPECT_EQ(found.entries.size(), 2U);
}

// Entries that are written at once are one record, of which a part may be cut off or compacted.
TEST_F(on_disk, a_log_is_cut_within_what_was_written_at_once) {
  const auto log_of_next_life = [&] {
    sync();
    store.abandon();
    open();
    std::string out;
    for (const auto& x : found.entries)
      out += std::to_string(x.index.value) + '@' + std::to_string(x.entry_term.value) + ' ';
    return out;
  };
  open();
  write(batch(1).identity("n", 1).state(1).entries(1, 10, 1));
  write(batch(2).state(2).truncate_from(6));
  EXPECT_EQ(log_of_next_life(), "1@1 2@1 3@1 4@1 5@1 ");
  write(batch(1).entries(6, 7, 2));
  sync();
  write(batch(2).state(3).truncate_from(4).entries(4, 4, 3));
  EXPECT_EQ(log_of_next_life(), "1@1 2@1 3@1 4@3 ");
  write(batch(1).image(2, 1, false).compact_to(2).entries(5, 8, 3));
  EXPECT_EQ(log_of_next_life(), "3@1 4@3 5@3 6@3 7@3 8@3 ");
  write(batch(1).image(8, 3, false).compact_to(8));
  EXPECT_EQ(log_of_next_life(), "");
  write(batch(1).entries(9, 9, 3));
  EXPECT_EQ(log_of_next_life(), "9@3 ");
}

TEST_F(on_disk, a_stray_record_behind_the_log_takes_nothing_with_it) {
  write_log(3);
  {
    auto engine = rocksdb_engine::open({directory, nullptr});
    ASSERT_TRUE(engine);
    (*engine)->put("estray", "rubbish");
    ASSERT_TRUE((*engine)->commit());
  }
  open();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  EXPECT_EQ(found.entries.size(), 3U);
}

// Simulated disk: the log ended where it had ended before it was written anew.
TEST_F(on_disk, a_suffix_that_was_written_anew_and_is_old_again_is_damage) {
  write_log(5);
  open();
  write(batch(1).state(2).truncate_from(3).entry(entry_at(3, 2, "another 3")).entries(4, 5, 2));
  sync();
  store.abandon();
  const auto wal = wal_with("another 3");
  auto bytes = bytes_of(wal);
  bytes[bytes.find("another 3")] ^= 1;
  overwrite(wal, bytes);
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt);
}

TEST_F(on_disk, a_vote_that_is_lost_is_damage) {
  write_log(2);
  open();
  write(batch(1).state(7, 3));
  sync();
  store.abandon();
  auto wal = files("table", ".log").back();
  auto bytes = bytes_of(wal);
  ASSERT_GT(bytes.size(), 20U);
  bytes[bytes.size() - 10] ^= 1;
  overwrite(wal, bytes);
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt) << to_string(found.damage);
}

// -- the durable mark -----------------------------------------------------------------------------

// Simulated disk, seed 76: the power failed while the first mark was written.
TEST_F(on_disk, a_torn_mark_of_a_table_without_anything_begins_anew) {
  open();
  store.abandon();
  overwrite(path("durable_mark"), "torn");
  open();
  EXPECT_EQ(found.damage.code, errc::none);
  EXPECT_FALSE(found.identity);
}

TEST_F(on_disk, a_missing_mark_is_damage) {
  write_log(3);
  std::filesystem::remove(path("durable_mark"));
  EXPECT_EQ(load_error(), errc::storage_corrupt);
}

TEST_F(on_disk, a_mark_with_one_torn_slot_is_the_other_one) {
  write_log(3);
  const auto bytes = bytes_of(path("durable_mark"));
  const auto first = decode_mark(bytes);
  const auto second = decode_mark(bytes.substr(mark_slot_bytes));
  ASSERT_TRUE(first && second);
  auto torn = bytes;
  torn[first->number > second->number ? 0 : mark_slot_bytes] ^= 1;
  overwrite(path("durable_mark"), torn);
  open();
  EXPECT_EQ(found.damage.code, errc::none);
  EXPECT_EQ(found.entries.size(), 3U);
}

TEST_F(on_disk, a_mark_without_a_whole_slot_is_damage) {
  write_log(3);
  overwrite(path("durable_mark"), std::string(2 * mark_slot_bytes, 'x'));
  EXPECT_EQ(load_error(), errc::storage_corrupt);
}

// -- who may open it ------------------------------------------------------------------------------

TEST_F(on_disk, two_lives_at_once_are_refused) {
  open();
  rocksdb_store second{in(directory)};
  const auto loaded = second.load();
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().code, errc::storage_locked);
  EXPECT_NE(loaded.error().message.find(directory), std::string::npos);
  store.abandon();
  EXPECT_TRUE(second.load());
}

TEST_F(on_disk, a_directory_that_cannot_be_made_is_said) {
  rocksdb_store lost{in(where / "missing/n1")};
  EXPECT_EQ(lost.load().error().code, errc::storage_unreadable);
}

TEST_F(on_disk, a_file_in_place_of_the_directory_is_said) {
  overwrite(where / "file", "not a directory");
  rocksdb_store lost{in(where / "file")};
  EXPECT_EQ(lost.load().error().code, errc::storage_unreadable);
}

TEST_F(on_disk, a_later_format_is_refused_and_left_alone) {
  rocksdb_engine::settings how{directory, nullptr};
  {
    auto engine = rocksdb_engine::open(how);
    ASSERT_TRUE(engine);
    std::string content(1, static_cast<char>(record_format + 1));
    (*engine)->put(identity_key, with_checksum(identity_key, content + "of tomorrow"));
    ASSERT_TRUE((*engine)->commit());
  }
  EXPECT_EQ(load_error(), errc::storage_format_newer);
  EXPECT_EQ(load_error(), errc::storage_format_newer);
}

// -- what else may be unreadable ------------------------------------------------------------------

TEST_F(on_disk, an_unreadable_floor_is_amnesia) {
  open();
  write(batch(1).identity("n", 1).state(1).entries(1, 3, 1));
  write(batch(2).drop_log(4, 3, 1));
  sync();
  store.abandon();
  {
    auto engine = rocksdb_engine::open({directory, nullptr});
    ASSERT_TRUE(engine);
    (*engine)->put(log_floor_key, "\1rubbish rubbish");
    ASSERT_TRUE((*engine)->commit());
  }
  open();
  EXPECT_EQ(found.damage.code, errc::storage_amnesiac);
}

TEST_F(on_disk, data_without_its_marker_is_amnesia) {
  write_log(3);
  {
    auto engine = rocksdb_engine::open({directory, nullptr});
    ASSERT_TRUE(engine);
    (*engine)->erase(identity_key);
    ASSERT_TRUE((*engine)->commit());
  }
  open();
  EXPECT_EQ(found.damage.code, errc::storage_amnesiac);
}

} // namespace
} // namespace quorate::storage
