// Snapshots of the store on disk: written in pieces while the log goes on, received, and damaged.
#include "platform/rocksdb/store.hpp"
#include "runtime/storage/records.hpp"
#include "tests/storage/on_disk.hpp"

#include <filesystem>
#include <memory>
#include <optional>
#include <string>

namespace quorate::storage {
namespace {

std::shared_ptr<const raft::snapshot> large_image(std::uint64_t index, std::size_t bytes) {
  auto out = std::make_shared<raft::snapshot>(*image_at(index, 1));
  out->image = shared_bytes{std::string(bytes, static_cast<char>('a' + index))};
  return out;
}

class with_small_pieces : public on_disk {
public:
  with_small_pieces() {
    auto how = in(directory);
    how.image_piece_bytes = 100;
    small.emplace(how);
  }
  void open_small() {
    auto loaded = small->load();
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    found = *loaded;
  }
  write_batch taken(std::uint64_t sequence, std::uint64_t index, std::size_t bytes) const {
    write_batch out = batch(sequence);
    out.image = large_image(index, bytes);
    return out;
  }
  void begin_log() {
    open_small();
    ASSERT_TRUE(small->write(batch(1).identity("n", 1).state(1).entries(1, 9, 1)));
    ASSERT_TRUE(small->sync());
  }
  void work_until_done() {
    for (int i = 0; i < 100; ++i) {
      const auto more = small->work();
      ASSERT_TRUE(more);
      if (!*more)
        return;
    }
    FAIL() << "it never ends";
  }
  std::size_t image_files() const {
    std::size_t out = 0;
    for (const auto& x : std::filesystem::directory_iterator{directory})
      out += snapshot_file_number(x.path().filename().string()) ? 1 : 0;
    return out;
  }

  std::optional<rocksdb_store> small;
};

TEST_F(with_small_pieces, a_log_goes_on_while_its_snapshot_is_written) {
  begin_log();
  ASSERT_TRUE(small->write(taken(2, 5, 450)));
  ASSERT_TRUE(small->write(batch(3).compact_to(4)));
  ASSERT_TRUE(small->write(batch(4).entries(10, 10, 1)));
  ASSERT_EQ(*small->sync(), write_sequence{4});
  ASSERT_TRUE(*small->work());
  ASSERT_TRUE(small->write(batch(5).entries(11, 11, 1)));
  ASSERT_EQ(*small->sync(), write_sequence{5});
  small->abandon(); // Before the snapshot is whole.
  open_small();
  EXPECT_EQ(found.image, nullptr);
  EXPECT_EQ(found.entries.size(), 11U) << "what it would have allowed to compact is there";
  EXPECT_EQ(image_files(), 0U) << "and its pieces are not";
}

TEST_F(with_small_pieces, a_snapshot_allows_its_compaction_once_it_is_whole) {
  begin_log();
  ASSERT_TRUE(small->write(taken(2, 5, 450)));
  ASSERT_TRUE(small->write(batch(3).compact_to(4)));
  ASSERT_TRUE(small->sync());
  work_until_done();
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->image, large_image(5, 450)->image);
  ASSERT_EQ(found.entries.size(), 5U);
  EXPECT_EQ(found.entries.front().index, log_index{5});
}

TEST_F(with_small_pieces, a_newer_snapshot_waits_for_the_one_under_way) {
  begin_log();
  ASSERT_TRUE(small->write(taken(2, 5, 450)));
  ASSERT_TRUE(small->sync());
  ASSERT_TRUE(*small->work());
  ASSERT_TRUE(small->write(taken(3, 7, 350)));
  ASSERT_TRUE(small->write(taken(4, 9, 250)));
  work_until_done();
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->last.index, log_index{9}) << "that of 7 had become old";
  EXPECT_EQ(image_files(), 2U) << "one is spare";
}

TEST_F(with_small_pieces, a_received_snapshot_stops_the_one_under_way) {
  begin_log();
  ASSERT_TRUE(small->write(taken(2, 5, 450)));
  ASSERT_TRUE(small->sync());
  ASSERT_TRUE(*small->work());
  auto received = taken(3, 20, 330);
  received.image_replaces_log = true;
  ASSERT_TRUE(small->write(received));
  ASSERT_TRUE(small->sync());
  EXPECT_FALSE(*small->work());
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->last.index, log_index{20});
  EXPECT_TRUE(found.entries.empty());
  EXPECT_EQ(image_files(), 2U) << "one is spare";
}

