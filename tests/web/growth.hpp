// Whether what comes and goes leaves anything in the heap of this process.
#pragma once

#include "tests/web/served.hpp"

#include <gtest/gtest.h>
#include <malloc.h>

#include <cstddef>

namespace quorate::web {

/// Makes and drops `count` of something twice, and compares the heap after the first time with that
/// after the second: caches and threads are there by then. What is let go a little later has its
/// time, on a busy machine too; what stays, stays.
template <class Use>
testing::AssertionResult does_not_leak(std::size_t count, std::size_t bytes_each_max,
                                       const Use& use) {
  const auto bytes_in_use = [] { return ::mallinfo2().uordblks; };
  const auto use_all = [&] {
    for (std::size_t i = 0; i < count; ++i)
      use();
  };
  use_all();
  std::this_thread::sleep_for(std::chrono::milliseconds{300}); // Without it, it finds less.
  const auto before = bytes_in_use();
  use_all();
  const auto most = before + count * bytes_each_max;
  if (soon([&] { return bytes_in_use() <= most; }))
    return testing::AssertionSuccess();
  return testing::AssertionFailure()
         << "each leaves " << (bytes_in_use() - before) / count << " bytes";
}

} // namespace quorate::web
