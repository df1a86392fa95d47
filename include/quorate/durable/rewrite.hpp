// Rewrites all states of a set of durable entities in its hosts' current type (docs/durable.md).
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

namespace quorate {

class durable_entities;
class entity_database;

/// The result of `rewrite_durable_set`.
struct rewrite_outcome {
  std::uint64_t rewritten = 0; ///< Includes the states that were already up to date.
  /// How many of those states now have each type, such as `account/2`.
  std::map<std::string, std::uint64_t> types{};
  std::uint64_t failed = 0; ///< The states that their owner can't convert. They are unchanged.
  std::map<std::string, error> failures{}; ///< The first 1,000 of those, by key.
};

/// Options of `rewrite_durable_set`.
struct rewrite_options {
  /// Lists the states of a set in SQL. Without it, a host lists them.
  std::shared_ptr<entity_database> database{};
  /// How long one step is retried while a host, the store or the database fails, or the store is
  /// short of memory.
  std::chrono::milliseconds retry_timeout = std::chrono::minutes{1};
  /// Called on the caller's thread after each batch.
  std::function<void(const rewrite_outcome&)> progress{};
};

/// Lets the running hosts convert and save every state that exists throughout the call. Blocks,
/// and is safe to repeat. **Check `rewrite_outcome::failed`**, because an unreadable state doesn't
/// stop the rewrite.
///
/// Errors: `key_absent` if the set doesn't exist; `unreachable` without a host;
/// `precondition_failed` if the set was attached or detached meanwhile; `memory_full`; those of
/// `durable_entities::request`.
QUORATE_EXPORT result<rewrite_outcome> rewrite_durable_set(const client& store,
                                                           const std::string& set,
                                                           const rewrite_options& options = {});
/// The same through an existing handle of the set.
QUORATE_EXPORT result<rewrite_outcome> rewrite_durable_set(const client& store,
                                                           const durable_entities& set,
                                                           const rewrite_options& options = {});

} // namespace quorate
