// Crashes a restore at every write to a simulated disk.
#include "platform/rocksdb/store.hpp"
#include "runtime/backup/restored.hpp"
#include "tests/backup/sample_backup.hpp"
#include "tests/storage/simulated_files.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace quorate::backup {
namespace {

using storage::simulated_disk;

/// Restores a backup onto a simulated disk that can crash at any point.
class crashable_restore {
public:
  crashable_restore() {
    options_.engine.directory = "/n1";
    options_.engine.files = files_on(disk);
  }

  /// Runs the whole restore. Returns an error if the simulated disk reaches its crash point.
  result<void> restore() {
    storage::rocksdb_store store{options_};
    const auto found = store.load();
    if (!found)
      return found.error();
    EXPECT_FALSE(found->identity);
    first_node_options node;
    node.name = "n1";
    node.storage = storage_id{31, 32};
    node.cluster = restored_cluster_fingerprint;
    auto batch = make_restore_batch(backup_source.header(), backup_source.snapshot_bytes(), node);
    EXPECT_TRUE(batch) << to_string(batch.error());
    if (auto done = store.write(std::move(*batch)); !done)
      return done;
    if (auto done = store.sync(); !done)
      return done.error();
    return store.close();
  }

  storage::recovered load_storage() {
    storage::rocksdb_store store{options_};
    auto found = store.load();
    EXPECT_TRUE(found) << to_string(found.error());
    return found ? std::move(*found) : storage::recovered{};
  }

  std::shared_ptr<simulated_disk> disk = std::make_shared<simulated_disk>();
  const sample_backup backup_source;

private:
  storage::rocksdb_store::options options_;
};

/// Expects the storage to be fully restored, or to be empty and accept another restore.
void expect_empty_or_restored(crashable_restore& target, bool acknowledged) {
  auto found = target.load_storage();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  if (!found.identity) {
    EXPECT_FALSE(acknowledged);
    EXPECT_EQ(found.image, nullptr);
    ASSERT_TRUE(target.restore()) << "it can be tried again";
    found = target.load_storage();
  }
  ASSERT_TRUE(found.identity);
  EXPECT_EQ(found.identity->cluster, restored_cluster_fingerprint);
  EXPECT_TRUE(find_earlier_restoration(target.backup_source.header(), found));
}

void inject_crash(crashable_restore& target, int crash_kind) {
  base::random rng{static_cast<std::uint64_t>(crash_kind) + 1};
  if (crash_kind == 0)
    target.disk->process_death();
  else
    target.disk->power_failure(rng, crash_kind == 1 ? simulated_disk::loss::everything
                                                    : simulated_disk::loss::something);
}

TEST(a_crash_during_restore, leaves_the_directory_empty_or_fully_restored) {
  std::uint64_t changes = 0;
  {
    crashable_restore whole;
    ASSERT_TRUE(whole.restore());
    changes = whole.disk->changes();
  }
  ASSERT_GT(changes, 5U);
  for (std::uint64_t crash_point = 1; crash_point <= changes; ++crash_point)
    for (const int crash_kind : {0, 1, 2}) {
      SCOPED_TRACE("at change " + std::to_string(crash_point) + " of " + std::to_string(changes)
                   + ", end " + std::to_string(crash_kind));
      crashable_restore x;
      x.disk->stop_at(crash_point);
      const bool acknowledged = static_cast<bool>(x.restore());
      inject_crash(x, crash_kind);
      expect_empty_or_restored(x, acknowledged);
      ASSERT_FALSE(testing::Test::HasFailure());
    }
}

} // namespace
} // namespace quorate::backup