TEST_F(with_small_pieces, a_shorter_snapshot_is_written_over_a_longer_one) {
  begin_log();
  std::uint64_t sequence = 2;
  for (std::size_t bytes : {450U, 350U, 250U, 150U}) {
    ASSERT_TRUE(small->write(taken(sequence, sequence + 1, bytes)));
    ++sequence;
    work_until_done();
    small->abandon();
    open_small();
    ASSERT_NE(found.image, nullptr) << bytes;
    EXPECT_EQ(found.image->image, large_image(sequence, bytes)->image);
    EXPECT_LE(image_files(), 2U);
  }
}

// The conformance suite: it was taken for a spare one, and isn't there.
TEST_F(with_small_pieces,
       a_received_snapshot_that_is_superseded_before_it_is_written_leaves_no_file) {
  begin_log();
  for (std::uint64_t i : {2U, 3U}) {
    auto received = taken(i, 10 * i, 330);
    received.image_replaces_log = true;
    ASSERT_TRUE(small->write(received));
  }
  ASSERT_TRUE(small->sync());
  auto received = taken(4, 40, 330);
  received.image_replaces_log = true;
  ASSERT_TRUE(small->write(received));
  ASSERT_TRUE(small->sync());
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->last.index, log_index{40});
}

// The conformance suite, seed 12: the received one was written under the other's number.
TEST_F(with_small_pieces, a_received_snapshot_and_one_taken_right_behind_it_are_two_files) {
  begin_log();
  auto received = taken(2, 20, 330);
  received.image_replaces_log = true;
  ASSERT_TRUE(small->write(received));
  ASSERT_TRUE(small->write(batch(3).entries(21, 22, 1)));
  ASSERT_TRUE(small->write(batch(4).image(21, 1, false)));
  ASSERT_TRUE(small->sync());
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr) << to_string(found.damage);
  EXPECT_EQ(found.image->image, image_at(21, 1)->image);
  EXPECT_EQ(found.entries.size(), 2U);
}

// Simulated disk, seed 1: the received one was written in the middle of the other.
TEST_F(with_small_pieces, a_snapshot_in_pieces_waits_for_a_received_one) {
  begin_log();
  auto received = taken(2, 20, 330);
  received.image_replaces_log = true;
  ASSERT_TRUE(small->write(received));
  ASSERT_TRUE(small->write(batch(3).entries(21, 22, 1)));
  ASSERT_TRUE(small->write(taken(4, 21, 450)));
  ASSERT_TRUE(*small->work());
  ASSERT_TRUE(small->sync());
  work_until_done();
  small->abandon();
  open_small();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->image, large_image(21, 450)->image);
}

TEST_F(with_small_pieces, a_dropped_log_takes_its_snapshots_along) {
  begin_log();
  ASSERT_TRUE(small->write(taken(2, 5, 50)));
  ASSERT_TRUE(small->sync());
  EXPECT_EQ(image_files(), 1U);
  ASSERT_TRUE(small->write(taken(3, 8, 450)));
  ASSERT_TRUE(small->sync());
  ASSERT_TRUE(*small->work());
  ASSERT_TRUE(small->write(batch(4).drop_log(4, 9, 1)));
  ASSERT_TRUE(small->sync());
  EXPECT_FALSE(*small->work());
  EXPECT_EQ(image_files(), 0U);
  small->abandon();
  open_small();
  EXPECT_EQ(found.image, nullptr);
  EXPECT_EQ(found.lowest.version, config_version{4});
}

TEST_F(with_small_pieces, a_damaged_snapshot_whose_log_is_gone_is_amnesia) {
  begin_log();
  ASSERT_TRUE(small->write(batch(2).image(5, 1, false).compact_to(4)));
  ASSERT_TRUE(small->sync());
  small->abandon();
  auto bytes = bytes_of(path("image-1"));
  ASSERT_FALSE(bytes.empty());
  bytes[0] ^= 1;
  overwrite(path("image-1"), bytes);
  open_small();
  EXPECT_EQ(found.damage.code, errc::storage_amnesiac) << to_string(found.damage);
}

TEST_F(with_small_pieces, a_damaged_snapshot_with_its_whole_log_is_not_needed) {
  begin_log();
  ASSERT_TRUE(small->write(batch(2).image(5, 1, false)));
  ASSERT_TRUE(small->sync());
  small->abandon();
  overwrite(path("image-1"), "");
  open_small();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  EXPECT_EQ(found.image, nullptr);
  EXPECT_EQ(found.entries.size(), 9U);
}

} // namespace
} // namespace quorate::storage
