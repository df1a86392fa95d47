#include "quorate/storage_image.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <cstddef>

namespace quorate::storage {

image::image(const recovered& from)
  : rules_(from),
    snapshot_(from.image),
    entries_(from.entries.begin(), from.entries.end()) {
  // nop
}

void image::apply(const write_batch& batch) {
  rules_.check(batch);
  if (batch.drop_log && !mutated(mutant::disk_keeps_dropped_log)) {
    snapshot_ = nullptr;
    entries_.clear();
    dropped_to_ = {};
  }
  if (batch.image)
    snapshot_ = batch.image;
  if (batch.image_replaces_log) {
    entries_.clear();
    dropped_to_ = {};
  }
  if (batch.truncate_from)
    while (!entries_.empty() && entries_.back().index >= batch.truncate_from)
      entries_.pop_back();
  entries_.insert(entries_.end(), batch.entries.begin(), batch.entries.end());
  dropped_to_ = std::max(dropped_to_, batch.compact_to);
  drop_some();
}

/// Frees a batch of compacted entries. Freeing 500,000 entries together would delay the next write
/// by tens of milliseconds. Entries not yet freed are harmless: they look like log retained for
/// lagging followers.
void image::drop_some() {
  constexpr std::size_t free_batch_size = 1'024;
  for (std::size_t i = 0; i < free_batch_size && !entries_.empty(); ++i) {
    if (entries_.front().index > dropped_to_)
      return;
    entries_.pop_front();
  }
}

recovered image::content() const {
  recovered result;
  result.identity = identity();
  result.lowest = lowest();
  result.state = state();
  result.image = snapshot_;
  result.entries.assign(entries_.begin(), entries_.end());
  return result;
}

const raft::entry* image::find(log_index index) const noexcept {
  if (entries_.empty() || index < entries_.front().index || index > last().index)
    return nullptr;
  return &entries_[static_cast<std::size_t>(index.value - entries_.front().index.value)];
}

} // namespace quorate::storage
