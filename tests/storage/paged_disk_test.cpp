// Tests the RocksDB store as a paged disk: streamed snapshot files, and the log in pages.
#include "runtime/storage/records.hpp"
#include "tests/storage/on_disk.hpp"

#include <filesystem>
#include <memory>
#include <string>

namespace quorate::storage {
namespace {

class a_paged_disk : public on_disk {
public:
  void open_paged() {
    store.abandon();
    omitted = {};
    const auto retains = [](const raft::entry& x) { return x.index.value % 100 == 0; };
    auto loaded = store.load_paged({2'000, 100, retains}, omitted);
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    found = *loaded;
  }
  /// Appends the entries in runs of ten, and commits all but the last run.
  void append_entries(std::uint64_t first, std::uint64_t last, std::uint64_t entry_term) {
    for (auto i = first; i <= last; i += 10) {
      write_batch next = batch(++sequence).state(entry_term).entries(i, i + 9, entry_term);
      next.state->commit = log_index{i - 1};
      write(next);
    }
    sync();
  }
  void begin_log() {
    open_paged();
    write(batch(++sequence).identity("n", 1).state(1));
    append_entries(1, 300, 1);
  }
  errc run(io_operation operation) {
    last_result = store.execute({1, std::move(operation)});
    return last_result.failure.code;
  }
  raft::snapshot_file stream_file(std::uint64_t number, const std::string& content) {
    const auto half = content.size() / 2;
    EXPECT_EQ(run(append_piece{number, 0, content.substr(0, half), content.size()}), errc::none);
    EXPECT_EQ(run(append_piece{number, half, content.substr(half), content.size(), true}),
              errc::none);
    return {number, content.size(), checksum_of(content)};
  }
  void write_snapshot(std::uint64_t index, raft::snapshot_file file) {
    write_batch next = batch(++sequence);
    const auto whole = image_at(index, 1);
    next.image = std::make_shared<raft::snapshot>(
      raft::snapshot{whole->last, whole->config, {}, file});
    write(next);
  }
  bool has_file(std::uint64_t number) const {
    return std::filesystem::exists(path(snapshot_file_name(number)));
  }

  paged_contents omitted;
  io_result last_result;
  std::uint64_t sequence = 0;
};

TEST_F(a_paged_disk, loads_only_the_tail_and_reads_the_rest_in_pages) {
  begin_log();
  write(batch(++sequence).state(2).truncate_from(296)); // In the middle of a run.
  append_entries(296, 595, 2);
  open_paged();
  ASSERT_EQ(found.damage.code, errc::none) << found.damage.message;
  const auto& prefix = omitted.prefix;
  ASSERT_EQ(prefix.term_ends.size(), 2U);
  EXPECT_EQ(prefix.first, log_index{1});
  EXPECT_EQ(prefix.term_ends[0], (raft::log_position{log_index{295}, term{1}}));
  EXPECT_LT(found.entries.size(), 100U);
  EXPECT_EQ(found.entries.front().index.value, prefix.term_ends[1].index.value + 1);
  EXPECT_EQ(found.entries.back().index, log_index{595});
  EXPECT_EQ(prefix.retained_entries.size(), 5U);
  for (log_index next{3}; next <= prefix.term_ends[1].index;) {
    ASSERT_EQ(run(read_entries{next, prefix.term_ends[1].index, 25, 1'000'000}), errc::none);
    EXPECT_LT(last_result.entries.size(), 35U);
    for (const auto& entry : last_result.entries) {
      ASSERT_EQ(entry.index, next);
      EXPECT_EQ(entry.entry_term, term{next.value++ < 296 ? 1U : 2U}) << "an overwritten entry";
    }
  }
  append_entries(596, 605, 2); // The write rules know the whole log.
}

TEST_F(a_paged_disk, keeps_all_uncommitted_entries_in_memory) {
  begin_log();
  write_batch next = batch(++sequence).state(1).entries(301, 900, 1);
  next.state->commit = log_index{200};
  write(next);
  sync();
  open_paged();
  EXPECT_EQ(found.entries.front().index, log_index{201});
}

TEST_F(a_paged_disk, reports_compacted_entries_as_missing) {
  begin_log();
  write_snapshot(200, stream_file(1, "snapshot"));
  write(batch(++sequence).compact_to(155));
  sync();
  EXPECT_EQ(run(read_entries{log_index{155}, log_index{160}, 10, 1'000}), errc::storage_corrupt);
  ASSERT_EQ(run(read_entries{log_index{156}, log_index{158}, 10, 1'000}), errc::none);
  EXPECT_EQ(last_result.entries.size(), 3U);
  open_paged();
  EXPECT_EQ(omitted.prefix.first, log_index{156});
}

TEST_F(a_paged_disk, writes_snapshots_that_a_whole_load_reads) {
  begin_log();
  const auto content = std::string(150, 'a') + std::string(150, 'b');
  const auto file = stream_file(1, content);
  write_snapshot(200, file);
  sync();
  open_paged();
  ASSERT_NE(found.image, nullptr);
  EXPECT_TRUE(found.image->image.empty());
  EXPECT_EQ(found.image->file.checksum, file.checksum);
  EXPECT_EQ(omitted.snapshot_head.view(), content.substr(0, 100));
  EXPECT_EQ(omitted.last_file_number, 1U);
  ASSERT_EQ(run(read_piece{1, 140, 20}), errc::none);
  EXPECT_EQ(last_result.bytes.view(), content.substr(140, 20));
  store.abandon();
  open();
  EXPECT_EQ(found.image->image.view(), content);
  EXPECT_FALSE(found.image->file);
}

TEST_F(a_paged_disk, overwrites_no_file_that_the_node_holds) {
  begin_log();
  write_snapshot(100, stream_file(1, "first snapshot"));
  for (std::uint64_t number = 2; number <= 4; ++number) {
    write_snapshot(100 + number, stream_file(number, "a later snapshot"));
    sync();
    run(release_file{number});
  }
  ASSERT_EQ(run(read_piece{1, 0, 14}), errc::none);
  EXPECT_EQ(last_result.bytes.view(), "first snapshot");
  run(release_file{1});
  EXPECT_FALSE(has_file(1));
  EXPECT_TRUE(has_file(4)) << "the newest snapshot stays without the node";
}

TEST_F(a_paged_disk, keeps_a_released_file_until_its_successor_is_durable) {
  begin_log();
  write_snapshot(100, stream_file(1, "first snapshot"));
  sync();
  write_snapshot(200, stream_file(2, "second snapshot"));
  run(release_file{1});
  stream_file(3, "a file that would overwrite a spare file");
  open_paged(); // Without a sync.
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(omitted.snapshot_head.view(), "first snapshot");
}

TEST_F(a_paged_disk, abandons_an_unfinished_file_for_the_next) {
  begin_log();
  ASSERT_EQ(run(append_piece{1, 0, "begun", 10}), errc::none);
  stream_file(2, "another snapshot");
  EXPECT_FALSE(has_file(1));
  EXPECT_EQ(run(append_piece{1, 5, "ended", 10, true}), errc::storage_full);
}

TEST_F(a_paged_disk, refuses_a_file_that_does_not_fit_and_goes_on) {
  begin_log();
  EXPECT_EQ(run(append_piece{1, 0, "x", std::uint64_t{1} << 60, false, true}), errc::storage_full);
  EXPECT_FALSE(has_file(1));
  EXPECT_EQ(store.room(), disk_room::low);
  append_entries(301, 310, 1);
  stream_file(2, "a small snapshot");
  EXPECT_EQ(store.room(), disk_room::enough);
}

TEST_F(a_paged_disk, finds_a_truncated_snapshot_at_startup) {
  begin_log();
  write_snapshot(200, stream_file(1, std::string(300, 's')));
  write(batch(++sequence).compact_to(150));
  sync();
  std::filesystem::resize_file(path(snapshot_file_name(1)), 299);
  open_paged();
  EXPECT_EQ(found.damage.code, errc::storage_amnesiac);
}

} // namespace
} // namespace quorate::storage
