// Splits a batch of watch requests so that each part fits in one frame.
#pragma once

#include "messages/watch.hpp"

#include <vector>

namespace quorate::wire {

/// Returns the requests in their order, in batches of a few megabytes at most. A request that is
/// larger than that gets a batch of its own.
std::vector<kv::watch_request_batch> split_into_frames(kv::watch_request_batch calls);

} // namespace quorate::wire
