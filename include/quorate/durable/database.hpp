// Operates a set of durable entities that has a database (docs/postgres-operations.md). All
// functions block, and also return the errors of a store request, and `database_unavailable`. They
// are idempotent, and hosts may keep running.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Comes from `postgres::open` or `testing::memory_database`.
class entity_database;

/// Returns whether a database is attached to the set, so that the store may lack states.
QUORATE_EXPORT result<bool> has_durable_database(const client& store, const std::string& set);

/// Returns the entity's state from the store, or from the database if the state is evicted.
QUORATE_EXPORT result<std::optional<durable_item>> read_durable_state(const client& store,
                                                                      const std::string& set,
                                                                      const std::string& key,
                                                                      entity_database& database);

/// Returns the entity's reminders, including those that are evicted with its state.
QUORATE_EXPORT result<std::vector<durable_item>> read_durable_reminders(const client& store,
                                                                        const std::string& set,
                                                                        const std::string& key,
                                                                        entity_database& database);

/// What `reconcile_durable_set` may do.
struct reconcile_options {
  /// After a restore or a forced recovery, deletes the rows that are newer than the store.
  bool roll_back = false;
  /// Uses a database that lacks evicted states. Those entities get an older state, or none.
  /// Also replaces the rows that are newer than their states in the store.
  bool accept_loss = false;
};

/// What `reconcile_durable_set` has done.
struct reconcile_outcome {
  std::optional<revision> rolled_back_to{};
  std::uint32_t lossy_partitions = 0; ///< How many of the 64 partitions lack evicted states.
  /// The partitions whose rows had no checksum to compare with, usually because hosts of release
  /// 0.5.0 have used them. Later audits compare with the present rows.
  std::uint32_t unaudited_partitions = 0;
  std::uint64_t states = 0; ///< The rows in the view, before a rollback.
  std::uint64_t states_without_json = 0;
  std::uint64_t replaced_rows = 0; ///< The rows that were newer than their states in the store.
};

/// Audits all rows against the store's checksums, and makes the database match the store. The hosts
/// then export all states of the store again. Errors: `key_absent` if the set has no database;
/// `precondition_failed` if `options` don't allow what is needed, or the database belongs to
/// another cluster.
QUORATE_EXPORT result<reconcile_outcome> reconcile_durable_set(
  const client& store, const std::string& set, entity_database& database,
  const reconcile_options& options = {});

/// The result of `adopt_durable_set`.
struct adoption_report {
  bool changed = false; ///< False if the database already matched the store, or had nothing to
                        ///< adopt.
  std::uint64_t states = 0;
  std::uint64_t replaced_states = 0;  ///< The states in the store that a row has replaced.
  std::uint32_t lossy_partitions = 0; ///< The partitions in which the database is older than the
                                      ///< store.
  /// The store's keys of entities that have changed or were erased since the backup.
  std::uint64_t deleted_rows = 0;
  std::uint64_t deleted_reminders = 0; ///< Omits the reminders that newer reminders replace.
  std::uint64_t deleted_messages = 0;  ///< Includes dead letters.
  std::uint64_t closed_questions = 0;
  /// The keys that stay, although they are older than their entities' states.
  std::uint64_t outdated_rows = 0;
  std::uint64_t outdated_reminders = 0;
  std::uint64_t outdated_messages = 0;
  /// The entities that have outdated keys or closed questions, and the first 1,000 of their keys.
  std::uint64_t mixed_entities = 0;
  std::vector<std::string> mixed_keys{};
  /// The entities that had rows, and have none in the store. Known only if the set evicts
  /// reminders.
  std::uint64_t entities_without_rows = 0;
  std::string losses{}; ///< Describes all of this in sentences.
};

/// Makes a new or restored store continue from the database's states. Errors: `precondition_failed`
/// without `accept_loss`, with a message that says what would be lost; also if another cluster is
/// using the database.
QUORATE_EXPORT result<adoption_report> adopt_durable_set(const client& store,
                                                         const std::string& set,
                                                         entity_database& database,
                                                         bool accept_loss);

/// Copies the evicted states and reminders into the store, after which hosts need no database. The
/// rows stay. Errors: `key_absent` as above; `memory_full` if the states don't fit, and the set
/// stays attached.
QUORATE_EXPORT result<void> detach_durable_set(const client& store, const std::string& set,
                                               entity_database& database);

} // namespace quorate
