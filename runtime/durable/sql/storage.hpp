// The storage of a set whose states, reminders, rows and stored replies are only in a database
// (ADR 64). A batch commits in the store as a journal record, is applied to the database, and is
// then answered. The engine keeps using store keys for these *items*.
//
// Invariant: a shard's items are the result of its journal up to the shard's position.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/sql/item_reader.hpp"
#include "runtime/durable/sql/journal_pruner.hpp"
#include "runtime/durable/sql/journal_writer.hpp"
#include "runtime/durable/sql/recovery.hpp"
#include "runtime/durable/sql/reminder_lister.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace quorate::durable::sql {

class storage {
public:
  storage(const storage_options& options, const context::engine_parts& host, agenda& wakeups,
          item_reader::reply_callback on_read)
    : shared(options, host),
      writer(shared),
      reader(shared, std::move(on_read)),
      reminders(shared, wakeups),
      pruner(shared, writer),
      recoveries(shared, [this](std::uint32_t shard) {
        reminders.restart(shard);
        pruner.on_current(shard);
      }) {
    // nop
  }
  storage(const storage&) = delete;
  storage& operator=(const storage&) = delete;

  void release(std::uint32_t shard) {
    shared.release(shard);
    pruner.release(shard);
  }
  /// Adds the requests that are due to the effects.
  void send() {
    reader.send();
    const auto now_ms = shared.now_ms();
    const bool may_list = listing_ms_ <= now_ms && !reminders.has_backlog();
    if (!shared.take_changed() && due_ms_ > now_ms && !may_list) // The parts visit every shard.
      return;
    recoveries.advance();
    pruner.advance();
    if (!reminders.has_backlog())
      reminders.advance();
    due_ms_ = std::min(recoveries.due_ms(), pruner.due_ms());
    listing_ms_ = reminders.due_ms();
  }
  storage_counts counts() const {
    auto out = shared.counts;
    for (const auto& [shard, status] : shared.shards())
      out.refused_shards += writer.refuses(shard) ? 1 : 0;
    out.journal_bytes = pruner.journal_bytes();
    return out;
  }
  /// Valid after `send`.
  std::uint64_t due_ms() const {
    return std::min({due_ms_, reader.due_ms(), reminders.has_backlog() ? never : listing_ms_});
  }

  context shared;
  journal_writer writer;
  item_reader reader;
  reminder_lister reminders;
  journal_pruner pruner;
  recovery recoveries;

private:
  std::uint64_t due_ms_ = never;
  std::uint64_t listing_ms_ = never;
};

} // namespace quorate::durable::sql
