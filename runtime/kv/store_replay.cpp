// A store that is built from the changes that another one has recorded, with their revisions.
#include "runtime/base/check.hpp"
#include "runtime/kv/store.hpp"

#include <utility>

namespace quorate::kv {

/// An event of the past may name a lease that has ended, so keys hang on none yet.
void store::replay(std::string_view key, content has, revision at) {
  QUORATE_CHECK(at && at >= current_ && leases_.size() == 0, "at", at.value);
  current_ = revision{at.value - 1};
  auto found = find(key);
  if (has) {
    if (found == live_.end())
      found = bring(std::string{key});
    has.hash = hash_of(key, has);
    change_content(*found, std::move(has));
  } else if (found != live_.end()) {
    take_away(found);
  }
  current_ = at;
}

void store::begin_history_at(revision at) {
  if (has_history())
    return;
  QUORATE_CHECK(at >= current_, "at", at.value);
  current_ = at;
  begin_history();
}

std::size_t store::end_replay() {
  std::size_t without = 0;
  for (auto& [key, state] : live_) {
    auto& has = state.now;
    if (leases_.find(has.lease) != nullptr) {
      leases_.attach(has.lease, key);
    } else if (std::exchange(has.lease, {})) {
      sum_ -= std::exchange(has.hash, hash_of(key, has));
      sum_ += has.hash;
      ++without;
    }
  }
  history_.sum_up();
  return without;
}

} // namespace quorate::kv
