// Tests `range_cache` against a real store.
#include "runtime/client/range_cache.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/watches.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace quorate::client_side {
namespace {

class range_cache_test : public ::testing::Test {
protected:
  range_cache_test() {
    store_.enable_history();
    for (int i = 0; i < 10; ++i)
      put("k" + std::to_string(i), "old");
  }

  void put(std::string key, const char* value) {
    store_.apply(kv::put{std::move(key), shared_bytes{value}, {}});
  }

  /// Reads one page of one or two records.
  std::vector<range_cache::change> read_one_page() {
    const auto request = std::get<kv::range_request>(cache_.next_read_request());
    constexpr std::size_t two_records = 8;
    auto found = store_.range(request.query, two_records);
    if (!found)
      return cache_.on_read_reply(found.error());
    return cache_.on_read_reply(
      kv::store_reply{kv::range_reply{std::move(*found), store_.current_revision()}});
  }
  std::size_t read_all_pages() {
    std::size_t answers = 0;
    for (; cache_.needs_read(); ++answers)
      read_one_page();
    return answers;
  }

  /// Delivers the pending watch events, and returns the resulting changes.
  std::vector<range_cache::change> deliver_events() {
    std::vector<range_cache::change> out;
    watches_.scan(store_);
    for (auto& each : watches_.take_updates())
      if (auto* batch = std::get_if<kv::watch_batch>(&each.update))
        for (auto& change : cache_.on_watch_event(std::move(*batch)))
          out.push_back(std::move(change));
    return out;
  }

  kv::store store_;
  kv::watches watches_;
  range_cache cache_{kv::prefix_range("k")};
};

TEST_F(range_cache_test, reads_all_pages_at_one_revision) {
  read_one_page();
  ASSERT_TRUE(cache_.needs_read()) << "that was all";
  EXPECT_EQ(cache_.records().size(), 0U) << "a part of it is nothing to show";
  const auto first = store_.current_revision();
  put("k9", "new");
  EXPECT_GT(read_all_pages(), 1U);
  EXPECT_EQ(cache_.current_revision(), first);
  EXPECT_EQ(cache_.records().size(), 10U);
  EXPECT_EQ(cache_.records().at("k9").value.view(), "old");
  watches_.start(kv::watcher_id{1}, cache_.watch_request(), store_);
  EXPECT_EQ(deliver_events().size(), 1U);
  EXPECT_EQ(cache_.records().at("k9").value.view(), "new");
}

TEST_F(range_cache_test, reports_missed_changes_after_a_reload) {
  read_all_pages();
  const auto watch = cache_.watch_generation();
  EXPECT_NE(watch, 0U);
  put("k1", "new");
  store_.apply(kv::erase{"k2", {}});
  EXPECT_TRUE(cache_.on_watch_event(make_error(errc::compacted)).empty());
  EXPECT_EQ(cache_.watch_generation(), 0U);
  std::vector<range_cache::change> changes;
  while (cache_.needs_read())
    changes = read_one_page();
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_EQ(changes[0].key, "k1");
  EXPECT_FALSE(changes[1].current);
  EXPECT_NE(cache_.watch_generation(), watch) << "it is another watch";
}

TEST_F(range_cache_test, restarts_the_read_after_a_compaction_between_pages) {
  read_one_page();
  put("k0", "new");
  store_.execute(kv::change{kv::compaction{store_.current_revision()}});
  read_all_pages();
  EXPECT_EQ(cache_.current_revision(), store_.current_revision());
  EXPECT_EQ(cache_.records().at("k0").value.view(), "new");
}

} // namespace
} // namespace quorate::client_side
