#include "runtime/recover/stored_log.hpp"

#include "runtime/driver/snapshots/blocking_io.hpp"

#include <algorithm>
#include <vector>

namespace quorate::recover {

log_index stored_log::first_index() const noexcept {
  return first_omitted_ || loaded_.entries.empty() ? first_omitted_ : loaded_.entries.front().index;
}

result<machine::machine> stored_log::load_snapshot() const {
  if (loaded_.image == nullptr)
    return machine::machine{};
  auto state = driver::load_snapshot(loaded_.image, disk_);
  if (!state && state.error().code == errc::storage_corrupt && first_index() == log_index{1}
      && loaded_.entries.back().index >= loaded_.image->last.index)
    return machine::machine{};
  return state;
}

result<void> stored_log::for_each_entry(
  log_index after, log_index last,
  const std::function<result<void>(const raft::entry&)>& visit) const {
  constexpr std::size_t page_entries_max = 10'000;
  if (loaded_.entries.empty())
    return {};
  auto next = std::max(first_index(), log_index{after.value + 1});
  const auto visit_page = [&](const std::vector<raft::entry>& page) -> result<void> {
    for (const auto& entry : page) {
      if (entry.index < next || entry.index > last)
        continue;
      if (auto visited = visit(entry); !visited)
        return visited;
      next = log_index{entry.index.value + 1};
    }
    return {};
  };
  const auto last_on_disk = std::min(last, log_index{loaded_.entries.front().index.value - 1});
  while (next <= last_on_disk) {
    const auto page = disk_->execute({0, storage::read_entries{next, last_on_disk, page_entries_max,
                                                               driver::tool_piece_bytes, true}});
    if (auto visited = page.failure.code == errc::none ? visit_page(page.entries) : page.failure;
        !visited)
      return visited;
  }
  return visit_page(loaded_.entries);
}

} // namespace quorate::recover
