// The procedure of `rewrite_durable_set`: lists a set's states, and sends each entity a
// `rewrite_request`.
//
// Thread safety: not thread-safe. All I/O goes through the blocking functions of `endpoints`.
#pragma once

#include "quorate/durable/rewrite.hpp"
#include "quorate/durable/schema.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

/// A request that every host handles. It is never exposed as JSON.
struct rewrite_request {
  using reply = std::string; ///< The written type; empty if the entity has no state.
  QUORATE_SCHEMA("_quorate/rewrite", 1)
};

class rewriter {
public:
  struct listed_state {
    std::string key;
    std::size_t bytes = 0;
  };
  struct page {
    std::vector<listed_state> states{};
    std::string cursor{}; ///< The cursor of the next page; empty after the last page.
  };
  using replies = std::vector<result<std::string>>;

  struct endpoints : bulk_endpoints {
    /// Lists the database's states, without tombstones. Unset if the caller has no database.
    std::function<result<page>(const std::string& cursor)> list_database{};
    /// Sends the requests concurrently, and returns one reply for each key.
    std::function<replies(const std::vector<std::string>& keys)> send{};
    std::function<void(const rewrite_outcome&)> progress{}; ///< Optional.
  };

  rewriter(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms);

  result<rewrite_outcome> run() &&;
  /// Rewrites only the entities that have reminders in the store.
  result<rewrite_outcome> run_for_reminders() &&;

private:
  enum class source : std::uint8_t { states, database, reminders };

  result<void> check_preconditions(bool has_database) const;
  result<page> list_store(folder kind, const std::string& cursor) const;
  result<void> rewrite_pages(source listed_from);
  result<void> rewrite_batch(std::vector<std::string>& pending);

  const bulk_steps steps_;
  const endpoints io_;
  /// The keys that were listed in the store, so that their rows aren't rewritten and counted again.
  std::set<std::string> resident_;
  rewrite_outcome outcome_;
};

} // namespace quorate::durable
