#include "tests/sim/database/administrator.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

constexpr std::uint64_t task_ms_max = 1'500;

/// Moves the rows and the witnesses of a partition to the returned table.
durable::memory_tables::states_table take_partition(durable::memory_tables::states_table& from,
                                                    std::uint32_t partition) {
  durable::memory_tables::states_table out;
  for (const auto& row : std::exchange(from.rows, {}))
    (durable::partition_of(row.first) == partition ? out : from).rows.insert(row);
  for (const auto& witness : std::exchange(from.witnesses, {}))
    (witness.first.first == partition ? out : from).witnesses.insert(witness);
  return out;
}

} // namespace

simulated_administrator::simulated_administrator(simulated_stores& stores, base::random rng,
                                                 std::uint64_t evict_after_ms)
  : stores_(stores),
    rng_(rng),
    evict_after_ms_(evict_after_ms),
    may_lose_(rng_.chance(40)),
    overwrites_rows_(!may_lose_ && rng_.chance(40)) {
  // nop
}

void simulated_administrator::work() {
  if (stores_.is_being_administered)
    return;
  const auto roll = rng_.below(may_lose_ ? 20 : 8);
  if (roll == 0)
    restore_table_by_table();
  else if (roll == 1)
    truncate_and_refill();
  else if (roll == 2)
    detach_table_partition();
  else if (roll == 3)
    add_constraint();
  else if (roll < 8 && overwrites_rows_)
    overwrite_resident_rows();
  else if (roll == 4)
    move_to_subscriber();
  else if (roll < 8)
    fail_over_with_short_lag();
  else if (roll == 8)
    truncate();
  else if (roll < 13 && !stores_.dumps.empty())
    fail_over_to_dump();
  else if (roll < 15 && !stores_.dumps.empty())
    restore_only_states();
  else
    stores_.dumps.push_back(stores_.tables);
}

void simulated_administrator::copy_table(table which, const durable::memory_tables& source) {
  auto& tables = stores_.tables;
  if (which == table::exports)
    tables.exports = source.exports;
  else if (which == table::partitions)
    tables.partitions = source.partitions;
  else if (which == table::states)
    tables.states = source.states;
  else
    tables.superseded = source.superseded;
}

void simulated_administrator::finish_after(std::uint64_t delay_ms, const char* task,
                                           std::function<void()> last_step) {
  stores_.log(" starts: ", task);
  stores_.is_being_administered = true;
  stores_.time.after(ms(delay_ms), [this, task, step = std::move(last_step)] {
    stores_.is_being_administered = stores_.refuses_exports = false;
    stores_.tables.refuses = durable::memory_tables{}.refuses;
    stores_.log(" ends: ", task);
    stores_.hit(task);
    step();
  });
}

// -- tasks that lose nothing ----------------------------------------------------------------------

/// Exports fail until the restore has created the primary keys.
void simulated_administrator::restore_table_by_table() {
  const auto dump = std::exchange(stores_.tables, {});
  stores_.refuses_exports = true;
  for (std::uint64_t index = 0; index < table_count; ++index)
    stores_.time.after(ms(rng_.below(task_ms_max)),
                       [=, this] { copy_table(static_cast<table>(index), dump); });
  finish_after(task_ms_max, "dump restored", [] {});
}

void simulated_administrator::truncate_and_refill() {
  const auto which = static_cast<table>(rng_.below(table_count));
  finish_after(rng_.below(task_ms_max), "table refilled",
               [this, which, dump = stores_.tables] { copy_table(which, dump); });
  copy_table(which, {});
  stores_.refuses_exports = true;
}

void simulated_administrator::detach_table_partition() {
  const auto partition = durable::partition_of(stores_.random_entity());
  stores_.tables.refuses = [partition](std::uint32_t x, const durable::state_row&) {
    return x == partition;
  };
  finish_after(rng_.below(task_ms_max), "partition reattached",
               [this, detached = take_partition(stores_.tables.states, partition)]() mutable {
                 stores_.tables.states.rows.merge(detached.rows);
                 stores_.tables.states.witnesses.merge(detached.witnesses);
               });
}

/// The constraint refuses one entity, or all witnesses.
void simulated_administrator::add_constraint() {
  stores_.tables.refuses = [key = rng_.chance(80) ? stores_.random_entity() : ""](
                             std::uint32_t, const durable::state_row& row) {
    return row.key == key;
  };
  finish_after(rng_.below(task_ms_max), "constraint dropped", [] {});
}

/// The replica lacks only states that haven't been idle for long enough to be evicted.
void simulated_administrator::fail_over_with_short_lag() {
  finish_after(evict_after_ms_ * 3 / 4, "short lag", [this, replica = stores_.tables] {
    stores_.tables = replica;
    ++stores_.server_number;
  });
}

/// Hosts export nothing to a subscriber, until it has caught up and its subscription is dropped.
void simulated_administrator::move_to_subscriber() {
  finish_after(rng_.below(task_ms_max), "subscriber behind", [this, subscriber = stores_.tables] {
    stores_.refuses_exports = true;
    finish_after(rng_.below(task_ms_max), "subscriber caught up",
                 [this, publisher = std::exchange(stores_.tables, subscriber)] {
                   stores_.tables = publisher;
                 });
  });
}

/// Acts like a replication tool that applies older changes, and that hosts can't detect.
void simulated_administrator::overwrite_resident_rows() {
  auto& rows = stores_.tables.states.rows;
  for (const auto& [entity, state] : stores_.states) {
    const auto stored = stores_.find(stores_.keys.key(durable::folder::state, entity));
    const auto row = rows.find(entity);
    if (row == rows.end() || row->second.modified != stored.mod_revision
        || stores_.verified.count({entity, stored.mod_revision}) != 0)
      continue;
    stores_.log(" overwrites the row of ", entity);
    stores_.hit("row overwritten");
    stores_.has_overwritten_rows = true;
    row->second.modified = stored.create_revision;
    row->second.state = "older";
    if (!state.state.empty() && rng_.chance(30)) {
      rows.erase(row);
      // A late export could fill the gap with an old row, which the audit would report as extra.
      ++stores_.connection_epoch;
    }
  }
}

// -- tasks that may lose states -------------------------------------------------------------------

void simulated_administrator::fail_over_to_dump() {
  auto& dumps = stores_.dumps;
  std::swap(stores_.tables, dumps[rng_.chance(60) ? dumps.size() - 1 : rng_.below(dumps.size())]);
  stores_.may_have_lost = true;
  finish_after(0, "failover", [] {});
}

/// The other tables may be older or newer, or from another attachment.
void simulated_administrator::restore_only_states() {
  copy_table(table::states, stores_.dumps[rng_.below(stores_.dumps.size())]);
  stores_.may_have_lost = true;
  finish_after(0, "states restored alone", [] {});
}

void simulated_administrator::truncate() {
  copy_table(static_cast<table>(rng_.below(table_count)), {});
  stores_.may_have_lost = true;
  finish_after(0, "table truncated", [] {});
}

} // namespace quorate::sim
