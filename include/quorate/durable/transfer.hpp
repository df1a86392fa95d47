// Exports and imports the states and rows of durable entities as JSON Lines (docs/repair.md).
// Reminders, expiries, pending messages, dead letters, questions and stored replies aren't carried.
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

class entity_database;

/// The entities or lines that a transfer has left out.
struct transfer_failures {
  static constexpr std::size_t listed_max = 1'000;

  struct failure {
    std::string key{};      ///< Empty if a line's key is unknown.
    std::uint64_t line = 0; ///< Counts from 1. Zero in an export.
    std::string cause{};
  };

  std::uint64_t count = 0;
  std::vector<failure> listed{}; ///< The first `listed_max`.

  void add(failure failed) {
    if (++count <= listed_max)
      listed.push_back(std::move(failed));
  }
};

/// The result of `export_durable_entities`.
struct export_outcome {
  std::uint64_t entities = 0;
  std::uint64_t rows = 0;
  transfer_failures refused{}; ///< The entities with a value that JSON would change.
};

/// Options of `export_durable_entities`.
struct export_options {
  std::string key{}; ///< Empty: all entities.
  bool is_prefix = false;
  /// Has the evicted states. Required if the set has a database, and otherwise ignored.
  std::shared_ptr<entity_database> database{};
  /// How long one step is retried while the store or the database fails.
  std::chrono::milliseconds retry_timeout = std::chrono::minutes{1};
  std::function<void(const export_outcome&)> progress{}; ///< Called often, on the caller's thread.
};

/// Writes each entity that exists throughout the call once, with its state and rows of one moment.
/// Blocks, and needs no host. **Check `export_outcome::refused`.**
///
/// Errors: `key_absent` if the set doesn't exist; `invalid_argument` if its database is missing;
/// `precondition_failed` if the set was attached or detached meanwhile, or `out` has failed.
QUORATE_EXPORT result<export_outcome> export_durable_entities(const client& store,
                                                              const std::string& set,
                                                              std::ostream& out,
                                                              const export_options& options = {});

/// The result of `import_durable_entities`. A dry run counts what an import would do.
struct import_outcome {
  std::uint64_t entities = 0; ///< The number of entities in the input.
  std::uint64_t created = 0;
  std::uint64_t replaced = 0;
  std::uint64_t unchanged = 0;   ///< These entities already have the input's state and rows.
  transfer_failures bad_lines{}; ///< If there is any, nothing was changed.
  transfer_failures conflicts{}; ///< The entities that exist, or have changed since their export.
};

/// Options of `import_durable_entities`.
struct import_options {
  /// Replaces the state and all rows of each entity that still has the `stamp` of its line.
  bool overwrites = false;
  /// Replaces the `stamp` of an input with a single entity. Needs `overwrites`.
  std::string stamp{};
  bool is_dry_run = false;
  /// How long one step is retried while a host or the store fails, or memory is short.
  std::chrono::milliseconds retry_timeout = std::chrono::minutes{1};
  std::function<void(const import_outcome&)> progress{}; ///< Called often, on the caller's thread.
};

/// Lets the hosts check all lines, and then write the entities. `in` must be seekable. Blocks, and
/// is safe to repeat. An entity with up to 200 rows and 1 MiB is written atomically. Needs the
/// permissions to host the set. **Check `bad_lines` and `conflicts`.**
///
/// Errors: `key_absent` if the set doesn't exist; `unreachable` without a host; `invalid_argument`;
/// `permission_denied`; `memory_full`; those of `durable_entities::request`.
QUORATE_EXPORT result<import_outcome> import_durable_entities(const client& store,
                                                              const std::string& set,
                                                              std::istream& in,
                                                              const import_options& options = {});

} // namespace quorate
