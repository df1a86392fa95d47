// Exports and imports durable entities as JSON Lines (docs/durable-operations.md): their states,
// rows, reminders and expiries. Pending messages, open questions, dead letters and stored replies
// aren't carried.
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
  /// The entities with pending messages, open questions or dead letters.
  transfer_failures refused{};
};

/// Options of `export_durable_entities`.
struct export_options {
  std::string key{}; ///< Empty: all entities.
  bool is_prefix = false;
  /// Required if the set has a database, and otherwise ignored.
  std::shared_ptr<entity_database> database{};
  /// How long one step is retried while the store or the database fails.
  std::chrono::milliseconds retry_timeout = std::chrono::minutes{1};
  std::function<void(const export_outcome&)> progress{}; ///< Called often, on the caller's thread.
  /// Exports an entity without its pending messages, open questions and dead letters. Otherwise
  /// such an entity is refused, after about a second of waiting for its messages and questions.
  bool omits_pending = false;
};

/// Writes each entity that exists throughout the call once, as it is at one moment.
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
  std::uint64_t unchanged = 0;   ///< These entities already are as the input describes them.
  transfer_failures bad_lines{}; ///< If there is any, nothing was changed.
  /// The entities that exist, have changed since their export, or whose line has expired.
  transfer_failures conflicts{};
};

/// Options of `import_durable_entities`.
struct import_options {
  /// Replaces the state, rows, reminders and expiry of each entity that still has its line's
  /// `stamp`.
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
