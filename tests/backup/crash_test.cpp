// A crash while a backup is restored, at each change of a simulated disk.
#include "runtime/backup/restored.hpp"
#include "storage/rocksdb/store.hpp"
#include "tests/backup/saved_store.hpp"
#include "tests/storage/simulated_files.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace quorate::backup {
namespace {

using storage::simulated_disk;

/// A machine that can stop at any moment.
class a_dying_disk {
public:
  a_dying_disk() {
    how_.engine.directory = "/n1";
    how_.engine.files = files_on(disk);
  }

  /// The whole of it; an error wherever the disk gave up.
  result<void> restore() {
    storage::rocksdb_store store{how_};
    const auto found = store.load();
    if (!found)
      return found.error();
    EXPECT_FALSE(found->identity);
    first_node as;
    as.name = "n1";
    as.storage = storage_id{31, 32};
    as.cluster = fresh;
    auto batch = make_restore_batch(from.about(), from.image(), as);
    EXPECT_TRUE(batch) << to_string(batch.error());
    if (auto done = store.write(std::move(*batch)); !done)
      return done;
    if (auto done = store.sync(); !done)
      return done.error();
    return store.close();
  }

  storage::recovered read() {
    storage::rocksdb_store store{how_};
    auto found = store.load();
    EXPECT_TRUE(found) << to_string(found.error());
    return found ? std::move(*found) : storage::recovered{};
  }

  std::shared_ptr<simulated_disk> disk = std::make_shared<simulated_disk>();
  const saved_store from;

private:
  storage::rocksdb_store::options how_;
};

/// Empty or whole; and then it can be done again.
void expect_one_or_the_other(a_dying_disk& x, bool acknowledged) {
  auto found = x.read();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  if (!found.identity) {
    EXPECT_FALSE(acknowledged);
    EXPECT_EQ(found.image, nullptr);
    ASSERT_TRUE(x.restore()) << "it can be tried again";
    found = x.read();
  }
  ASSERT_TRUE(found.identity);
  EXPECT_EQ(found.identity->cluster, fresh);
  EXPECT_TRUE(find_earlier_restoration(x.from.about(), found));
}

void strike(a_dying_disk& x, int how) {
  base::random draw{static_cast<std::uint64_t>(how) + 1};
  if (how == 0)
    x.disk->process_death();
  else
    x.disk->power_failure(draw, how == 1 ? simulated_disk::loss::everything
                                         : simulated_disk::loss::something);
}

TEST(a_crash_while_it_is_restored, leaves_the_directory_empty_or_as_it_shall_be) {
  std::uint64_t changes = 0;
  {
    a_dying_disk whole;
    ASSERT_TRUE(whole.restore());
    changes = whole.disk->changes();
  }
  ASSERT_GT(changes, 5U);
  for (std::uint64_t at = 1; at <= changes; ++at)
    for (const int how : {0, 1, 2}) {
      SCOPED_TRACE("at change " + std::to_string(at) + " of " + std::to_string(changes) + ", end "
                   + std::to_string(how));
      a_dying_disk x;
      x.disk->stop_at(at);
      const bool acknowledged = static_cast<bool>(x.restore());
      strike(x, how);
      expect_one_or_the_other(x, acknowledged);
      ASSERT_FALSE(testing::Test::HasFailure());
    }
}

} // namespace
} // namespace quorate::backup
