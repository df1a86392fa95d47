// Operations on sets of durable entities that only the command and the dashboard need. Those with a
// client block, and return the errors of a store request.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable/history.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/durable/rewrite.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <string>
#include <vector>

namespace quorate {

/// Returns the names of the sets of `list_durable_sets`. They include a mistyped set that has only
/// messages.
QUORATE_EXPORT result<std::vector<std::string>> list_stored_durable_sets(const client& store);

/// Counts the keys of one set, which needs no permission for the other sets.
QUORATE_EXPORT result<durable_set_info> describe_durable_set(client store, const std::string& set);

/// Returns a sentence that explains `history.start`.
QUORATE_EXPORT std::string describe_start(const entity_history& history);

/// Lets a set whose database was attached by an earlier release evict reminders with their states
/// (docs/postgres.md), and rewrites the entities that have reminders. Needs `options.database`, and
/// a running host.
QUORATE_EXPORT result<rewrite_outcome> evict_durable_reminders(const client& store,
                                                               const std::string& set,
                                                               const rewrite_options& options);

} // namespace quorate
