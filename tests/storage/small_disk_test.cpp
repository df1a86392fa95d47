// The real storage on a disk that fills up.
#include "quorate/testing/storage_batches.hpp"
#include "platform/rocksdb/store.hpp"
#include "tests/storage/simulated_files.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <thread>

namespace quorate::storage {
namespace {

using testing::HasSubstr;

constexpr std::uint64_t mib = std::uint64_t{1} << 20;

class a_small_disk : public testing::Test {
public:
  a_small_disk() {
    how.engine.directory = "/n1";
    how.engine.files = files_on(disk);
    how.engine.buffer_bytes = std::size_t{64} << 10;
    how.image_piece_bytes = std::size_t{64} << 10;
    how.reserve_bytes = 2 * mib;
    disk->set_capacity(8 * mib);
  }
  recovered open() {
    store.emplace(how);
    auto found = store->load();
    EXPECT_TRUE(found) << to_string(found.error());
    sequence = 0;
    EXPECT_TRUE(store->write(batch(++sequence).identity("n1", ++boots).state(1)));
    return found ? *found : recovered{};
  }
  /// One entry of 16 KiB.
  result<write_sequence> append() {
    const auto accepted = store->write(
      batch(++sequence).entry(entry_at(++entries, 1, std::string(16'384, 'x'))));
    return accepted ? store->sync() : accepted.error();
  }
  /// Until the storage says so; false: it never does, or fails before.
  bool fill_until(disk_room wanted) {
    for (int i = 0; i < 2'000; ++i) {
      const auto room = store->room();
      if (room == wanted)
        return true;
      // The engine may have found no room while it tidied up. It soon has some again, and goes on.
      const bool tidies = room == disk_room::none;
      if (tidies)
        std::this_thread::sleep_for(std::chrono::milliseconds{5});
      const auto done = tidies ? store->sync() : append();
      EXPECT_TRUE(done) << to_string(done.error());
      if (!done)
        return false;
    }
    return false;
  }
  /// Whether some is left.
  bool works() {
    const auto more = store->work();
    EXPECT_TRUE(more) << to_string(more.error());
    return more && *more;
  }
  std::size_t images() const {
    const auto names = disk->names_in("/n1");
    return static_cast<std::size_t>(std::count_if(
      names.begin(), names.end(), [](const auto& x) { return x.rfind("image-", 0) == 0; }));
  }

  std::shared_ptr<simulated_disk> disk = std::make_shared<simulated_disk>();
  rocksdb_store::options how;
  std::optional<rocksdb_store> store;
  std::uint64_t sequence = 0;
  std::uint64_t boots = 0;
  std::uint64_t entries = 0;
};

TEST_F(a_small_disk, says_that_it_fills_up_before_a_write_fails_and_goes_on_with_room) {
  open();
  EXPECT_EQ(store->room(), disk_room::enough);
  ASSERT_TRUE(fill_until(disk_room::low));
  ASSERT_TRUE(fill_until(disk_room::none));
  ASSERT_TRUE(append()) << "what was under way still has the rest of the reserve";
  disk->set_capacity(64 * mib);
  // The engine tidies up when it likes, and may have found no room: then it goes on with a write.
  ASSERT_TRUE(append());
  EXPECT_EQ(store->room(), disk_room::enough);
  store->abandon();
  EXPECT_EQ(open().entries.size(), entries);
}

// A quota, or others who write at the same time: the numbers said that there was room.
TEST_F(a_small_disk, that_is_full_acknowledges_nothing_until_there_is_room) {
  how.reserve_bytes = 0;
  open();
  auto done = append();
  for (int i = 0; done && done->value == sequence && i < 2'000; ++i)
    done = append();
  ASSERT_TRUE(done) << to_string(done.error());
  ASSERT_LT(done->value, sequence);
  disk->set_capacity(0); // A new beginning would give some back, and then it goes on at once.
  const auto acknowledged = done->value;
  EXPECT_EQ(store->room(), disk_room::none) << "whatever the numbers say";
  for (int i = 0; i < 3; ++i) {
    done = append();
    ASSERT_TRUE(done) << to_string(done.error());
    EXPECT_EQ(done->value, acknowledged);
  }
  disk->set_capacity(64 * mib);
  done = store->sync();
  ASSERT_TRUE(done) << to_string(done.error());
  EXPECT_EQ(done->value, sequence);
  EXPECT_EQ(store->room(), disk_room::enough);
  ASSERT_TRUE(append());
  store->abandon();
  EXPECT_EQ(open().entries.size(), entries);
}

TEST_F(a_small_disk, that_stays_full_keeps_what_was_acknowledged) {
  how.reserve_bytes = 0;
  open();
  auto done = append();
  while (done && done->value == sequence)
    done = append();
  ASSERT_TRUE(done) << to_string(done.error());
  disk->set_capacity(0); // Not even what a new beginning would give back.
  const auto unsure = sequence - store->sync()->value;
  EXPECT_FALSE(store->close()) << "what was accepted isn't durable";
  disk->set_capacity(64 * mib);
  EXPECT_GE(open().entries.size(), entries - unsure);
}

TEST_F(a_small_disk, that_has_no_room_to_begin_a_life_says_so) {
  open();
  ASSERT_TRUE(append());
  store->abandon();
  disk->set_capacity(0);
  store.emplace(how);
  const auto loaded = store->load();
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().code, errc::storage_unreadable);
  EXPECT_THAT(loaded.error().message,
              HasSubstr("Free some space: the node then resumes automatically"));
  disk->set_capacity(64 * mib);
  EXPECT_EQ(open().entries.size(), 1u);
}

TEST_F(a_small_disk, puts_a_snapshot_off_until_there_is_room) {
  open();
  ASSERT_TRUE(fill_until(disk_room::low));
  auto image = std::make_shared<raft::snapshot>(*image_at(entries, 1));
  image->image = shared_bytes{std::string(4 * mib, 'i')};
  write_batch taken = batch(++sequence);
  taken.image = image;
  ASSERT_TRUE(store->write(std::move(taken)));
  ASSERT_TRUE(store->sync());
  auto more = store->work();
  while (more && *more && store->room() != disk_room::none)
    more = store->work();
  ASSERT_TRUE(more) << to_string(more.error());
  ASSERT_EQ(store->room(), disk_room::none);
  EXPECT_FALSE(works());
  EXPECT_TRUE(append());
  disk->set_capacity(64 * mib);
  ASSERT_TRUE(store->sync()) << "as its actor does each second while something isn't durable";
  EXPECT_EQ(store->room(), disk_room::enough);
  while (works()) {
    // Piece by piece.
  }
  store->abandon();
  const auto found = open();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->image, image->image);
}

TEST_F(a_small_disk, wants_room_for_the_next_snapshot_unless_there_is_a_spare_file) {
  open();
  ASSERT_TRUE(append());
  for (std::uint64_t i = 1; i <= 2; ++i) {
    auto image = std::make_shared<raft::snapshot>(*image_at(1, 1));
    image->image = shared_bytes{std::string(2 * mib, 'i')};
    write_batch taken = batch(++sequence);
    taken.image = image;
    ASSERT_TRUE(store->write(std::move(taken)));
    while (works()) {
      // Piece by piece.
    }
    ASSERT_TRUE(store->sync());
    disk->set_capacity(disk->free_bytes() > 0 ? 1'024 * mib : 0);
    const auto used = 1'024 * mib - disk->free_bytes();
    disk->set_capacity(used + 3 * mib);
    // Three are free, two of them the reserve.
    EXPECT_EQ(store->room(), i == 1 ? disk_room::low : disk_room::enough);
    disk->set_capacity(64 * mib);
    EXPECT_EQ(store->room(), disk_room::enough);
  }
}

TEST_F(a_small_disk, begins_a_received_snapshot_when_it_fits) {
  open();
  ASSERT_TRUE(append());
  auto image = std::make_shared<raft::snapshot>(*image_at(100, 1));
  image->image = shared_bytes{std::string(9 * mib, 'i')};
  write_batch received = batch(++sequence);
  received.image = image;
  received.image_replaces_log = true;
  ASSERT_TRUE(store->write(std::move(received)));
  const auto synced = store->sync();
  ASSERT_TRUE(synced) << to_string(synced.error());
  EXPECT_LT(synced->value, sequence);
  EXPECT_EQ(images(), 0u);
  EXPECT_EQ(store->room(), disk_room::none);
  disk->set_capacity(64 * mib);
  EXPECT_EQ(*store->sync(), write_sequence{sequence});
  store->abandon();
  const auto found = open();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->image, image->image);
}

} // namespace
} // namespace quorate::storage
