// The procedure of `rewrite_durable_set`: lists a set's states, and sends each entity a
// `rewrite_request`.
//
// Thread safety: not thread-safe. All I/O goes through the blocking functions of `endpoints`.
#pragma once

#include "quorate/durable/rewrite.hpp"
#include "quorate/durable/schema.hpp"
#include "runtime/durable/database/folder_page.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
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
  using replies = std::vector<result<std::string>>;

  struct endpoints : bulk_endpoints {
    folder_lister list_items{}; ///< For a set in SQL.
    /// Sends the requests concurrently, and returns one reply for each key.
    std::function<replies(const std::vector<std::string>& keys)> send{};
    std::function<void(const rewrite_outcome&)> progress{}; ///< Optional.
  };

  rewriter(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms);

  result<rewrite_outcome> run() &&;

private:
  result<void> rewrite_page(const folder_page& listed);
  result<void> rewrite_batch(std::vector<std::string>& pending);

  const bulk_steps steps_;
  const endpoints io_;
  rewrite_outcome outcome_;
};

} // namespace quorate::durable
