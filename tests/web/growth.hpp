// Detects memory leaks by measuring this process's heap growth.
#pragma once

#include "tests/web/served.hpp"

#include <gtest/gtest.h>
#include <malloc.h>

#include <cstddef>

namespace quorate::web {

/// Calls `use` in two rounds of `count`, and checks the heap growth of the second round; the first
/// warms up caches and threads. Waits for memory that is freed asynchronously.
template <class Use>
testing::AssertionResult does_not_leak(std::size_t count, std::size_t bytes_each_max,
                                       const Use& use) {
  const auto bytes_in_use = [] { return ::mallinfo2().uordblks; };
  const auto use_all = [&] {
    for (std::size_t i = 0; i < count; ++i)
      use();
  };
  use_all();
  std::this_thread::sleep_for(std::chrono::milliseconds{300}); // Lets the baseline settle.
  const auto before = bytes_in_use();
  use_all();
  const auto most = before + count * bytes_each_max;
  if (wait_until([&] { return bytes_in_use() <= most; }))
    return testing::AssertionSuccess();
  return testing::AssertionFailure()
         << "each leaves " << (bytes_in_use() - before) / count << " bytes";
}

} // namespace quorate::web
