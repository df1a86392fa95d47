#include "runtime/kv/watch_index.hpp"

#include "runtime/base/random.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <set>

namespace quorate::kv {
namespace {

struct indexed_watch {
  key_range keys;
  std::size_t index_slot = 0;
};

TEST(watch_index, finds_each_watch_whose_range_has_the_key_once) {
  base::random rng{1};
  const auto draw_key = [&] {
    std::string key(rng.below(5), '\0');
    for (auto& byte : key)
      byte = "\0ab\xFF"[rng.below(4)];
    return key;
  };
  watch_index<indexed_watch> index;
  std::deque<indexed_watch> all;
  for (int step = 0; step < 3'000; ++step) {
    const auto from = draw_key();
    const key_range kinds[]{single_key(from),
                            prefix_range(from),
                            {from, draw_key()},
                            {from + draw_key(), from + draw_key()}};
    all.push_back({kinds[rng.below(4)]});
    index.add(all.back().keys, all.back());
    for (; all.size() > 60; all.pop_front())
      index.remove(all.front().keys, all.front());
    const auto key = draw_key();
    std::multiset<const indexed_watch*> found;
    index.for_each_matching_watch(key, [&](const indexed_watch& x) { found.insert(&x); });
    std::multiset<const indexed_watch*> expected;
    for (const auto& each : all)
      if (in_range(each.keys, key))
        expected.insert(&each);
    ASSERT_EQ(found, expected) << "step " << step;
  }
}

} // namespace
} // namespace quorate::kv
