// An operator's procedures for a set's database; quorate/durable/database.hpp describes them. After
// an error or a crash at any step, the operator repeats the procedure.
//
// Thread safety: functions without shared state. All of them block.
#pragma once

#include "quorate/durable/database.hpp"
#include "runtime/durable/database/set_access.hpp"

#include <cstdint>
#include <functional>

namespace quorate::durable {

/// The lease of a host that has just crashed ends within this time.
inline constexpr std::uint64_t host_exit_timeout_ms = 15'000;

/// `seed` must be random. A repeated call ignores it.
result<move_outcome> attach_set(const set_access& access, const attach_options& options,
                                std::uint64_t seed);

/// Fails if `attach_set` would refuse the set, and changes nothing.
result<void> check_attachment(const set_access& access, const attach_options& options);

/// Checks that a host with this database may join the set, and attaches the set if it has no data.
/// Otherwise changes nothing, and names the command that the set needs.
result<void> prepare_hosting(const set_access& access, std::uint64_t seed);

result<move_outcome> detach_set(const set_access& access,
                                const std::function<void(const move_outcome&)>& progress,
                                std::uint64_t seed);

/// Fails if `reconcile_set` would refuse the set. Applies the journal, but leaves the database to
/// its cluster.
result<void> check_reconciliation(const set_access& access);
result<void> reconcile_set(const set_access& access);

result<adoption_report> adopt_set(const set_access& access, bool accepts_loss, std::uint64_t seed);

// -- shared by the procedures ---------------------------------------------------------------------

inline constexpr sharding::shard_layout sql_layout{sql::set_shard_count, shard_hash::mixed};

inline move_outcome outcome_of(sql::item_totals moved) {
  using sql::item_kind;
  return {true, moved[item_kind::state].count, moved[item_kind::row].count,
          moved[item_kind::reminders].count, moved[item_kind::reply].count};
}

/// Errors: `key_absent` for a set in the store; that of `unconverted_error`.
inline result<void> require_sql(const std::string& set, const attachment& attached) {
  if (attached.needs_conversion())
    return unconverted_error(set);
  return attached.is_in_sql()
           ? result<void>{}
           : make_error(errc::key_absent, "No database is attached to that set.");
}

/// Fails unless the database has exactly these items.
result<void> check_totals(const set_access& access, const sql::item_totals& expected);

} // namespace quorate::durable
