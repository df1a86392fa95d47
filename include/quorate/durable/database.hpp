// Operates a set of durable entities that has a database (docs/postgres.md). All
// functions block, and also return the errors of a store request, and `database_unavailable`. After
// an error or a crash, repeat the call.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Comes from `postgres::open` or `testing::memory_database`.
class entity_database;

/// Returns whether a database is attached to the set.
QUORATE_EXPORT result<bool> has_durable_database(const client& store, const std::string& set);

/// Returns the entity's state. Needs no running host.
QUORATE_EXPORT result<std::optional<durable_item>> read_durable_state(const client& store,
                                                                      const std::string& set,
                                                                      const std::string& key,
                                                                      entity_database& database);

/// Returns the entity's reminders. Needs no running host.
QUORATE_EXPORT result<std::vector<durable_item>> read_durable_reminders(const client& store,
                                                                        const std::string& set,
                                                                        const std::string& key,
                                                                        entity_database& database);

/// The data that `attach_durable_set` or `detach_durable_set` has moved. A dry run only counts.
struct move_outcome {
  bool changed = false; ///< False if the data was already in its place.
  std::uint64_t states = 0;
  std::uint64_t rows = 0;
  std::uint64_t reminder_lists = 0; ///< The entities that have reminders or rows.
  std::uint64_t stored_replies = 0;
  /// Set if the store was restored. The newer states in the tables of an earlier release then stay
  /// in those tables.
  std::optional<revision> rolled_back_to{};
  std::string loss{}; ///< Describes the loss that was accepted, if any.
};

/// Options of `attach_durable_set`.
struct attach_options {
  bool is_dry_run = false; ///< Checks and counts the data, also while hosts run.
  /// Continues although the tables of an earlier release lack states, or don't match the store.
  bool accept_loss = false;
  std::function<void(const move_outcome&)> progress{}; ///< Called often, on the caller's thread.
};

/// Moves the set's states, rows, reminders and stored replies into the database: from the store,
/// and from the tables of the releases 0.5.0 to 0.7.0, which stay unchanged. The set switches in
/// one step at the end, and a repeated call continues the copy.
///
/// Errors: `key_absent` if the set doesn't exist; `precondition_failed` if the set has a host, or
/// the database has other data of that name, or data would be lost.
QUORATE_EXPORT result<move_outcome> attach_durable_set(const client& store, const std::string& set,
                                                       entity_database& database,
                                                       const attach_options& options = {});

/// Moves the set's data back into the store, and deletes it from the database.
///
/// Errors: `key_absent` if the set has no database; `precondition_failed` if the set has a host;
/// `memory_full` if the data doesn't fit, and the set stays attached.
QUORATE_EXPORT result<move_outcome> detach_durable_set(
  const client& store, const std::string& set, entity_database& database,
  const std::function<void(const move_outcome&)>& progress = {});

/// Applies the changes that the database lacks, and checks that it then matches the store. After a
/// restore of the store, also gives the database to the new cluster. Loses nothing, and hosts may
/// keep running.
///
/// Errors: `key_absent` if the set has no database; `precondition_failed` if the two don't match,
/// or another cluster is using the database.
QUORATE_EXPORT result<void> reconcile_durable_set(const client& store, const std::string& set,
                                                  entity_database& database);

/// The result of `adopt_durable_set`.
struct adoption_report {
  bool changed = false;     ///< False if the database already matched the store.
  std::uint64_t states = 0; ///< The states in the database.
  /// How many of the 64 shards have lost changes, in the store or in the database.
  std::uint32_t lossy_partitions = 0;
  std::string losses{}; ///< Describes the loss in sentences.
};

/// Makes the set continue from the data in the database, although that data doesn't match the
/// store. Pauses the set, because messages and jobs may repeat. Hosts may keep running.
///
/// Errors: `key_absent` if neither system has the set in SQL; `precondition_failed` without
/// `accept_loss`, with a message that says what would be lost; also if another cluster is using the
/// database.
QUORATE_EXPORT result<adoption_report> adopt_durable_set(const client& store,
                                                         const std::string& set,
                                                         entity_database& database,
                                                         bool accept_loss);

} // namespace quorate
